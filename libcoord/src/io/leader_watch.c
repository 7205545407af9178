/* leader_watch.c - see leader_watch.h. */
#include "libcoord/src/io/leader_watch.h"

#include "libcoord/base/check.h"
#include "libcoord/src/inner.h"

enum {
    LINGER_MS = 2000,  /* a client that waits again and again keeps its connection */
    SETTLED_MS = 5000, /* a stream that has stood so long ends a row of failures */
    /* These two double with each failure but the first ones, so that old or unreachable members
     * cost little. */
    CONNECT_MS = 200,
    PAUSE_MS = 10,
    FREE_FAILURES = 1,
    DOUBLINGS_MAX = 12,
    SECOND_POST_ENDPOINTS = 5, /* a smaller cell does not survive two losses */
};

static struct coord_client *client_of(struct leader_watch *l)
{
    return container_of(l, struct coord_client, leader_watch);
}

/* ---- the mutex is held ---- */

static int64_t backed_off_ns(const struct leader_watch_post *p, int64_t ms)
{
    int64_t doublings = ns_max((int64_t)p->failures_count - FREE_FAILURES, 0);
    return p->since_ns + (ms_to_ns(ms) << ns_min(doublings, DOUBLINGS_MAX));
}

static void hang_up(struct leader_watch *l, struct leader_watch_post *p)
{
    if (p->stream == NULL)
        return;
    stream_drop(p->stream);
    p->stream = NULL;
    conn_leave(p->follower);
    if (p->follower != l->leader)
        conn_close_if_unused(p->follower);
}

static void pass_over(struct leader_watch *l, struct leader_watch_post *p)
{
    bool settled = p->stream != NULL && stream_has_server(p->stream) &&
                   now_ns() - p->since_ns >= ms_to_ns(SETTLED_MS);
    hang_up(l, p);
    p->failures_count = settled ? 1 : p->failures_count + 1;
    p->since_ns = now_ns();
    l->turn++;
}

static bool is_asked_by_other(const struct leader_watch *l, const struct leader_watch_post *p,
                              const struct conn *c)
{
    const struct leader_watch_post *other = &l->posts[p == l->posts ? 1 : 0];
    return other->stream != NULL && other->follower == c;
}

/* A proxy's connection may end at the leader. NULL if there is no other server. */
static struct conn *choose_follower(struct leader_watch *l, const struct leader_watch_post *p)
{
    struct address_list endpoints;
    struct conn *failed = NULL;
    if (p->stream != NULL && p->follower != l->leader)
        return p->follower;
    client_endpoints(client_of(l), &endpoints);
    if (p != l->posts && endpoints.count < SECOND_POST_ENDPOINTS)
        return NULL;
    for (uint32_t i = 0; i < endpoints.count; i++, l->turn++) {
        struct conn *c = conn_get(client_of(l), endpoints.list[l->turn % endpoints.count]);
        if (c == NULL || c == l->leader || c == l->awaited || c->is_proxy || proxy_hides(c) ||
            is_asked_by_other(l, p, c))
            continue;
        if (!conn_failed_lately(c))
            return c;
        failed = failed != NULL ? failed : c;
    }
    return failed;
}

static void on_message(void *owner, struct stream *stream, struct slice bytes);
static void on_end(void *owner, struct stream *stream, enum h2_outcome outcome, const char *why);

/* The new stream begins before the old one ends, so that they can share a connection. */
static void ask(struct leader_watch *l, struct leader_watch_post *p)
{
    uint8_t packed[32];
    static const struct stream_calls calls = {.method = "/coord.v1.Coord/KeepAlive",
                                              .joined_bytes_max = sizeof packed,
                                              .message = on_message,
                                              .end = on_end};
    Coord__V1__KeepAliveRequest request = COORD__V1__KEEP_ALIVE_REQUEST__INIT;
    Coord__V1__AwaitLeader await = COORD__V1__AWAIT_LEADER__INIT;
    struct conn *follower = choose_follower(l, p);
    if (follower == NULL) {
        pass_over(l, p);
        return;
    }
    struct stream *stream = conn_quiet_stream(follower, &calls, l);
    hang_up(l, p);
    p->follower = follower;
    p->stream = stream;
    p->since_ns = now_ns();
    await.after_term = p->after_term = l->term;
    request.await_leader = &await;
    stream_send(stream, slice_of(packed, coord__v1__keep_alive_request__pack(&request, packed)));
}

/* When the next follower is asked, or the present one is given up. */
static int64_t due_ns(struct leader_watch *l, const struct leader_watch_post *p)
{
    if (p->stream == NULL)
        return backed_off_ns(p, PAUSE_MS);
    if (stream_has_server(p->stream))
        return NEVER_NS;
    return backed_off_ns(p, CONNECT_MS + 3 * (int64_t)client_of(l)->round_trip_ms);
}

static void advance(struct leader_watch *l)
{
    int64_t until_ns = l->sessions_count > 0 ? NEVER_NS : l->wanted_until_ns;
    if (l->closed || until_ns <= now_ns()) {
        for (struct leader_watch_post *p = l->posts; p < l->posts + LEADER_WATCH_POSTS; p++)
            hang_up(l, p);
        return;
    }
    for (struct leader_watch_post *p = l->posts; p < l->posts + LEADER_WATCH_POSTS; p++) {
        if (due_ns(l, p) <= now_ns()) {
            if (p->stream == NULL)
                ask(l, p);
            else
                pass_over(l, p);
        }
        until_ns = ns_min(until_ns, due_ns(l, p));
    }
    timer_set(&l->timer, until_ns);
}

static void set_leader(struct leader_watch *l, uint64_t term, struct conn *leader)
{
    l->term = term;
    l->leader = leader;
    l->awaited = NULL;
    for (struct leader_watch_post *p = l->posts; p < l->posts + LEADER_WATCH_POSTS; p++)
        p->failures_count = 0;
}

static void tell_sessions(struct coord_client *c)
{
    pthread_mutex_lock(&c->mutex);
    client_wake_sessions(c);
    pthread_mutex_unlock(&c->mutex);
}

static void take_answer(struct leader_watch *l, struct leader_watch_post *p,
                        const Coord__V1__Redirect *r)
{
    struct conn *leader =
        r != NULL && r->term > p->after_term ? conn_get(client_of(l), r->address) : NULL;
    if (leader == NULL) {
        pass_over(l, p);
        return;
    }
    if (r->term > l->term) {
        if (l->leader != NULL && l->leader != leader)
            conn_failed(l->leader);
        set_leader(l, r->term, leader);
        tell_sessions(client_of(l));
    }
    ask(l, p);
}

/* ---- the polling thread ---- */

static void answered(struct leader_watch *l, const struct stream *stream,
                     const Coord__V1__Redirect *r)
{
    pthread_mutex_lock(&l->mutex);
    for (struct leader_watch_post *p = l->posts; p < l->posts + LEADER_WATCH_POSTS; p++) {
        if (p->stream == stream) {
            take_answer(l, p, r);
            advance(l);
            break;
        }
    }
    pthread_mutex_unlock(&l->mutex);
}

static void on_message(void *owner, struct stream *stream, struct slice bytes)
{
    Coord__V1__KeepAliveReply *reply =
        coord__v1__keep_alive_reply__unpack(NULL, bytes.length, bytes.data);
    answered(owner, stream, reply != NULL ? reply->redirect : NULL);
    coord__v1__keep_alive_reply__free_unpacked(reply, NULL);
}

static void on_end(void *owner, struct stream *stream, enum h2_outcome outcome, const char *why)
{
    (void)outcome, (void)why; /* sessions do not depend on it */
    answered(owner, stream, NULL);
}

static void on_timer(struct timer *timer)
{
    struct leader_watch *l = container_of(timer, struct leader_watch, timer);
    pthread_mutex_lock(&l->mutex);
    advance(l);
    pthread_mutex_unlock(&l->mutex);
    client_unref(client_of(l));
}

/* ---- for sessions ---- */

void leader_watch_join(struct leader_watch *l, struct conn *awaited)
{
    pthread_mutex_lock(&l->mutex);
    l->awaited = awaited;
    if (l->sessions_count++ == 0 && !l->closed)
        timer_set(&l->timer, 0);
    pthread_mutex_unlock(&l->mutex);
}

void leader_watch_leave(struct leader_watch *l)
{
    pthread_mutex_lock(&l->mutex);
    l->wanted_until_ns = now_ns() + ms_to_ns(LINGER_MS);
    if (--l->sessions_count == 0 && !l->closed)
        timer_set(&l->timer, l->wanted_until_ns);
    pthread_mutex_unlock(&l->mutex);
}

/* An earlier term counts too: terms start again in a restored cell. */
void leader_watch_attached(struct leader_watch *l, uint64_t term, struct conn *leader)
{
    pthread_mutex_lock(&l->mutex);
    if (term != l->term && l->term != 0)
        tell_sessions(client_of(l));
    if (term != l->term || l->posts[0].failures_count > FREE_FAILURES) {
        set_leader(l, term, leader);
        if (l->sessions_count > 0 && !l->closed)
            timer_set(&l->timer, 0);
    }
    pthread_mutex_unlock(&l->mutex);
}

uint64_t leader_watch_term(struct leader_watch *l, const char **ret_address)
{
    pthread_mutex_lock(&l->mutex);
    uint64_t term = l->closed ? 0 : l->term;
    *ret_address = term != 0 ? l->leader->text : NULL;
    pthread_mutex_unlock(&l->mutex);
    return term;
}

/* ---- life ---- */

void leader_watch_init(struct coord_client *c)
{
    CHECK(pthread_mutex_init(&c->leader_watch.mutex, NULL) == 0);
    timer_init(&c->leader_watch.timer, &c->engine->poller.timers, on_timer, &c->references);
    c->leader_watch.turn = (uint32_t)(now_ns() >> 10); /* spreads clients over the followers */
}

void leader_watch_close(struct leader_watch *l)
{
    pthread_mutex_lock(&l->mutex);
    l->closed = true;
    advance(l);
    timer_cancel(&l->timer);
    pthread_mutex_unlock(&l->mutex);
}

void leader_watch_release(struct leader_watch *l)
{
    pthread_mutex_destroy(&l->mutex);
}
