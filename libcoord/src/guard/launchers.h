/* launchers.h - distinguishes daemons from processes whose parent a signal has killed (decision
 * 67).
 *
 * A launcher is a process of the job that has a child outside the command's session. If it ends by
 * a signal, or reports a crash with the exit code 128 + N, its children stay in the job. was_killed
 * makes an exception for SIGPIPE.
 *
 * Linux tells only a parent how a process has ended; from 6.15 on it also tells the holder of a
 * pidfd. Where it does not, the command's status counts for the launchers of the last second. */
#ifndef LIBCOORD_GUARD_LAUNCHERS_H
#define LIBCOORD_GUARD_LAUNCHERS_H

#include "libcoord/src/guard/descendants.h"

enum { LAUNCHERS_MAX = 1024 }; /* the orphans of further launchers count as daemons */

struct launchers {
    struct launcher {
        pid_t pid;
        int pidfd; /* owned; -1: none */
        char name[PROCESS_NAME_BYTES];
        struct pid_set children;
        int64_t forget_ns; /* 0 until it has ended */
    } list[LAUNCHERS_MAX];
    size_t count;
    pid_t command;
    int command_signal; /* the signal held to have killed the command, or 0; set by the owner */
};

/* Returns whether an exit code of 128 + `number` reports a crash. Scripts exit with 128 + N for
 * many other reasons: 141 under pipefail, 129 from git. */
bool signal_is_crash(int number);
/* Returns the signal that ended a process, or the crash that its exit code reports; 0 if it ended
 * by itself. `status` is that of wait(2). */
int signal_of_status(int status);
/* Before descendants_sort: pins the sessions of the processes that a signal has orphaned. */
void launchers_pin_orphans(struct launchers *all, const struct process_list *list, struct job *job);
/* After descendants_sort: notes the launchers of the job, and forgets those that have left it. */
void launchers_note(struct launchers *all, const struct process_list *list, const struct job *job);

#endif
