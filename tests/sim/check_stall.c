/* check_stall.c - see check_stall.h. */
#include "tests/sim/check_stall.h"

#include <inttypes.h>

#include "coordd/paxos/paxos.h"
#include "coordd/paxos/stall.h"
#include "tests/sim/sim.h"

enum {
    LEASE_MS_DEFAULT = 350,
    LEASES_MAX = 5,   /* it steps down after four without a word of the storage, and looks often */
    SETTLE_MS = 5000, /* after healing */
    SUCCESSORS_MAX = 3, /* from then on */
    LATE_MS = 100,      /* until it looks */
    NOTICE_LEASES = 3,  /* a leader knows of disks that have been slow for so long */
};

static int64_t lease_ns(const struct swarm *w)
{
    return ms_to_ns(w->lease_ms == 0 ? LEASE_MS_DEFAULT : w->lease_ms);
}

/* Messages and commits take less than this part of a lease. */
static bool is_quick(const struct swarm *w, int64_t part)
{
    uint64_t slowest_us = (uint64_t)w->delay_us + w->delay_spread_us + w->commit_us +
                          w->commit_spread_us + w->slow_log_us +
                          1000 * (uint64_t)w->region_trip_ms / 2;
    return w->wild_clocks == 0 && (int64_t)slowest_us * NS_PER_US < lease_ns(w) / part;
}

/* ... and nobody asks for another leader. */
static bool is_steady(const struct swarm *w)
{
    return is_quick(w, 8) && w->weight_step_down == 0;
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

static bool loses_messages(const struct sim *s)
{
    const struct swarm *w = &s->swarm;
    return w->width_bytes_ms != 0 ||
           (!s->net.calm && (w->loss_ppm != 0 || w->tail_ppm != 0 || w->reorder_ppm != 0));
}

/* Nothing keeps it from storing promptly what this leader sends. After a write that found no space,
 * it waits for FULL_RETRY_MS, even if there is space again. */
static bool is_sound(const struct sim *s, const struct server *leader, const struct server *n)
{
    return server_is_up(n) && !server_is_paused(n) && !n->disk_full && !n->disk_told_full &&
           !n->view.lost && n->view.leader == leader->id &&
           n->disk.durable.promised == leader->view.ballot &&
           (n->disk.committing == 0 || s->now_ns - n->disk_spoke_ns < lease_ns(&s->swarm) / 3) &&
           n->view.last_slot + s->swarm.log_keep_entries >= leader->view.last_slot &&
           n->view.chosen >= leader->view.floor && net_reaches(&s->net, n->index, leader->index) &&
           net_reaches(&s->net, leader->index, n->index);
}

/* `ids` has a bit for each id. */
static bool is_majority(const struct sim *s, uint32_t ids)
{
    uint32_t voters = s->truth.configurations[s->truth.list.configuration].voters_mask;
    return 2 * mask_count(ids & voters) > mask_count(voters);
}

/* True if so many members have reported hung disks that ST3 may keep the leader. */
static bool may_stay(const struct sim *s)
{
    uint32_t unharmed = UINT32_MAX;

    for (uint32_t i = 0; i < s->servers_count; i++) {
        const struct server *other = &s->servers[i];
        if (other->hung_ns != 0 && s->now_ns - other->hung_ns < ms_to_ns(STALL_STAY_MS + SETTLE_MS))
            unharmed &= ~(1u << other->id);
    }
    return !is_majority(s, unharmed);
}

bool stall_excuses_waiting(const struct sim *s)
{
    for (uint32_t i = 0; i < s->servers_count; i++) {
        const struct server *n = &s->servers[i];
        if (n->is_sick && n->view.serving && n->disk.committing > 0)
            return may_stay(s);
    }
    return false;
}

/* True if most disks have hung for so long that the leader must know it. A follower whose promise
 * waits for its disk cannot tell the leader anything. */
static bool must_stay(const struct sim *s, const struct server *leader)
{
    int64_t known_ns = s->now_ns - ms_to_ns(FITNESS_DISK_MS) - NOTICE_LEASES * lease_ns(&s->swarm);
    uint32_t moving = UINT32_MAX;

    for (uint32_t i = 0; i < s->servers_count; i++) {
        const struct server *other = &s->servers[i];
        bool can_tell = other == leader || other->disk.durable.promised == leader->view.ballot;
        if (can_tell && other->disk.committing > 0 && other->disk_spoke_ns < known_ns)
            moving &= ~(1u << other->id);
    }
    return !is_majority(s, moving);
}

void check_stall(struct sim *s, const struct server *n)
{
    int64_t most_ns =
        LEASES_MAX * lease_ns(&s->swarm) / PPM * (PPM + s->swarm.rate_ppm) + ms_to_ns(LATE_MS);
    bool is_judged = is_quick(&s->swarm, 3) && !server_is_paused(n) && !loses_messages(s);
    uint32_t sound = 0;

    if (!n->view.serving) {
        s->servers[n->index].unjudged_ns = s->now_ns;
        s->servers[n->index].stays_ns = 0;
        return;
    }
    if (must_stay(s, n))
        s->servers[n->index].stays_ns = s->now_ns + ms_to_ns(STALL_STAY_MS - SETTLE_MS);
    for (uint32_t i = 0; i < s->servers_count; i++) {
        struct server *other = &s->servers[i];
        if (!is_judged || other == n || !is_sound(s, n, other))
            other->troubled_ns = s->now_ns;
        sound |= (uint32_t)(s->now_ns - ns_max(other->troubled_ns, n->unjudged_ns) > most_ns)
                 << other->id;
    }
    if (n->disk.committing > 0 && s->now_ns - n->disk_spoke_ns > most_ns && is_majority(s, sound) &&
        !may_stay(s))
        journal_fail(&s->journal, VERDICT_LIVENESS,
                     "member %" PRIu32 " leads, but its log has not moved for %" PRId64
                     " ms, and a majority is sound (ST2)",
                     n->id, (s->now_ns - n->disk_spoke_ns) / NS_PER_MS);
}

/* Returns the mask of ids without those whose every sync has been slow for some leases. */
static uint32_t quick_disks(const struct sim *s)
{
    int64_t known_ns = s->now_ns - NOTICE_LEASES * lease_ns(&s->swarm);
    uint32_t quick = UINT32_MAX;

    for (uint32_t i = 0; s->swarm.quick_sync_ppm == 0 && i < s->servers_count; i++) {
        const struct server *other = &s->servers[i];
        if (other->slow_syncs.since_ns < known_ns && s->now_ns < other->slow_syncs.until_ns)
            quick &= ~(1u << other->id);
    }
    return quick;
}

void check_hand_over(struct sim *s, const struct server *n)
{
    if (s->swarm.slow_syncs_every_ms != 0 && !is_majority(s, quick_disks(s)))
        journal_fail(&s->journal, VERDICT_LIVENESS,
                     "member %" PRIu32 " hands over, but most disks are slow (ST4)", n->id);
}

void check_stays(struct sim *s, const struct server *n)
{
    if (s->swarm.slow_syncs_every_ms == 0)
        return;
    for (uint32_t i = 0; i < s->servers_count; i++) {
        /* An election began before this stall, and has only now got through. Its start was judged
         * when the leader lost its grants. */
        if (s->servers[i].disk.durable.promised > n->view.ballot)
            return;
    }
    if (s->now_ns < n->stays_ns)
        journal_fail(&s->journal, VERDICT_LIVENESS,
                     "member %" PRIu32 " has stopped leading soon after most disks hung (ST3)",
                     n->id);
    else if (!is_majority(s, quick_disks(s) & ~(1u << n->id)))
        journal_fail(&s->journal, VERDICT_LIVENESS,
                     "member %" PRIu32 " has stopped leading, but no other would do better (ST1)",
                     n->id);
}
