/* lookout.c - a client's streams to followers, on which it learns of the next leader.
 *
 * While any way looks out, there are up to two. A client with a lasting session always has one, and
 * its connection is the standby (standby.c). All sessions get the news with their next tick. */
#include "libcoord/src/search/inner.h"

enum {
    LINGER_MS = 2000,  /* a client that waits again and again keeps its connection */
    SETTLED_MS = 5000, /* a stream that has stood so long ends a row of failures */
    /* These three double with each failure but the first ones, so that old, full or unreachable
     * members cost little. */
    CONNECT_MS = 200,
    PAUSE_MS = 10,
    STANDBY_PAUSE_MS = 100,
    FREE_FAILURES = 1,
    DOUBLINGS_MAX = 12,
    HANDSHAKE_MS = 4000,        /* more to connect, if a server may have a queue of handshakes */
    FOLLOWER_WAIT_MS = 250,     /* so long a follower has had no leader when it says so */
    SECOND_LOOKOUT_SERVERS = 5, /* a smaller cell does not survive two losses */
    /* The loss of one server sends only a part of the crowd to the followers. */
    SPREAD_PART = 4,
};

static bool is_looking(const struct client_search *s)
{
    return s->looking_count > 0 || s->looking_until_ns > s->now_ns;
}

static bool has_server(const struct lookout *l)
{
    return l->follower != NULL && l->follower->number == l->connection &&
           l->follower->connections[0].ready_ns != 0;
}

static const struct lookout *other_than(const struct client_search *s, const struct lookout *l)
{
    return &s->lookouts[l == s->lookouts ? 1 : 0];
}

static void hang_up(struct client_search *s, struct lookout *l)
{
    if (l->follower == NULL)
        return;
    remote_end_errand(l->follower, ERRAND_LOOKOUT);
    if (l->follower != s->term_leader)
        remote_close_if_unused(l->follower);
    l->follower = NULL;
    l->is_leaderless = false;
}

static void begin_pause(struct client_search *s, struct lookout *l)
{
    l->since_ns = s->now_ns;
    l->delay_ns = standby_delay_ns(s) / SPREAD_PART;
}

static void pass_over(struct client_search *s, struct lookout *l)
{
    bool has_settled = has_server(l) && s->now_ns - l->since_ns >= ms_to_ns(SETTLED_MS);
    hang_up(s, l);
    l->failures_count = has_settled ? 1 : l->failures_count + 1;
    begin_pause(s, l);
    s->turn++;
}

/* ---- whom to ask ---- */

static uint32_t count_listed(const struct client_search *s)
{
    uint32_t count = 0;
    for (const struct remote *r = NULL; (r = search_next(s, r)) != NULL;)
        count += r->is_listed;
    return count;
}

static struct remote *listed_at(const struct client_search *s, uint32_t index)
{
    struct remote *r = search_next(s, NULL);
    while (!r->is_listed || index-- > 0)
        r = search_next(s, r);
    return r;
}

/* A proxy's connection may end at the leader. */
static bool is_candidate(const struct client_search *s, const struct lookout *l,
                         const struct remote *r)
{
    return r != s->term_leader && !remote_leads_term(r, s->term) && r != s->awaited &&
           r != other_than(s, l)->follower && !r->is_proxy && !forwarder_hides(r);
}

/* Each candidate is as likely as any other, so that the standbys spread evenly. NULL: there is no
 * other server. */
static struct remote *choose_follower(struct client_search *s, const struct lookout *l)
{
    struct remote *failed = NULL;
    uint32_t count = count_listed(s);
    for (uint32_t i = 0; l->failures_count <= FREE_FAILURES && i < 2 * count; i++) {
        s->turn = (uint32_t)prng_below(&s->prng, count);
        if (is_candidate(s, l, listed_at(s, s->turn)))
            break;
    }
    for (uint32_t i = 0; i < count; i++, s->turn++) {
        struct remote *r = listed_at(s, s->turn % count);
        if (!is_candidate(s, l, r))
            continue;
        if (!remote_failed_lately(r))
            return r;
        failed = failed != NULL ? failed : r;
    }
    return failed;
}

/* The follower is used before the old stream ends, so that the two can share a connection. */
static void ask(struct client_search *s, struct lookout *l, struct remote *follower)
{
    uint32_t connection = remote_use(follower);
    if (l->follower != NULL)
        remote_end_errand(l->follower, ERRAND_LOOKOUT);
    if (l->follower == NULL || l->connection != connection)
        l->since_ns = s->now_ns;
    l->follower = follower;
    l->connection = connection;
    l->after_term = s->term;
    l->is_standby = !is_looking(s);
    struct search_order *order = remote_begin_errand(follower, ERRAND_LOOKOUT);
    order->after_term = l->after_term;
    order->is_standby = l->is_standby;
}

/* ---- time ---- */

/* The first lookout stands, but its follower has had no leader for too long. */
static bool needs_relief(const struct client_search *s)
{
    return s->lookouts[0].is_leaderless && standby_is_leaderless(s->lookouts[0].follower);
}

static bool is_wanted(const struct client_search *s, const struct lookout *l)
{
    if (s->is_closed || (!is_looking(s) && standby_wanted_from(s) > s->now_ns))
        return false;
    return l == s->lookouts || needs_relief(s) ||
           (is_looking(s) && count_listed(s) >= SECOND_LOOKOUT_SERVERS);
}

static int64_t backed_off_ns(const struct lookout *l, int64_t wait_ns)
{
    int64_t doublings = ns_max((int64_t)l->failures_count - FREE_FAILURES, 0);
    return l->since_ns + (wait_ns << ns_min(doublings, DOUBLINGS_MAX));
}

/* When the next follower is asked, or the present one is given up. */
static int64_t due_ns(const struct client_search *s, const struct lookout *l)
{
    bool hurries = is_looking(s) || needs_relief(s);
    if (has_server(l))
        return NEVER_NS;
    if (l->follower != NULL)
        return backed_off_ns(l, search_patience_ns(s, CONNECT_MS)) +
               ns_min(hurries ? s->spread_ns : NEVER_NS, ms_to_ns(HANDSHAKE_MS));
    if (!hurries)
        return backed_off_ns(l, ms_to_ns(STANDBY_PAUSE_MS)) + l->delay_ns;
    bool can_wait = has_server(other_than(s, l)) && !needs_relief(s);
    return ns_max(backed_off_ns(l, ms_to_ns(PAUSE_MS)),
                  can_wait ? ns_max(l->since_ns, s->looking_ns) + l->delay_ns : 0);
}

static void advance(struct client_search *s, struct lookout *l)
{
    if (l->follower != NULL && !l->is_standby && !is_looking(s))
        ask(s, l, l->follower); /* from now on the server may end it */
    if (due_ns(s, l) > s->now_ns)
        return;
    struct remote *follower = l->follower == NULL ? choose_follower(s, l) : NULL;
    if (follower != NULL)
        ask(s, l, follower);
    else
        pass_over(s, l);
}

void lookouts_tick(struct client_search *s)
{
    struct lookout *first = &s->lookouts[0], *second = &s->lookouts[1];
    if (!has_server(first) && has_server(second)) {
        const struct lookout standing = *second;
        *second = *first;
        *first = standing;
    }
    s->lookouts_due_ns = NEVER_NS;
    for (struct lookout *l = first; l <= second; l++) {
        if (is_wanted(s, l)) {
            advance(s, l);
            s->lookouts_due_ns = ns_min(s->lookouts_due_ns, due_ns(s, l));
        } else {
            hang_up(s, l);
        }
    }
    if (s->looking_count == 0 && is_looking(s))
        s->lookouts_due_ns = ns_min(s->lookouts_due_ns, s->looking_until_ns);
    if (standby_wanted_from(s) > s->now_ns)
        s->lookouts_due_ns = ns_min(s->lookouts_due_ns, standby_wanted_from(s));
    if (needs_relief(s) || (second->follower != NULL && !is_looking(s)))
        s->lookouts_due_ns = ns_min(s->lookouts_due_ns, s->now_ns + ms_to_ns(LINGER_MS));
}

void lookouts_join(struct client_search *s, struct remote *awaited)
{
    s->awaited = awaited;
    if (!is_looking(s)) {
        s->looking_ns = s->now_ns;
        s->lookouts[1].delay_ns = standby_delay_ns(s) / SPREAD_PART;
    }
    if (s->looking_count++ == 0)
        lookouts_tick(s);
}

void lookouts_leave(struct client_search *s)
{
    s->looking_until_ns = s->now_ns + ms_to_ns(LINGER_MS);
    if (--s->looking_count == 0)
        s->lookouts_due_ns = ns_min(s->lookouts_due_ns, s->looking_until_ns);
}

/* ---- news ---- */

static void set_leader(struct client_search *s, uint64_t term, struct remote *leader)
{
    s->term = term;
    s->term_leader = leader;
    s->awaited = NULL;
    for (struct lookout *l = s->lookouts; l < s->lookouts + SEARCH_LOOKOUTS_MAX; l++) {
        l->failures_count = 0;
        l->is_leaderless = false;
    }
}

/* An earlier term counts too: terms start again in a restored cell. If a session returns, the
 * lookouts may have failed for the same reason, and their pauses begin anew. */
void lookouts_attached(struct client_search *s, uint64_t term, struct remote *leader, bool returns)
{
    bool is_needed = returns || is_looking(s);
    if (term != s->term && s->term != 0)
        search_wake(s);
    if (term != s->term || (s->lookouts[0].failures_count > FREE_FAILURES && is_needed))
        set_leader(s, term, leader);
    lookouts_tick(s);
}

static struct lookout *lookout_at(struct remote *follower)
{
    struct lookout *all = follower->search->lookouts;
    return &all[all[0].follower == follower ? 0 : 1];
}

static void take_news(struct client_search *s, struct lookout *l, uint64_t term,
                      struct remote *leader)
{
    remote_heard(l->follower, l->connection);
    l->follower->leaderless_last_ns = 0;
    l->is_leaderless = false;
    if (term > s->term) {
        if (s->term_leader != NULL && s->term_leader != leader)
            remote_failed(s->term_leader);
        set_leader(s, term, leader);
        search_wake(s);
    }
    if (l->follower != s->term_leader) {
        ask(s, l, l->follower);
        return;
    }
    hang_up(s, l);
    begin_pause(s, l);
    l->delay_ns *= SPREAD_PART; /* the whole crowd is attaching now */
}

/* The client keeps its last connection to a follower, because that may still bring the news. */
static void take_no_leader(struct client_search *s, struct lookout *l)
{
    l->is_leaderless = !standby_awaits_leader(l->follower, FOLLOWER_WAIT_MS);
    if (l->is_leaderless)
        remote_failed(l->follower);
    if (l->is_leaderless && has_server(other_than(s, l)))
        pass_over(s, l);
    else
        ask(s, l, l->follower);
}

void search_lookout_answered(struct remote *follower, uint64_t term, struct remote *leader)
{
    struct client_search *s = follower->search;
    struct lookout *l = lookout_at(follower);
    if (leader != NULL && term > l->after_term)
        take_news(s, l, term, leader);
    else if (term == 0)
        take_no_leader(s, l);
    else
        pass_over(s, l);
    lookouts_tick(s);
}

void search_lookout_ended(struct remote *follower)
{
    pass_over(follower->search, lookout_at(follower));
    lookouts_tick(follower->search);
}
