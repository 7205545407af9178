/* lookout.c - a client's streams to followers, on which it learns of the next leader.
 *
 * They stand while any way looks out. All sessions of the client get the news with their next tick.
 */
#include "libcoord/src/search/inner.h"

enum {
    LINGER_MS = 2000,  /* a client that waits again and again keeps its connection */
    SETTLED_MS = 5000, /* a stream that has stood so long ends a row of failures */
    /* These two double with each failure but the first ones, so that old or unreachable members
     * cost little. */
    CONNECT_MS = 200,
    PAUSE_MS = 10,
    FREE_FAILURES = 1,
    DOUBLINGS_MAX = 12,
    SECOND_LOOKOUT_SERVERS = 5, /* a smaller cell does not survive two losses */
};

static int64_t backed_off_ns(const struct lookout *l, int64_t wait_ns)
{
    int64_t doublings = ns_max((int64_t)l->failures_count - FREE_FAILURES, 0);
    return l->since_ns + (wait_ns << ns_min(doublings, DOUBLINGS_MAX));
}

static bool has_server(const struct lookout *l)
{
    return l->follower != NULL && l->follower->number == l->connection &&
           l->follower->connections[0].ready_ns != 0;
}

static void hang_up(struct client_search *s, struct lookout *l)
{
    if (l->follower == NULL)
        return;
    remote_end_errand(l->follower, ERRAND_LOOKOUT);
    if (l->follower != s->term_leader)
        remote_close_if_unused(l->follower);
    l->follower = NULL;
}

static void pass_over(struct client_search *s, struct lookout *l)
{
    bool has_settled = has_server(l) && s->now_ns - l->since_ns >= ms_to_ns(SETTLED_MS);
    hang_up(s, l);
    l->failures_count = has_settled ? 1 : l->failures_count + 1;
    l->since_ns = s->now_ns;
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

/* A proxy's connection may end at the leader. NULL if there is no other server. */
static struct remote *choose_follower(struct client_search *s, const struct lookout *l)
{
    const struct lookout *other = &s->lookouts[l == s->lookouts ? 1 : 0];
    struct remote *failed = NULL;
    uint32_t count = count_listed(s);
    if (l->follower != NULL && l->follower != s->term_leader)
        return l->follower;
    if (l != s->lookouts && count < SECOND_LOOKOUT_SERVERS)
        return NULL;
    for (uint32_t i = 0; i < count; i++, s->turn++) {
        struct remote *r = listed_at(s, s->turn % count);
        if (r == s->term_leader || r == s->awaited || r == other->follower || r->is_proxy ||
            forwarder_hides(r))
            continue;
        if (!remote_failed_lately(r))
            return r;
        failed = failed != NULL ? failed : r;
    }
    return failed;
}

/* The follower is used before the old stream ends, so that the two can share a connection. */
static void ask(struct client_search *s, struct lookout *l)
{
    struct remote *follower = choose_follower(s, l);
    if (follower == NULL) {
        pass_over(s, l);
        return;
    }
    uint32_t connection = remote_use(follower);
    hang_up(s, l);
    l->follower = follower;
    l->connection = connection;
    l->since_ns = s->now_ns;
    l->after_term = s->term;
    remote_begin_errand(follower, ERRAND_LOOKOUT)->after_term = s->term;
}

/* ---- time ---- */

/* When the next follower is asked, or the present one is given up. */
static int64_t due_ns(const struct client_search *s, const struct lookout *l)
{
    if (l->follower == NULL)
        return backed_off_ns(l, ms_to_ns(PAUSE_MS));
    return has_server(l) ? NEVER_NS : backed_off_ns(l, search_patience_ns(s, CONNECT_MS));
}

void lookouts_tick(struct client_search *s)
{
    int64_t until_ns = s->looking_count > 0 ? NEVER_NS : s->looking_until_ns;
    bool are_wanted = !s->is_closed && until_ns > s->now_ns;
    s->lookouts_due_ns = are_wanted ? until_ns : NEVER_NS;
    for (struct lookout *l = s->lookouts; l < s->lookouts + SEARCH_LOOKOUTS_MAX; l++) {
        if (!are_wanted) {
            hang_up(s, l);
            continue;
        }
        if (due_ns(s, l) <= s->now_ns && l->follower == NULL)
            ask(s, l);
        else if (due_ns(s, l) <= s->now_ns)
            pass_over(s, l);
        s->lookouts_due_ns = ns_min(s->lookouts_due_ns, due_ns(s, l));
    }
}

void lookouts_join(struct client_search *s, struct remote *awaited)
{
    s->awaited = awaited;
    if (s->looking_count++ == 0)
        lookouts_tick(s);
}

void lookouts_leave(struct client_search *s)
{
    s->looking_until_ns = s->now_ns + ms_to_ns(LINGER_MS);
    if (--s->looking_count == 0 && !s->is_closed)
        s->lookouts_due_ns = ns_min(s->lookouts_due_ns, s->looking_until_ns);
}

/* ---- news ---- */

static void set_leader(struct client_search *s, uint64_t term, struct remote *leader)
{
    s->term = term;
    s->term_leader = leader;
    s->awaited = NULL;
    for (struct lookout *l = s->lookouts; l < s->lookouts + SEARCH_LOOKOUTS_MAX; l++)
        l->failures_count = 0;
}

/* An earlier term counts too: terms start again in a restored cell. */
void lookouts_attached(struct client_search *s, uint64_t term, struct remote *leader)
{
    if (term != s->term && s->term != 0)
        search_wake(s);
    if (term == s->term && s->lookouts[0].failures_count <= FREE_FAILURES)
        return;
    set_leader(s, term, leader);
    if (s->looking_count > 0)
        lookouts_tick(s);
}

void search_lookout_answered(struct remote *follower, uint64_t term, struct remote *leader)
{
    struct client_search *s = follower->search;
    struct lookout *l = &s->lookouts[s->lookouts[0].follower == follower ? 0 : 1];
    if (leader == NULL || term <= l->after_term) {
        pass_over(s, l);
    } else {
        if (term > s->term) {
            if (s->term_leader != NULL && s->term_leader != leader)
                remote_failed(s->term_leader);
            set_leader(s, term, leader);
            search_wake(s);
        }
        ask(s, l);
    }
    lookouts_tick(s);
}
