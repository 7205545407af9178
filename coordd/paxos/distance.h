/* distance.h - the round trips to the other members. They tune, among other things, the number of
 * slots in flight and the timeouts of elections. Safety does not depend on them.
 *
 * Every member times the answers to its Hellos. A leader has better figures: the shortest recent
 * round trip to each follower (flow.h) is seldom delayed by a sync or a queue. */
#ifndef COORD_PAXOS_DISTANCE_H
#define COORD_PAXOS_DISTANCE_H

#include "coordd/paxos/membership.h"

/* The last two round trips on a link, each 0 until it is measured. Once both are known, the shorter
 * one is used. */
struct link_trips {
    int64_t latest_ns, earlier_ns;
};

struct distances {
    struct link_trips links[PAXOS_MEMBERS_MAX];
    int64_t leader_ns; /* at a leader: the round trip to the nearest quorum; 0: not known */
};

struct paxos;

/* Records a round trip: the member at `place` has answered a Hello that was sent at `sent_ns`. It
 * ignores a time of 0, one in the future, and one from before the link came up. */
void distance_on_answer(struct paxos *p, uint32_t place, int64_t sent_ns);
/* Recomputes leader_ns. A leader calls it when a follower's flow.fastest_ns has changed. */
void distance_on_fastest(struct paxos *p);
/* Returns the round trip to the nearest quorum among this member and the places in `mask`, or 0 if
 * it is not known. */
int64_t distance_among(const struct paxos *p, uint32_t mask);

#endif
