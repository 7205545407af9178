/* check_lease.c - see check_lease.h. */
#include "tests/sim/check_lease.h"

#include <inttypes.h>

#include "coordd/paxos/paxos.h"
#include "coordd/replica/inner.h"
#include "tests/sim/said.h"
#include "tests/sim/sim.h"

/* Whoever is down waits when it comes back. */
static bool is_free(const struct server *n)
{
    return server_is_up(n) &&
           paxos_may_promise(replica_paxos(n->replica), clock_local(&n->clock, n->sim->now_ns));
}

/* So that nobody can be elected while a lease is valid. */
static void check_bound(struct sim *s, const struct server *n)
{
    uint64_t ballot = paxos_ballot(replica_paxos(n->replica));
    uint32_t free_mask = 0;
    for (uint32_t i = 0; i < s->servers_count; i++)
        free_mask |= (uint32_t)is_free(&s->servers[i]) << s->servers[i].id;
    if (truth_is_quorum(&s->truth, ballot, free_mask))
        journal_fail(&s->journal, VERDICT_SAFETY,
                     "member %" PRIu32 " (ballot %" PRIu64 ") has the leader's lease, but %" PRIu32
                     " are free to promise another",
                     n->id, ballot, mask_count(free_mask));
}

/* New voters have granted nothing, so they can elect a leader as soon as they know the change. */
static void check_change_unknown(struct sim *s, const struct server *leader, const struct server *n)
{
    uint64_t ballot = paxos_ballot(replica_paxos(leader->replica));
    if (n->view.chosen >= truth_configuration(&s->truth, ballot).last_slot)
        journal_fail(&s->journal, VERDICT_SAFETY,
                     "member %" PRIu32 " (ballot %" PRIu64
                     ") has the leader's lease, but member %" PRIu32
                     " knows that the voters have changed",
                     leader->id, ballot, n->id);
}

void check_lease(struct sim *s, const struct server *n)
{
    if (s->swarm.wild_clocks != 0)
        return;
    for (uint32_t i = 0; i < s->servers_count; i++) {
        const struct server *other = &s->servers[i];
        if (!server_has_lease(other))
            continue;
        check_bound(s, other);
        check_change_unknown(s, other, n);
        if (other != n && server_has_lease(n))
            journal_fail(&s->journal, VERDICT_SAFETY,
                         "members %" PRIu32 " (ballot %" PRIu64 ") and %" PRIu32 " (ballot %" PRIu64
                         ") both have the leader's lease",
                         n->id, n->view.ballot, other->id, other->view.ballot);
    }
}

/* The lease may begin and end within the step that ends a term. And an answer that was decided
 * under the lease may have waited for the rest of a revision. */
bool check_lease_excuses(const struct server *n, int64_t local_ns)
{
    const struct service *sv = &n->replica->service;
    return paxos_lease_until(replica_paxos(n->replica)) > local_ns || !n->config.trusts_clocks ||
           !sv->leading || !list_empty(&sv->torn) || !list_empty(&sv->whole);
}

void check_lease_held(struct sim *s, const struct server *n, const char *answer)
{
    if (n->lacks_lease)
        journal_fail(&s->journal, VERDICT_SAFETY, "member %" PRIu32 " sends %s without its lease",
                     n->id, answer);
}

uint64_t check_lease_ballot(const struct server *n)
{
    const struct paxos *p = replica_paxos(n->replica);
    return paxos_role(p) == PAXOS_LEADER ? paxos_ballot(p) : 0;
}

static bool releases(const struct effects *out, uint32_t peer, uint64_t ballot)
{
    for (const struct effect *e = out->list; e < out->list + out->count; e++)
        if (e->kind == EFFECT_SEND_PEER && e->peer == peer &&
            said_relinquished(blob_slice(e->bytes)) == ballot)
            return true;
    return false;
}

void check_lease_released(const struct server *n, uint64_t ballot)
{
    if (ballot == 0 || check_lease_ballot(n) == ballot)
        return;
    for (uint32_t id = 1; id <= n->sim->servers_count; id++)
        if (paxos_linked(replica_paxos(n->replica), id) && !releases(&n->effects, id, ballot))
            journal_fail(&n->sim->journal, VERDICT_LIVENESS,
                         "member %" PRIu32 " leads no longer, but leaves member %" PRIu32 " bound",
                         n->id, id);
}
