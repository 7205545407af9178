/* driver.c - runs one pure session: hands it events, carries its effects out.
 *
 * A stream counts as up as soon as it is made: what is sent waits in the channel
 * for the connection, which saves a round trip, and a connection that cannot be
 * made ends the stream. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/base/prefetch.h"
#include "libcoord/clock/lease_clock.h"
#include "libcoord/src/inner.h"
#include "libcoord/src/io/renewal.h"
#include "libcoord/src/io/unreached.h"
#include "libcoord/src/witness/witness.h"

static bool has_link(const struct coord_session *s)
{
    return s->transport->obey != NULL;
}

struct coord_session *session_ref(struct coord_session *s)
{
    if (s != NULL)
        atomic_fetch_add(&s->references, 1);
    return s;
}

void session_unref(struct coord_session *s)
{
    if (s == NULL || atomic_fetch_sub(&s->references, 1) != 1)
        return;
    CHECK(s->stream == NULL && list_empty(&s->calls.waiters) && list_empty(&s->revocations));
    client_effects_release(&s->out);
    client_session_free(s->pure);
    if (s->transport->release != NULL)
        s->transport->release(s);
    free(s->throttled);
    witness_free(s->witness);
    pthread_mutex_destroy(&s->mutex);
    client_unref(s->client);
    free(s);
}

/* ---- watches ---- */

AVL_BY_NUMBER(by_watch_id, struct coord_watch, by_id, id)

struct coord_watch *session_watch(struct coord_session *s, uint64_t id)
{
    return container_of_or_null(avl_find(&s->watches, &id, by_watch_id), struct coord_watch, by_id);
}

void session_watch_link(struct coord_session *s, struct coord_watch *w)
{
    CHECK(avl_insert(&s->watches, &w->by_id, &w->id, by_watch_id) == NULL);
}

/* ---- one stream to the leader ---- */

static const struct stream_calls session_stream_calls;

/* Nothing but a redirect has come on the stream, and the session still has its turn. */
static bool begins(const struct coord_session *s)
{
    return s->stream != NULL && s->route.begins;
}

static void drop(struct coord_session *s)
{
    s->target = NULL;
    if (s->stream == NULL)
        return;
    stream_drop(s->stream);
    s->stream = NULL;
    struct client_search *search = search_lock(s->client);
    /* s->state is told only behind this. */
    if (client_session_state(s->pure) != CLIENT_SESSION_ENDED && !s->closed)
        search_forget_leader(search, s->route.target);
    route_end(&s->route);
    search_leave(s->client);
}

static void leave(struct coord_session *s)
{
    drop(s);
    s->link_made = false; /* its turn may have come in the step in which it timed out */
    turn_over(s);
}

static void make_stream(struct coord_session *s)
{
    if (!turn_take(s))
        return;
    (void)search_enter(s->client);
    s->route.kind = ROUTE_SESSION;
    route_begin(&s->route, &s->target->remote);
    s->stream = conn_open_route(&s->route, &session_stream_calls, session_ref(s));
    s->alone = s->route.is_alone && conn_of(s->route.server)->keepalive == NULL;
    search_leave(s->client);
    s->link_made = true;
}

/* A turn that it has is kept. */
static void connect_to(struct coord_session *s, const struct client_effect *e)
{
    drop(s);
    s->link = e->link;
    s->link_made = s->link_failed = false;
    s->target = conn_get(s->client, e->address);
    if (s->target != NULL) {
        make_stream(s);
        return;
    }
    (void)snprintf(s->why, sizeof s->why, "%.200s: invalid server address", e->address);
    s->why_cause = 0;
    s->link_failed = true;
}

static void locate_pure(void *pure, const struct client_session_config *config)
{
    client_session_locate(pure, config);
}

static void locate(struct coord_session *s)
{
    (void)client_locate(s->client, locate_pure, s->pure); /* a closed client steps no session */
}

static void obey(struct coord_session *s, const struct client_effect *e)
{
    if (e->silent_since_ns != 0 && s->stream != NULL) {
        (void)search_enter(s->client);
        route_silent(&s->route, e->silent_since_ns);
        search_leave(s->client);
    }
    if (e->kind == CLIENT_EFFECT_CONNECT)
        connect_to(s, e);
    else if (e->kind == CLIENT_EFFECT_DISCONNECT)
        leave(s);
    else if (e->kind == CLIENT_EFFECT_SEND && s->stream != NULL && e->link == s->link)
        stream_send(s->stream, buffer_slice(&e->bytes));
    else if (e->kind == CLIENT_EFFECT_KEEPALIVE && s->stream != NULL)
        conn_beat(conn_of(s->route.server), buffer_slice(&e->bytes));
}

static bool next(struct coord_session *s, struct client_event *ret)
{
    if (!s->link_made && !s->link_failed)
        return false;
    *ret = (struct client_event){
        .kind = s->link_made ? CLIENT_EVENT_LINK_UP : CLIENT_EVENT_LINK_DOWN,
        .link = s->link,
        .alone = s->alone,
        .proxied = s->link_made && s->route.is_proxied,
        .address = s->link_made && s->route.is_by_standby ? s->route.server->address : NULL,
    };
    s->link_made = s->link_failed = false;
    return true;
}

static void lose_stream(struct coord_session *s, const char *why)
{
    (void)snprintf(s->why, sizeof s->why, "%.80s: %.160s", s->route.server->address, why);
    s->why_cause = s->stream != NULL ? stream_cause(s->stream) : 0;
    leave(s);
    session_step(s, &(struct client_event){.kind = CLIENT_EVENT_LINK_DOWN, .link = s->link});
}

static void follow_verdict(struct coord_session *s, enum route_verdict verdict, const char *why)
{
    struct client_event again = {.kind = CLIENT_EVENT_LINK_DOWN,
                                 .link = s->link,
                                 .again = true,
                                 .address = s->route.target->address};
    if (verdict == ROUTE_AGAIN)
        session_step(s, &again);
    else if (verdict == ROUTE_FAILS)
        lose_stream(s, why);
}

static void tick(struct coord_session *s)
{
    if (s->stream == NULL) {
        if (s->target != NULL && !s->closed)
            make_stream(s); /* it may be our turn */
        return;
    }
    (void)search_enter(s->client);
    enum route_verdict verdict = route_tick(&s->route, stream_reach(s->stream));
    search_leave(s->client);
    follow_verdict(s, verdict, stream_overdue(s->stream));
}

static int64_t wake_at(const struct coord_session *s)
{
    return s->stream != NULL ? s->route.wake_ns : NEVER_NS;
}

static bool explain(const struct coord_session *s, char ret[DETAIL_BYTES])
{
    bool stands = s->stream != NULL && !begins(s);
    if (stands)
        (void)snprintf(ret, DETAIL_BYTES, "the leader at %.200s did not answer in time",
                       s->route.target->address);
    else
        unreached_explain(s->client, s->why, ret);
    return stands;
}

static void follow(struct coord_session *s)
{
    bool is_dead_end = s->out.named_leader != NULL && s->out.named_leader[0] == '\0' && begins(s);
    bool attaches = s->out.attached && s->stream != NULL;
    bool is_over = s->route.has_lease && client_session_state(s->pure) >= CLIENT_SESSION_EXPIRED;
    if (!is_dead_end && !attaches && !is_over && s->out.looks_out == s->route.looks_out)
        return;
    struct client_search *search = search_enter(s->client);
    if (is_dead_end)
        route_dead_end(&s->route);
    if (attaches)
        route_attached(&s->route, &(struct route_lease){.term = client_session_term(s->pure),
                                                        .sessions_count = s->out.sessions_count});
    route_look_out(search, &s->route, s->out.looks_out);
    if (is_over)
        route_close(search, &s->route);
    search_leave(s->client);
    if (attaches)
        turn_over(s);
}

const struct session_transport leader_transport = {
    .submit = call_submit,
    .locate = locate,
    .obey = obey,
    .follow = follow,
    .next = next,
    .tick = tick,
    .wake_at = wake_at,
    .explain = explain,
};

/* ---- effects ---- */

static coord_session_state public_state(enum client_session_state state)
{
    switch (state) {
    case CLIENT_SESSION_SAFE:
        return COORD_SESSION_SAFE;
    case CLIENT_SESSION_OPENING:
    case CLIENT_SESSION_JEOPARDY:
        return COORD_SESSION_JEOPARDY;
    case CLIENT_SESSION_ENDED:
        return COORD_SESSION_ENDED;
    case CLIENT_SESSION_EXPIRED:
    case CLIENT_SESSION_FAILED:
        break;
    }
    return COORD_SESSION_EXPIRED;
}

AVL_BY_NUMBER(by_session_id, struct coord_session, by_id, id)

struct coord_session *client_session_of(struct coord_client *c, uint64_t id)
{
    pthread_mutex_lock(&c->mutex);
    struct coord_session *s = session_ref(
        container_of_or_null(avl_find(&c->by_id, &id, by_session_id), struct coord_session, by_id));
    pthread_mutex_unlock(&c->mutex);
    return s;
}

static void state_changed(struct coord_session *s, const struct client_effect *e)
{
    bool opening = !s->opened;
    s->state = public_state(e->state);
    if (e->state == CLIENT_SESSION_SAFE)
        s->opened = true;
    if (e->state == CLIENT_SESSION_FAILED) {
        s->failed = e->status;
        if (e->answer != NULL)
            (void)snprintf(s->why, sizeof s->why, "%s", e->answer->message);
    }
    /* The outcome of opening and of closing is what those calls return. */
    bool told = s->callback != NULL && !opening && s->state != COORD_SESSION_ENDED;
    if (told)
        dispatch_state(&s->client->dispatch, s, s->state);
}

/* So that answers to its KeepAlives find it. */
static void publish_id(struct coord_session *s)
{
    if (s->id != 0 || s->closed || client_session_id(s->pure) == 0)
        return;
    pthread_mutex_lock(&s->client->mutex);
    s->id = client_session_id(s->pure);
    s->is_published = avl_insert(&s->client->by_id, &s->by_id, &s->id, by_session_id) == NULL;
    if (!s->is_published)
        s->id = 0; /* no cell gives one id to two: it gets no KeepAlive answered */
    pthread_mutex_unlock(&s->client->mutex);
}

void session_withdraw_id(struct coord_session *s)
{
    if (s->is_published)
        avl_remove(&s->client->by_id, &s->by_id);
    s->is_published = false;
}

static void watched(struct coord_session *s, const Coord__V1__Event *event, bool is_overwritten)
{
    struct coord_watch *w = session_watch(s, event->watch);
    if (w != NULL && w->take != NULL)
        w->take(w, event);
    else if (w != NULL && is_overwritten)
        dispatch_event_without_value(&s->client->dispatch, w, event);
    else if (w != NULL)
        dispatch_event(&s->client->dispatch, w, event);
}

/* What the cell is to hear of a revoked lock.
 *
 * One that the application holds is acknowledged, so that the session's other locks stay. Any other
 * is released: it is the previous process's, or its acquire or adoption has not returned. That call
 * may be waiting for a renewal, which the cell withholds until the release. */
struct revocation {
    struct list link;
    uint64_t handle, generation;
    char *path; /* owned; NULL: the lock is only acknowledged */
};

static void revoked(struct coord_session *s, const Coord__V1__Event *event)
{
    bool is_in_use = locks_revoked(s, event->handle);
    if (!is_in_use)
        s->withholds_orphan = s->resumes_locks;
    if (is_in_use ? !event->may_acknowledge : s->withholds_orphan)
        return;
    struct revocation *r = check_calloc(1, sizeof *r);
    r->handle = event->handle;
    r->generation = event->generation;
    r->path = is_in_use ? NULL : check_strdup(event->path);
    list_append(&s->revocations, &r->link);
}

static struct revocation *take_revocation(struct coord_session *s)
{
    struct list *first = list_first(&s->revocations);
    if (first != NULL)
        list_remove(first);
    return container_of_or_null(first, struct revocation, link);
}

static void revocation_free(struct revocation *r)
{
    free(r->path);
    free(r);
}

static void carry_out(struct coord_session *s, struct client_effect *e)
{
    switch (e->kind) {
    case CLIENT_EFFECT_CONNECT:
    case CLIENT_EFFECT_DISCONNECT:
    case CLIENT_EFFECT_SEND:
    case CLIENT_EFFECT_KEEPALIVE:
        s->transport->obey(s, e);
        break;
    case CLIENT_EFFECT_ANSWER:
        /* The pure session answers each token once, so the call is still there. */
        call_answered((struct call *)(uintptr_t)e->token, e);
        break;
    case CLIENT_EFFECT_WATCHED:
        watched(s, e->event, e->is_overwritten);
        break;
    case CLIENT_EFFECT_STATE:
        state_changed(s, e);
        break;
    case CLIENT_EFFECT_REVOKED:
        revoked(s, e->event);
        break;
    case CLIENT_EFFECT_LATE_GRANT:
        break;
    }
}

static void set_renews(struct coord_session *s, bool renews, int64_t now)
{
    if (renews && !s->renews)
        atomic_fetch_add(&s->client->renewing_count, 1);
    else if (!renews && s->renews)
        atomic_fetch_sub(&s->client->renewing_count, 1);
    if (renews && !s->renews)
        s->renews_since_ns = now;
    s->renews = renews;
}

bool session_renewal_has_failed(coord_session *s)
{
    enum { PATIENCE_MS = 500 }; /* a renewal begins at least 1 s before a lease of 2 s ends */
    char detail[DETAIL_BYTES];
    pthread_mutex_lock(&s->mutex);
    bool has_failed = s->renews && now_ns() - s->renews_since_ns > ms_to_ns(PATIENCE_MS);
    if (has_failed) {
        (void)s->transport->explain(s, detail);
        detail_set("%s", detail);
    }
    pthread_mutex_unlock(&s->mutex);
    return has_failed;
}

static void step(struct coord_session *s, struct client_event *event)
{
    if (!s->located && client_has_cell(s->client)) { /* until then it does not connect */
        s->transport = client_kind(s->client)->transport;
        s->transport->locate(s);
        s->located = true;
    }
    event->now_ns = now_ns();
    event->epoch = atomic_load(&s->client->epoch);
    event->holds_locks = locks_are_in_use(s);
    margin_check(s, event->now_ns); /* a renewal would hide that the margin had begun */
    client_session_step(s->pure, event, &s->out);
    if (s->out.epoch != 0)
        client_raise_epoch(s->client, s->out.epoch);
    if (s->out.outdated && s->stream != NULL)
        unreached_note_outdated(conn_of(s->route.server), s->why);
    publish_id(s);
    if (s->out.throttled != NULL) {
        free(s->throttled);
        s->throttled = check_strdup(s->out.throttled);
        s->throttled_ns = event->now_ns;
    }
    if (s->out.members != NULL) {
        client_learn_list(s->client, s->out.members);
        witness_update_endpoints(s->witness, s->client);
    }
    if (s->out.named_leader != NULL && (!s->route.is_forwarded || s->out.named_leader[0] != '\0'))
        unreached_note_leader(s->client, s->out.named_leader);
    set_renews(s, s->out.renews, event->now_ns);
    s->transport->follow(s);
    for (uint32_t i = 0; i < s->out.count; i++) {
        if (i + 1 < s->out.count && s->out.list[i + 1].kind == CLIENT_EFFECT_ANSWER)
            call_prefetch((struct call *)(uintptr_t)s->out.list[i + 1].token);
        carry_out(s, &s->out.list[i]);
    }
}

/* Near the end of the lease it is earlier, so that a slewed timer does not delay JEOPARDY. */
static int64_t next_step_ns(const struct coord_session *s)
{
    int64_t at_ns = s->out.wake_at_ns, ttl_ns = ms_to_ns(client_session_ttl_ms(s->pure));
    if (client_session_safe_ns(s->pure, at_ns) > ttl_ns - lease_clock_timeout(ttl_ns))
        return at_ns;
    int64_t now = now_ns(), safe_ns = client_session_safe_ns(s->pure, now);
    return safe_ns > 0 ? ns_min(at_ns, now + lease_clock_timeout(safe_ns)) : at_ns;
}

void session_settle(struct coord_session *s)
{
    for (struct client_event event; s->transport->next(s, &event);)
        step(s, &event);
    int64_t margin_ns = margin_wake_ns(s); /* first, so that no sleeper misses its beginning */
    int64_t wake_ns = ns_min(next_step_ns(s), calls_stepped(&s->calls));
    wake_ns = ns_min(wake_ns, margin_ns);
    session_wake_at(s, ns_min(wake_ns, s->transport->wake_at(s)));
    commands_stepped(s); /* first, so that no later renewal gives a revoked command more time */
    for (struct revocation *r; (r = take_revocation(s)) != NULL; revocation_free(r)) {
        if (r->path != NULL) /* each is a step of its own */
            lock_let_go(s, r->path, r->handle);
        else
            lock_acknowledge_revoked(s, r->handle, r->generation);
    }
}

/* Whoever calls it sees to it that callbacks run. */
static void step_quietly(struct coord_session *s, struct client_event *event)
{
    if (s->closed || !has_link(s))
        return;
    step(s, event);
    session_settle(s);
}

void session_step(struct coord_session *s, struct client_event *event)
{
    step_quietly(s, event);
    dispatch_wake(&s->client->dispatch);
}

void session_look(struct coord_session *s)
{
    session_step(s, &(struct client_event){.kind = CLIENT_EVENT_LOOK});
}

/* ---- the timer ---- */

/* Only a session that waits for its server needs these times, which cost a system call. */
static void note_transfers(struct coord_session *s, struct client_event *event)
{
    if (s->stream == NULL || (!s->renews && !s->route.is_proxied && !s->is_patient))
        return;
    struct stream_transfers t = stream_transfers(s->stream);
    event->transfer_ns = t.any_ns;
    event->own_transfer_ns = ns_max(t.own_ns, s->alone ? t.upload_ns : 0);
}

static void on_timer(struct timer *timer)
{
    struct coord_session *s = container_of(timer, struct coord_session, timer);
    pthread_mutex_lock(&s->mutex);
    if (has_link(s))
        s->transport->tick(s);
    struct client_event event = {.kind = CLIENT_EVENT_TIME, .late_ns = timer->late_ns};
    note_transfers(s, &event);
    const struct client_search *search = search_lock(s->client);
    event.term = search->term;
    event.address = search->term != 0 ? search->term_leader->address : NULL;
    search_unlock(s->client);
    session_step(s, &event);
    s->timer_fired = true;
    pthread_mutex_unlock(&s->mutex);
    session_unref(s);
}

void session_timer_init(struct coord_session *s)
{
    timer_init(&s->timer, &s->client->engine->poller.timers, on_timer, &s->references);
}

void session_wake_at(struct coord_session *s, int64_t at_ns)
{
    timer_set(&s->timer, at_ns);
}

/* Before a step, which sets the timer again. The answer to a KeepAlive makes the time of its retry
 * obsolete, and an idle process should not wake up for that. Once per firing, to stay cheap.
 * A timer that is due stays: its delay shows a pause. */
static void drop_obsolete_timer(struct coord_session *s)
{
    if (s->timer_fired && s->stream != NULL && atomic_load(&s->timer.at_ns) > now_ns())
        timer_cancel(&s->timer);
    s->timer_fired = false;
}

/* ---- what arrives ---- */

static void stream_message(void *owner, struct stream *stream, struct slice bytes)
{
    struct coord_session *s = owner;
    struct list answered;
    list_init(&answered);
    prefetch_bytes(s, sizeof *s);
    client_session_prefetch(s->pure);
    prefetch_bytes(&s->client->dispatch, sizeof s->client->dispatch);
    pthread_mutex_lock(&s->mutex);
    s->calls.to_wake = &answered;
    if (s->stream == stream) {
        (void)search_lock(s->client);
        route_heard(&s->route);
        search_unlock(s->client);
        struct client_event event = {.kind = CLIENT_EVENT_MESSAGE, .link = s->link, .bytes = bytes};
        drop_obsolete_timer(s);
        step_quietly(s, &event);
        client_session_trim(s->pure);
    }
    s->calls.to_wake = NULL;
    pthread_mutex_unlock(&s->mutex);
    dispatch_wake(&s->client->dispatch); /* callbacks often want the mutex */
    calls_wake(&answered);
}

static void take_end(struct coord_session *s, enum h2_outcome outcome, const char *why)
{
    struct conn *server = conn_of(s->route.server);
    enum route_verdict verdict = ROUTE_FAILS;
    if (outcome != H2_OK)
        unreached_note_failure(server, why, stream_cause(s->stream));
    if (outcome != H2_OK && (stream_cause(s->stream) & CAUSE_WRONG_CELL) != 0)
        unreached_note_turned_away(server, why);
    if (outcome == H2_UNAUTHENTICATED)
        conn_refused(server, s->route.connection, why);
    (void)search_enter(s->client);
    if (outcome != H2_UNAUTHENTICATED && begins(s))
        route_dead_end(&s->route);
    if (stream_was_declined(s->stream))
        verdict = route_declined(&s->route, stream_cause(s->stream) == CAUSE_OUTDATED);
    search_leave(s->client);
    follow_verdict(s, verdict, outcome != H2_OK ? why : "not the leader");
}

static bool is_superseded(struct coord_session *s)
{
    (void)search_lock(s->client);
    bool superseded = begins(s) && route_is_superseded(&s->route);
    search_unlock(s->client);
    return superseded;
}

static void stream_end(void *owner, struct stream *stream, enum h2_outcome outcome, const char *why)
{
    struct coord_session *s = owner;
    pthread_mutex_lock(&s->mutex);
    if (s->stream == stream && is_superseded(s))
        tick(s);
    else if (s->stream == stream)
        take_end(s, outcome, why);
    pthread_mutex_unlock(&s->mutex);
    session_unref(s);
}

static const struct stream_calls session_stream_calls = {
    .message = stream_message,
    .end = stream_end,
    .method = "/coord.v1.Coord/Session",
    .joined_bytes_max = CLIENT_SESSION_SEND_BYTES_MAX,
};

/* The server does not lead: whoever of our sessions is with it must look on. */
static void redirect_all(struct coord_client *c, const char *address, struct conn *from)
{
    uint64_t after = 0;
    while (true) {
        pthread_mutex_lock(&c->mutex);
        struct coord_session *s = session_ref(container_of_or_null(
            avl_above(&c->by_id, &after, by_session_id), struct coord_session, by_id));
        pthread_mutex_unlock(&c->mutex);
        if (s == NULL)
            return;
        after = s->id;
        pthread_mutex_lock(&s->mutex);
        if (s->stream != NULL && s->route.server == &from->remote) {
            struct client_event event = {
                .kind = CLIENT_EVENT_KEEPALIVE, .status = ERR_NOT_LEADER, .address = address};
            session_step(s, &event);
        }
        pthread_mutex_unlock(&s->mutex);
        session_unref(s);
    }
}

void session_keepalive(struct coord_client *c, const Coord__V1__KeepAliveReply *reply,
                       struct conn *from, struct jury_speaker speaker)
{
    for (size_t i = 0; i < reply->n_answers; i++) {
        const Coord__V1__BeatAnswer *a = reply->answers[i];
        struct coord_session *s = client_session_of(c, a->session);
        if (s == NULL)
            continue;
        struct client_event event = {
            .kind = CLIENT_EVENT_KEEPALIVE,
            .status = (enum err)a->status,
            .stamp = a->stamp,
            .sessions_count = reply->sessions_count,
            .quorum_trip_ms = reply->quorum_trip_ms,
        };
        pthread_mutex_lock(&s->mutex);
        drop_obsolete_timer(s);
        if (s->transport->beat == NULL || s->transport->beat(s, speaker, &event))
            session_step(s, &event);
        pthread_mutex_unlock(&s->mutex);
        session_unref(s);
    }
    if (reply->redirect != NULL && speaker.member == 0)
        redirect_all(c, reply->redirect->address, from);
}

/* ---- leaving ---- */

bool session_abandon(struct coord_session *s)
{
    if (s->closed)
        return false;
    calls_close(&s->calls);
    s->closed = true;
    witness_dismiss(s->witness);
    set_renews(s, false, 0);
    if (has_link(s))
        s->transport->obey(s, &(struct client_effect){.kind = CLIENT_EFFECT_DISCONNECT});
    route_close(search_enter(s->client), &s->route);
    search_leave(s->client);
    pthread_mutex_lock(&s->client->mutex);
    session_withdraw_id(s);
    list_remove(&s->place);
    pthread_mutex_unlock(&s->client->mutex);
    timer_cancel(&s->timer); /* last: discovery sets it while the session is listed */
    return true;
}
