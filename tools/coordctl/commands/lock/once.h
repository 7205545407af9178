/* once.h - lock --once-per and --once-for: skips the command if its tick is finished, and records
 * the tick after the command has succeeded. Only once_finish prints, because a full standard error
 * must not delay the release. */
#ifndef COORDCTL_COMMANDS_LOCK_ONCE_H
#define COORDCTL_COMMANDS_LOCK_ONCE_H

#include "tools/coordctl/cli/cell.h"

extern const struct option_row option_once_per, option_once_for, option_skip_code;

struct once {
    int64_t period_ms, tick_ms, called_ms; /* as for coord_once_check */
    int64_t due_ms;                        /* the tick that the command runs for, or 0 */
    bool is_skipped;
    bool was_stopped;  /* the command has exited with 0, but after a request to end */
    coord_error error; /* of the check or the record */
    char detail[256];
};

bool once_is_wanted(const struct arguments *a);
/* Returns NULL, or a phrase that says what is wrong with the command line. */
const char *once_check_arguments(const struct arguments *a);
/* Notes the time of the call. It changes the environment, so no other thread may exist yet. */
void once_init(struct once *o, const struct arguments *a);
/* Returns whether the command must run. If so, COORD_TICK is set. */
bool once_is_due(struct once *o, const struct cell *cell, const coord_lock *lock);
void once_record(struct once *o, const struct cell *cell, const coord_lock *lock);
/* Takes the result of hold_run, reports a failure, and returns the exit code. */
int once_finish(const struct once *o, const struct cell *cell, const struct arguments *a, int code);

#endif
