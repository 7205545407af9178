/* standby.c - keeps many clients from making their handshakes at the same time.
 *
 * A TLS handshake costs a server 2 to 7 ms, so a new leader cannot take thousands within a lease. A
 * client with a lasting session therefore usually keeps a connection to a follower, its standby
 * (lookout.c dials it). A session goes through that connection instead of waiting for a new one.
 * Dials that can wait are put off by a random time, which grows with the number of clients. */
#include "libcoord/src/search/inner.h"

enum {
    LASTING_MS = 2000, /* a shorter session needs no standby */
    SPREAD_MS_PER_CLIENT = 10,
    SPREAD_MS_MAX = 120000,
    MOVE_SPREADS =
        3, /* moves are spread this many times wider, as one server makes their handshakes */
};

/* ---- the spread ---- */

/* The estimate assumes that the other clients have as many sessions as this one. */
void search_set_spread(struct client_search *s, uint64_t sessions_count)
{
    uint64_t clients_count = sessions_count / (s->sessions_count != 0 ? s->sessions_count : 1);
    uint64_t most = SPREAD_MS_MAX / SPREAD_MS_PER_CLIENT;
    clients_count = clients_count < most ? clients_count : most;
    s->spread_ns = ms_to_ns(SPREAD_MS_PER_CLIENT * ns_max((int64_t)clients_count, 1));
}

int64_t standby_delay_ns(struct client_search *s)
{
    return (int64_t)prng_below(&s->prng, (uint64_t)s->spread_ns + 1);
}

int64_t standby_move_delay_ns(struct client_search *s)
{
    int64_t most_ns = ns_min(MOVE_SPREADS * s->spread_ns, ms_to_ns(SPREAD_MS_MAX));
    return (int64_t)prng_below(&s->prng, (uint64_t)most_ns + 1);
}

/* ---- whether the client keeps a standby ---- */

void standby_attached(struct route *w, const struct route_lease *lease)
{
    struct client_search *s = w->target->search;
    bool is_first = s->sessions_count == 0;
    s->sessions_count += !w->has_lease;
    w->has_lease = true;
    if (lease->sessions_count != 0) {
        s->members_forward = true;
        search_set_spread(s, lease->sessions_count);
    }
    if (is_first)
        s->standby_ns = s->now_ns + ms_to_ns(LASTING_MS) + standby_delay_ns(s);
}

void search_set_scarce(struct client_search *s, int64_t until_ns)
{
    if (until_ns > s->now_ns && s->scarce_until_ns <= s->now_ns)
        s->lookouts_due_ns = s->now_ns;
    s->scarce_until_ns = until_ns;
}

/* A client that may reach the leader by a UNIX socket keeps no standby. */
int64_t standby_wanted_from(const struct client_search *s)
{
    bool is_useful = s->sessions_count > 0 && s->members_forward && s->term != 0 &&
                     !s->term_leader->may_be_local;
    return is_useful ? ns_max(s->standby_ns, s->scarce_until_ns) : NEVER_NS;
}

/* ---- using it ---- */

bool standby_is_ready(const struct remote *r)
{
    const struct dialled *c = &r->connections[0];
    return c->state == DIAL_READY && !r->is_doubted &&
           (!remote_failed_lately(r) || c->ready_ns > r->failed_ns);
}

/* Returns when a lookout's follower last showed that it can be reached; 0 for any other server. */
static int64_t lookout_reached_ns(const struct remote *r)
{
    const struct lookout *all = r->search->lookouts;
    bool has_lookout = all[0].follower == r || all[1].follower == r;
    return has_lookout ? ns_max(r->heard_ns, r->connections[0].ready_ns) : 0;
}

/* A lookout's follower comes first, because it is already connected to the other members. Of two,
 * the one that was reached earlier may be cut off together with the leader. A local user takes no
 * standby: a server knows it by its UNIX socket, and it would become anonymous. */
struct remote *standby_choose(const struct remote *member)
{
    const struct client_search *s = member->search;
    struct remote *best = NULL;
    if (!s->members_forward || member->may_be_local)
        return NULL;
    for (struct remote *r = NULL; (r = search_next(s, r)) != NULL;)
        if (r != member && r->member != 0 && r->keeps_identity && !r->may_be_local &&
            standby_is_ready(r) &&
            (best == NULL || lookout_reached_ns(r) > lookout_reached_ns(best)))
            best = r;
    return best;
}
