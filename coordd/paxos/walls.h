/* walls.h - what the members' wall clocks show, for kept locks. Consensus does not use it.
 *
 * Each Hello reports its sender's wall clock. The receiver advances that report by its own
 * monotonic clock, whose rate may be wrong by rate_ppm. So a report stands for a range that widens
 * with its age, and members ask for new ones to keep the range narrow.
 *
 * Invariant: if a majority of the voters has correct wall clocks, paxos_walls contains the true
 * time, except for the delay of a report on its way. */
#ifndef COORD_PAXOS_WALLS_H
#define COORD_PAXOS_WALLS_H

#include <stdbool.h>

#include "coordd/paxos/membership.h"

enum {
    WALLS_STEP_MS = 100,                /* a larger step of the wall clock is reported at once */
    WALLS_ASK_MS = 10 * 1000,           /* the age at which a report is renewed ... */
    WALLS_ASK_OFTEN_MS = 750,           /* ... and while a lock is kept */
    WALLS_RECENT_MS = 2 * WALLS_ASK_MS, /* older reports count only if no majority has newer ones */
};
#define WALLS_MS_MAX (UINT64_C(1) << 48) /* a later time is ignored */

/* The times are what that wall clock showed at our time 0. A report outlasts its link. */
struct wall_report {
    int64_t latest_ms;
    int64_t lowest_ms; /* on the latest link: a step forward must not age an earlier reading */
    int64_t heard_ns;
};

struct walls {
    int64_t own_ms;
    struct wall_report reports[PAXOS_MEMBERS_MAX];
    uint32_t known_mask;
    uint32_t owed_mask; /* these get a Hello with the next repetition, and answer it */
};

struct paxos;

/* A Hello has reported this time; 0: none. `is_first` on its link. */
void walls_on_report(struct paxos *p, uint32_t place, uint64_t wall_ms, bool is_first);

#endif
