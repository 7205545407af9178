/* launchers.h - tells the orphans of a signal from daemons (decision 67).
 *
 * A launcher is a process of the job that has a child outside the command's session. If it ends by
 * a signal, or reports one with the exit code 128 + N, its children stay in the job.
 *
 * Linux tells only a parent how a process has ended; from 6.15 on it also tells the holder of a
 * pidfd. Where it does not, the command's status counts for the launchers of the last second. */
#ifndef LIBCOORD_GUARD_LAUNCHERS_H
#define LIBCOORD_GUARD_LAUNCHERS_H

#include "libcoord/src/guard/descendants.h"

enum { LAUNCHERS_MAX = 1024 }; /* the orphans of a further one count as daemons */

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
    bool command_was_killed; /* the owner sets it when the command has ended */
};

/* Whether an exit code, as a shell reports it, stands for a signal. */
bool code_is_signal(int code);
/* Before descendants_sort: pins the sessions of the processes that a signal has orphaned. */
void launchers_pin_orphans(struct launchers *all, const struct process_list *list, struct job *job);
/* After descendants_sort: notes the launchers of the job, and forgets those that have left it. */
void launchers_note(struct launchers *all, const struct process_list *list, const struct job *job);

#endif
