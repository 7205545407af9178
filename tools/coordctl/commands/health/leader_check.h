/* leader_check.h - ends the job of a leader whose check keeps failing. Without --check, these
 * functions do nothing. */
#ifndef COORDCTL_COMMANDS_HEALTH_LEADER_CHECK_H
#define COORDCTL_COMMANDS_HEALTH_LEADER_CHECK_H

#include "tools/coordctl/commands/health/checker.h"

struct leader_check {
    struct checker *checker; /* owned; NULL if no check runs */
    bool has_failed;         /* the job is being ended for that reason */
    int64_t patience_ms;     /* between its TERM and its KILL */
    int64_t kill_ms;
};

struct leader_check leader_check_start(const struct arguments *a, const coord_lock *lock);
/* Sends the job TERM or KILL when that is due. Returns the milliseconds until the next call is
 * needed, which are at most wait_ms. Call it also after each signals_wake. */
int64_t leader_check_enforce(struct leader_check *c, coord_command *job, int64_t wait_ms);
/* Takes a signal that was forwarded, or 0. A job that was told to end may stop answering, and must
 * keep its time to clean up. So TERM and INT end the checks. */
void leader_check_note_signal(struct leader_check *c, int number);
/* Call it before the lock is released, so that no check has the token afterwards. */
void leader_check_stop(struct leader_check *c);

#endif
