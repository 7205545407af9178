/* check_stall.c - see check_stall.h. */
#include "tests/sim/check_stall.h"

#include <inttypes.h>

#include "coordd/paxos/paxos.h"
#include "tests/sim/sim.h"

enum {
    LEASE_MS_DEFAULT = 350,
    LEASES_MAX = 5,   /* it steps down after four without a word of the storage, and looks often */
    SETTLE_MS = 5000, /* after healing */
    SUCCESSORS_MAX = 3, /* from then on */
    LATE_MS = 100,      /* until it looks */
};

/* Messages and commits take a small part of a lease, and nobody asks for another leader. */
static bool is_steady(const struct swarm *w)
{
    uint64_t lease_us = 1000 * (uint64_t)(w->lease_ms == 0 ? LEASE_MS_DEFAULT : w->lease_ms);
    uint64_t slowest_us = (uint64_t)w->delay_us + w->delay_spread_us + w->commit_us +
                          w->commit_spread_us + w->slow_log_us;
    return w->wild_clocks == 0 && w->weight_step_down == 0 && slowest_us < lease_us / 8;
}

/* On a full link the new voters may fall behind during each attempt. The leader then postpones the
 * change, and each attempt has cost a hand-over. */
static bool retries_a_change_of_voters(const struct sim *s)
{
    for (uint32_t i = 0; s->swarm.width_bytes_ms != 0 && i < s->servers_count; i++) {
        if (s->servers[i].id != s->leader || s->servers[i].replica == NULL)
            continue;
        const struct cell_config *list = paxos_members(replica_paxos(s->servers[i].replica));
        for (int k = 0; k < CELL_MEMBERS_MAX; k++)
            if (list->members[k].pending != PENDING_NONE || list->members[k].replaces != 0)
                return true;
    }
    return false;
}

void check_successor(struct sim *s)
{
    if (s->phase != PHASE_HEALED || s->now_ns - s->healed_ns < ms_to_ns(SETTLE_MS) ||
        !is_steady(&s->swarm) || retries_a_change_of_voters(s))
        return;
    if (++s->successors > SUCCESSORS_MAX)
        journal_fail(&s->journal, VERDICT_LIVENESS,
                     "%" PRIu32 " leaders followed each other, the last %" PRId64
                     " ms after all was healed",
                     s->successors, (s->now_ns - s->healed_ns) / NS_PER_MS);
}

void check_stall(struct sim *s, const struct server *n)
{
    int64_t lease_ns = ms_to_ns(s->swarm.lease_ms == 0 ? LEASE_MS_DEFAULT : s->swarm.lease_ms);
    int64_t most_ns = LEASES_MAX * lease_ns / PPM * (PPM + s->swarm.rate_ppm) + ms_to_ns(LATE_MS);
    if (s->swarm.wild_clocks != 0 || server_is_paused(n) || !n->view.serving)
        return;
    if (n->disk.committing > 0 && s->now_ns - n->disk_spoke_ns > most_ns)
        journal_fail(&s->journal, VERDICT_LIVENESS,
                     "member %" PRIu32 " leads, but its log has not moved for %" PRId64 " ms",
                     n->id, (s->now_ns - n->disk_spoke_ns) / NS_PER_MS);
}
