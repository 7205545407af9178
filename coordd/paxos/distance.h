/* distance.h - how far away the other members are. It sets the pace of slots and elections, and
 * safety does not depend on it.
 *
 * Every member times the answers to its Hellos. A leader has better figures: the shortest recent
 * round trip to each follower (flow.h) contains no sync and no queue. */
#ifndef COORD_PAXOS_DISTANCE_H
#define COORD_PAXOS_DISTANCE_H

#include "coordd/paxos/membership.h"

/* The last two round trips on a link; 0: none. The shorter one counts. */
struct link_trips {
    int64_t latest_ns, earlier_ns;
};

struct distances {
    struct link_trips links[PAXOS_MEMBERS_MAX];
    int64_t leader_ns; /* paxos_distance_ns of a leader */
};

struct paxos;

/* A Hello has answered one that left at `sent_ns`. */
void distance_on_answer(struct paxos *p, uint32_t place, int64_t sent_ns);
/* A leader's shortest round trip to a follower has changed. */
void distance_on_fastest(struct paxos *p);
/* The round trip to the nearest quorum among these places; 0: not known. */
int64_t distance_among(const struct paxos *p, uint32_t mask);

#endif
