/* keeps.h - runs the clock of kept locks, and ends them (docs/internals/protocol.md, "Kept locks").
 *
 * A leader advances the clock by its monotonic time alone, and writes readings to the log. The
 * next leader continues from the last reading. Wall clocks measure only how old that reading was
 * when this member applied it: milliseconds, unless the member was down or lagged behind.
 *
 * Invariant: the clock advances no faster than time, unless the slowest wall clock that a new
 * leader knows is ahead of the fastest that its predecessor knew. */
#ifndef COORD_SERVICE_KEEPS_H
#define COORD_SERVICE_KEEPS_H

#include "coord/v1/command.pb-c.h"
#include "coordd/state/keep.h"

struct service;

enum { KEEP_READING_EVERY_MS = 10000 }; /* the interval while any lock is kept */

struct keep_timer {
    /* When this member applied or loaded the last reading. read_wall_ms is 0 if it was loaded at
     * start-up. */
    int64_t read_ns, read_wall_ms;
    uint64_t read_clock_ms;

    /* The fields below matter only at the leader. */
    int64_t base_ns;
    uint64_t base_ms; /* the clock at base_ns */
    int64_t due_ns, reading_due_ns;
    struct keep_end expired; /* expiries up to this one have been proposed */
};

/* Records when this member got the state's reading of the keep clock. Every member of a Paxos cell
 * calls it when the state has a new reading, or was replaced. */
void keeps_clock_read(struct service *sv);

void keeps_begin(struct service *sv);
/* Proposes the clock reading and the expiries of kept locks that are due. Call it at due_ns. */
void keeps_tick(struct service *sv);
/* Queues a Keep command with the current clock reading, from which its duration counts. Returns its
 * slot, or 0, as requests_queue does. */
uint64_t keeps_queue(struct service *sv, const Coord__V1__Command *command, uint64_t origin);
/* Returns the time left of the session's kept lock, or 0 if it has none or this member does not
 * lead. */
uint64_t keeps_left_ms(const struct service *sv, uint64_t session);

#endif
