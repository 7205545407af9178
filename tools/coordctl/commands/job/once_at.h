/* once_at.h - the part of `lock --once-at` that reads the clock and the zone, and reads and writes
 * the job's node. rule.h makes the decisions.
 *
 * Invariant: a command starts only after the cell has confirmed the record of its start. */
#ifndef COORDCTL_COMMANDS_JOB_ONCE_AT_H
#define COORDCTL_COMMANDS_JOB_ONCE_AT_H

#include "tools/common/problem.h"
#include "tools/coordctl/cli/cell.h"
#include "tools/coordctl/commands/job/rule.h"

struct once_at {
    const char *path; /* borrowed from the arguments */
    struct job_call call;
    struct job_record record;
    enum job_verdict verdict;
    int64_t began_ms;
    struct job_start contradicted; /* the last start if job_contradicts_record; otherwise zeroed */
};

/* Completes o->call with the host and the ticks. `zone` is NULL for the machine's. Prints the cause
 * of a failure, and returns an exit code. No other thread may exist yet. */
int once_at_plan(struct once_at *o, const char *schedule, const char *zone);

/* Reads the record and sets the verdict. It needs no lock, and changes nothing in the cell. */
coord_error once_at_look(struct once_at *o, const struct cell *cell, struct problem *why);
/* Sets the verdict under the lock. If the call is due, it records the start. */
coord_error once_at_begin(struct once_at *o, const struct cell *cell, const coord_lock *lock,
                          struct problem *why);
/* Writes the record after job_note_end. It is safe to repeat. */
coord_error once_at_end(struct once_at *o, const struct cell *cell, const coord_lock *lock,
                        struct problem *why);

#endif
