/* distance.c - see distance.h. */
#include "coordd/paxos/distance.h"

#include "coordd/paxos/core.h"

enum { SURPRISE_MS = 5 };

/* If a round trip exceeds twice the earlier one plus SURPRISE_MS, this has hello_repeat ask all
 * linked peers for a Hello, because other routes may have grown too. Until they are timed again, a
 * member seems nearer than it is. */
static void ask_all_if_grown(struct paxos *p, int64_t before_ns, int64_t trip_ns)
{
    if (before_ns != 0 && trip_ns > 2 * before_ns + ms_to_ns(SURPRISE_MS))
        p->walls.owed_mask |= p->up_mask;
}

void distance_on_answer(struct paxos *p, uint32_t place, int64_t sent_ns)
{
    struct link_trips *link = &p->distances.links[place];

    if (sent_ns <= 0 || sent_ns < p->hellos.since_ns[place] || sent_ns > p->now_ns)
        return;
    link->earlier_ns = link->latest_ns;
    link->latest_ns = ns_max(p->now_ns - sent_ns, 1);
    ask_all_if_grown(p, link->earlier_ns, link->latest_ns);
}

/* Returns the round trip to the nearest quorum, or 0 if it is not known. `negated` has the negative
 * round trip of each place, or -NEVER_NS. */
static int64_t to_a_quorum(const struct paxos *p, int64_t *negated)
{
    int64_t trip_ns;

    if (p->membership.quorums.voters == 0) /* a lagging member may not know the voters */
        return 0;
    negated[p->membership.self] = 0;
    trip_ns = -quorum_accepted_since(&p->membership.quorums, negated);
    return trip_ns == NEVER_NS ? 0 : trip_ns;
}

void distance_on_fastest(struct paxos *p)
{
    int64_t negated[PAXOS_MEMBERS_MAX], before_ns = p->distances.leader_ns;

    for (uint32_t i = 0; i < p->membership.places; i++)
        negated[i] = -p->leader.peers[i].flow.fastest_ns;
    p->distances.leader_ns = to_a_quorum(p, negated);
    ask_all_if_grown(p, before_ns, p->distances.leader_ns);
}

int64_t distance_among(const struct paxos *p, uint32_t mask)
{
    int64_t negated[PAXOS_MEMBERS_MAX];

    for (uint32_t i = 0; i < p->membership.places; i++) {
        const struct link_trips *link = &p->distances.links[i];
        bool known = (mask >> i & 1) != 0 && link->earlier_ns != 0;

        negated[i] = known ? -ns_min(link->latest_ns, link->earlier_ns) : -NEVER_NS;
    }
    return to_a_quorum(p, negated);
}

int64_t paxos_distance_ns(const struct paxos *p)
{
    return p->role == PAXOS_LEADER ? p->distances.leader_ns : distance_among(p, p->up_mask);
}

uint32_t paxos_window(const struct paxos *p)
{
    int64_t gaps = p->distances.leader_ns / PAXOS_SLOT_GAP_NS;

    return gaps < 2 ? PAXOS_WINDOW : (uint32_t)ns_min(PAXOS_WINDOW + gaps, PAXOS_WINDOW_MAX);
}
