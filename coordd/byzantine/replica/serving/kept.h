/* kept.h - when a server attests to the end of a kept lock; private.
 *
 * An end is a wall time, so that it outlasts restarts. A server that hears a quorum also starts a
 * monotonic timer for the time that is left. It attests once the end has passed and the timer, if
 * there is one, has run out. So a later step of the wall clocks does not end the lock early, and a
 * server that learns of a lock late does not prolong it. */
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
