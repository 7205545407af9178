/* once.h - lock --once-at, --once-per and --once-for: skips the command if its tick is finished,
 * and records the tick after the command has succeeded. Nothing here prints under the lock, because
 * a full standard error must not delay the release. */
#ifndef COORDCTL_COMMANDS_LOCK_ONCE_H
#define COORDCTL_COMMANDS_LOCK_ONCE_H

#include "tools/coordctl/commands/job/once_at.h"

extern const struct option_row option_once_at, option_zone, option_tries, option_once_per,
    option_once_for, option_skip_code;

struct once {
    int64_t period_ms, tick_ms, called_ms; /* as for coord_once_check */
    int64_t due_ms;                        /* the tick that the command runs for, or 0 */
    bool has_schedule;                     /* --once-at was given, so `at` is in use */
    struct once_at at;
    bool waits_until_next_tick;
    bool has_deadline; /* the user gave one, so the record gets only one attempt */
    bool is_skipped;
    bool was_stopped;  /* the command has exited with 0, but after a request to end */
    coord_error error; /* of the check or the record */
    struct problem detail;
};

bool once_is_wanted(const struct arguments *a);
/* Returns NULL, or a phrase that says what is wrong with the command line. */
const char *once_check_arguments(const struct arguments *a);
/* Notes the time of the call, and returns an exit code. It changes the environment, so no other
 * thread may exist yet. */
int once_init(struct once *o, const struct arguments *a);
/* Returns the timeout for the lock, shortened so that the wait ends at the schedule's next tick. */
int64_t once_limit_wait(struct once *o, int64_t timeout_ms);
/* Takes the result of the wait for the lock. Returns whether the call skips its tick without it. */
bool once_skips_without_lock(struct once *o, const struct cell *cell, coord_error error);
/* Returns whether the command must run. If so, COORD_TICK is set. */
bool once_is_due(struct once *o, const struct cell *cell, const coord_lock *lock);
/* Records the end of a command that has kept its lock. Without --deadline, it tries to record a
 * success until the session ends, or a signal asks coordctl to end. */
void once_record(struct once *o, const struct cell *cell, const coord_lock *lock, int code,
                 bool was_told_to_end);
/* Takes the result of hold_run, reports a failure, and returns the exit code. */
int once_finish(const struct once *o, const struct cell *cell, const struct arguments *a, int code);

#endif
