/* lookout.c - a client's streams to followers, on which it learns of the next leader.
 *
 * While any route asks for lookouts, there are up to two. A client that wants a standby (standby.c)
 * keeps one at other times too, and its connection is the standby. All sessions get the news with
 * their next tick. */
#include "libcoord/src/search/inner.h"

enum {
    /* The pause after a failure, and the time to connect, double with each failure in a row. So
     * members that are old, full or out of reach cost little. */
    PAUSE_MS = 10,
    DOUBLINGS_MAX = 13,
    SECOND_LOOKOUT_SERVERS = 5, /* a smaller cell does not survive two losses */
};

static bool is_looking(const struct client_search *s)
{
    return s->looking_count > 0 || s->looking_until_ns > s->now_ns;
}

static bool is_connected(const struct lookout *l)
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
    l->delay_ns = standby_delay_ns(s);
}

/* Gives up on the follower, and starts a pause. A stream that has lasted a while resets the count
 * of failures. */
static void pass_over(struct client_search *s, struct lookout *l)
{
    bool has_settled = is_connected(l) && s->now_ns - l->since_ns >= ms_to_ns(SEARCH_TRUSTED_MS);
    hang_up(s, l);
    l->failures_count = has_settled ? 0 : l->failures_count + 1;
    begin_pause(s, l);
}

/* ---- whom to ask ---- */

static uint32_t count_listed(const struct client_search *s)
{
    uint32_t count = 0;
    for (const struct remote *r = NULL; (r = search_next(s, r)) != NULL;)
        count += r->is_listed;
    return count;
}

/* A proxy is no candidate, because it may pass the connection to the leader. */
static bool is_candidate(const struct client_search *s, const struct lookout *l,
                         const struct remote *r)
{
    return r->is_listed && r != s->term_leader && !remote_leads_term(r, s->term) &&
           r != s->awaited && r != other_than(s, l)->follower && !r->is_proxy &&
           !forwarder_hides(r);
}

/* Returns a random candidate, so that the standbys spread evenly, or NULL if there is none. One
 * that has just failed is chosen only if all have. The server of the stale reads gets the first
 * try, because it needs no further connection. */
static struct remote *choose_follower(struct client_search *s, const struct lookout *l)
{
    struct remote *home = s->reader.home.server;
    if (home != NULL && s->reader.home.doubt_ns == 0 && l->failures_count == 0 &&
        is_candidate(s, l, home) && standby_is_ready(home))
        return home;
    struct remote *chosen[2] = {NULL, NULL};
    uint32_t counts[2] = {0, 0};
    for (struct remote *r = NULL; (r = search_next(s, r)) != NULL;) {
        bool has_failed = remote_failed_lately(r);
        if (is_candidate(s, l, r) && prng_below(&s->prng, ++counts[has_failed]) == 0)
            chosen[has_failed] = r;
    }
    return chosen[0] != NULL ? chosen[0] : chosen[1];
}

/* Opens a stream to the follower, in place of the lookout's old stream if it has one. */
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

static bool is_wanted(const struct client_search *s, const struct lookout *l)
{
    if (s->is_closed || (!is_looking(s) && standby_wanted_from(s) > s->now_ns))
        return false;
    return l == s->lookouts || s->lookouts[0].is_leaderless ||
           (is_looking(s) && count_listed(s) >= SECOND_LOOKOUT_SERVERS);
}

static int64_t backed_off_ns(const struct lookout *l, int64_t wait_ns)
{
    return l->since_ns + (wait_ns << ns_min(l->failures_count, DOUBLINGS_MAX));
}

/* Returns when to ask the next follower, or to give up one that has not connected. If nobody waits
 * for the news, the connection's own timeouts suffice. */
static int64_t due_ns(const struct client_search *s, const struct lookout *l)
{
    if (l->follower != NULL && (is_connected(l) || !is_looking(s)))
        return NEVER_NS;
    if (l->follower != NULL)
        return backed_off_ns(l, search_timeout_ns(s, SEARCH_ATTEMPT_MS)) + s->spread_ns;
    bool is_urgent = is_looking(s) && !is_connected(other_than(s, l));
    return backed_off_ns(l, ms_to_ns(PAUSE_MS)) + (is_urgent ? 0 : l->delay_ns);
}

static void advance(struct client_search *s, struct lookout *l)
{
    if (l->follower != NULL && !l->is_standby && !is_looking(s))
        ask(s, l, l->follower); /* reopen as a standby, which the server may end */
    if (due_ns(s, l) > s->now_ns)
        return;
    if (l->follower != NULL)
        remote_failed(l->follower);
    struct remote *follower = l->follower == NULL ? choose_follower(s, l) : NULL;
    if (follower != NULL)
        ask(s, l, follower);
    else
        pass_over(s, l);
}

void lookouts_tick(struct client_search *s)
{
    struct lookout *first = &s->lookouts[0], *second = &s->lookouts[1];
    if (first->is_leaderless && is_connected(second))
        pass_over(s, first);
    if (!is_connected(first) && is_connected(second)) {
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
    if (second->follower != NULL && !is_looking(s))
        s->lookouts_due_ns = ns_min(s->lookouts_due_ns, s->now_ns + ms_to_ns(SEARCH_LINGER_MS));
}

void lookouts_avoid(struct remote *r)
{
    struct client_search *s = r->search;
    for (struct lookout *l = s->lookouts; l < s->lookouts + SEARCH_LOOKOUTS_MAX; l++)
        if (l->follower == r)
            pass_over(s, l);
    lookouts_tick(s);
}

void lookouts_join(struct client_search *s, struct remote *awaited)
{
    s->awaited = awaited;
    if (!is_looking(s) && s->lookouts[1].follower == NULL)
        begin_pause(s, &s->lookouts[1]);
    if (s->looking_count++ == 0)
        lookouts_tick(s);
}

void lookouts_leave(struct client_search *s)
{
    s->looking_until_ns = s->now_ns + ms_to_ns(SEARCH_LINGER_MS);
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

/* An earlier term is accepted too, because terms start again in a restored cell. If a session
 * returns, the lookouts may have failed for the same reason as the session, so their pauses start
 * over. */
void lookouts_attached(struct client_search *s, uint64_t term, struct remote *leader, bool returns)
{
    if (term != s->term && s->term != 0)
        search_wake(s);
    if (term != s->term || returns)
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
}

/* Handles a follower's report that it has no leader. The follower may be cut off, so a second
 * lookout replaces this one. During an election all followers report this, so the client keeps the
 * connection until it has another. */
static void take_no_leader(struct client_search *s, struct lookout *l)
{
    remote_failed(l->follower);
    if (is_connected(other_than(s, l))) {
        pass_over(s, l);
        return;
    }
    if (!l->is_leaderless && s->lookouts[1].follower == NULL)
        begin_pause(s, &s->lookouts[1]);
    l->is_leaderless = true;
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
