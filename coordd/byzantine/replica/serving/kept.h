/* kept.h - when a server attests to the end of a kept lock; private.
 *
 * An end is a wall time, so that it outlasts restarts. When a server first sees an end, it also
 * starts a monotonic timer for the time that is left. It attests once both have passed. So a step
 * of the wall clocks ends no lock early, and a server that learns of a lock late does not prolong
 * it. */
#ifndef COORD_BFT_REPLICA_KEPT_H
#define COORD_BFT_REPLICA_KEPT_H

#include "coordd/byzantine/replica/bft_replica.h"

struct kept_timers {
    struct kept_timer *list; /* owned; in the order of the state's ends, at most KEEPS_MAX */
    size_t count;
    bool is_complete; /* every end of the state has a timer */
    int64_t offer_at_ns;
};

/* Starts timers for new ends, and attests to the ends that are due. Call it at the end of each
 * step. */
void kept_step(struct bft_replica *r);

#endif
