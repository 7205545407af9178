/* stall.c - see stall.h. */
#include "coordd/paxos/stall.h"

#include "coordd/paxos/core.h"

static int64_t lease_ns(const struct paxos *p)
{
    return ms_to_ns(p->config.lease_ms);
}

static bool is_idle(const struct paxos *p)
{
    return p->leader.next_slot == p->acceptor.chosen + 1;
}

/* ---- timing the followers ---- */

static bool is_overdue(const struct paxos *p, const struct leader_peer *peer)
{
    int64_t trip_ns = peer->flow.fastest_ns == NEVER_NS ? 0 : peer->flow.fastest_ns;

    return p->now_ns - lease_ns(p) - trip_ns > peer->stall.owed_ns;
}

void stall_on_sent(struct paxos *p, uint32_t place)
{
    struct leader_peer *peer = &p->leader.peers[place];

    /* A restarted follower is also sent entries that it has. */
    if (peer->flow.next > peer->held + 1)
        peer->stall.owed_ns = ns_min(peer->stall.owed_ns, p->now_ns);
}

void stall_on_lost(struct paxos *p, uint32_t place)
{
    p->leader.peers[place].stall.owed_ns = NEVER_NS;
}

void stall_on_held(struct paxos *p, uint32_t place)
{
    struct leader_peer *peer = &p->leader.peers[place];

    /* Not every write is timed; a snapshot is not. */
    if (peer->stall.owed_ns != NEVER_NS) {
        peer->stall.was_slow = is_overdue(p, peer);
        peer->stall.stored_ns = p->now_ns;
    }
    peer->stall.owed_ns = peer->flow.next > peer->held + 1 ? p->now_ns : NEVER_NS;
}

bool stall_is_stuck(const struct paxos *p, uint32_t place)
{
    const struct leader_peer *peer = &p->leader.peers[place];

    return is_overdue(p, peer) || peer->fitness == FITNESS_DISK_HUNG ||
           peer->fitness == FITNESS_DISK_FULL;
}

/* A lagging follower counts as slow for longer, because it has had no chance to show that it is
 * quick again. */
bool stall_is_slow(const struct paxos *p, uint32_t place)
{
    const struct leader_peer *peer = &p->leader.peers[place];
    int64_t slow_ms = peer->held >= p->acceptor.chosen ? STALL_SLOW_MS : STALL_LAGGING_MS;

    return stall_is_stuck(p, place) ||
           (peer->stall.was_slow && p->now_ns - peer->stall.stored_ns < ms_to_ns(slow_ms));
}

/* ---- judging ---- */

static bool answers(const struct paxos *p, const struct leader_peer *peer)
{
    return p->now_ns - peer->answered_ns <= lease_ns(p) * LEADER_DEAF_LEASES;
}

/* True if every quorum has a member that reports a hung disk. The members' own reports count here,
 * because a leader that was short of CPU time finds all its followers overdue. */
static bool most_disks_hang(const struct paxos *p)
{
    uint32_t hung = (uint32_t)(paxos_fitness(p, p->now_ns) == FITNESS_DISK_HUNG)
                    << p->membership.self;

    for (uint32_t i = 0; i < p->membership.places; i++)
        if (p->leader.peers[i].fitness == FITNESS_DISK_HUNG && answers(p, &p->leader.peers[i]))
            hung |= 1u << i;
    return hung != 0 && !quorum_accepted(&p->membership.quorums, ~hung);
}

/* True if a quorum could make progress under another leader. A follower that answers counts if it
 * is not slow, and has stored something since `stored_ns`. A silent one counts if it is cut off
 * from this leader, but not from a follower that answers. One that is linked and silent does not
 * count, because it may be storing its promise. */
static bool another_would_do_better(const struct paxos *p, int64_t stored_ns)
{
    uint32_t able = 0, answering = 1u << p->membership.self, linked = 0;

    if (p->now_ns - p->disk_ns <= lease_ns(p))
        able = 1u << p->membership.self;
    for (uint32_t i = 0; i < p->membership.places; i++) {
        const struct leader_peer *peer = &p->leader.peers[i];

        if (i == p->membership.self || !answers(p, peer))
            continue;
        answering |= 1u << i;
        linked |= ~peer->unlinked;
        if (!stall_is_slow(p, i) && peer->stall.stored_ns >= stored_ns)
            able |= 1u << i;
    }
    return quorum_accepted(&p->membership.quorums, able | (linked & ~answering & ~p->up_mask));
}

bool paxos_election_would_wait(const struct paxos *p)
{
    return p->now_ns - p->leader.stall.hung_ns < ms_to_ns(STALL_SLOW_MS) ||
           !another_would_do_better(p, LEADER_LONG_AGO_NS);
}

static int64_t stays_until_ns(const struct paxos *p)
{
    return p->leader.stall.hung_ns + ms_to_ns(STALL_STAY_MS);
}

bool paxos_stays_after_stall(const struct paxos *p)
{
    return p->now_ns < stays_until_ns(p);
}

/* Returns since when the leader's disk counts as silent. After a tolerated stall (ST1, ST3), that
 * disk gets the full time to recover. */
static int64_t own_disk_silent_since_ns(const struct paxos *p)
{
    return ns_max(ns_max(p->disk_ns, p->leader.stall.excused_ns), stays_until_ns(p));
}

/* Returns the time from which the followers' writes count in a trial of their disks. Earlier writes
 * prove nothing, because their disks may have slowed down together with the leader's. */
static int64_t trial_begins_ns(const struct paxos *p)
{
    return own_disk_silent_since_ns(p) + lease_ns(p) * LEADER_STALL_LEASES / 2;
}

bool paxos_wants_trial(const struct paxos *p)
{
    return p->role == PAXOS_LEADER && p->now_ns > trial_begins_ns(p) && is_idle(p) &&
           paxos_can_propose(p) && !another_would_do_better(p, trial_begins_ns(p));
}

void stall_on_progress(struct paxos *p)
{
    p->leader.stall.chosen_ns = p->now_ns;
}

int64_t stall_length_ns(const struct paxos *p)
{
    return p->now_ns - ns_max(p->leader.stall.chosen_ns, p->leader.stall.excused_ns);
}

bool stall_tick(struct paxos *p)
{
    struct stall *stall = &p->leader.stall;
    int64_t most_ns = lease_ns(p) * LEADER_STALL_LEASES;

    if (most_disks_hang(p))
        stall->hung_ns = p->now_ns;
    if (is_idle(p))
        stall_on_progress(p);
    else if (p->now_ns - stall->chosen_ns > lease_ns(p) &&
             (paxos_stays_after_stall(p) || !another_would_do_better(p, LEADER_LONG_AGO_NS)))
        stall->excused_ns = p->now_ns;
    return stall_length_ns(p) > most_ns || (p->now_ns - own_disk_silent_since_ns(p) > most_ns &&
                                            another_would_do_better(p, trial_begins_ns(p)));
}
