/* walls.h - what the members' wall clocks show, for kept locks. Consensus does not use them.
 *
 * From level 3 on, a Hello reports its sender's wall clock. The receiver advances that report by
 * its own monotonic clock, whose rate may be wrong by rate_ppm. So a report stands for a range that
 * widens with its age, and members ask for new ones to keep the range narrow.
 *
 * Invariant: if a majority of the voters has correct wall clocks, and this member and the senders
 * of its reports make a majority, paxos_walls contains the true time, except for the time that a
 * report spent in the network. */
#ifndef COORD_PAXOS_WALLS_H
#define COORD_PAXOS_WALLS_H

#include <stdbool.h>

#include "coordd/paxos/membership.h"

enum {
    WALLS_STEP_MS = 100,                /* a larger step of the wall clock causes a Hello */
    WALLS_ASK_MS = 10 * 1000,           /* the age at which a report is renewed */
    WALLS_ASK_OFTEN_MS = 750,           /* that age while a lock is kept */
    WALLS_RECENT_MS = 2 * WALLS_ASK_MS, /* older reports count only if no majority has newer ones */
};
#define WALLS_MS_MAX (UINT64_C(1) << 48) /* a report of a later time is ignored */

/* One peer's wall clock, stored as its offset from this member's monotonic clock. A report is kept
 * when its link goes down. */
struct wall_report {
    int64_t latest_ms; /* the offset in the latest Hello */
    /* The lowest offset on the latest link. If the peer's clock steps forward, a time that it
     * showed earlier must not seem older than it is. */
    int64_t lowest_ms;
    int64_t heard_ns; /* when the latest Hello came */
};

struct walls {
    int64_t own_ms; /* the offset of this member's own wall clock */
    struct wall_report reports[PAXOS_MEMBERS_MAX];
    uint32_t known_mask; /* the places that have a report */
    uint32_t owed_mask;  /* the places that hello_repeat will ask for a new Hello */
};

struct paxos;

/* Records the Unix time in a Hello from `place`, unless `wall_ms` is 0 or above WALLS_MS_MAX.
 * `is_first` says that this is the first Hello on its link. */
void walls_on_report(struct paxos *p, uint32_t place, uint64_t wall_ms, bool is_first);

#endif
