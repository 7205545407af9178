/* runner.h - starts a program in a process group of its own, signals that group, and notices the
 * program's end. It serves the CMD of `register`, the commands of `watch`, and all checks. A
 * command under a lock has the library's guardian instead. All functions need signals_hold. */
#ifndef COORDCTL_CLI_RUNNER_H
#define COORDCTL_CLI_RUNNER_H

#include <stdbool.h>
#include <sys/types.h>

enum {
    RUN_DESCRIPTORS_COUNT = 4,
    RUN_STRAYS_MAX = 8, /* while so many earlier runs cannot be killed, callers start no other */
};

struct run_plan {
    const char *program; /* it is searched in PATH */
    char *const *argv, *const *environment;
    /* Entry N is the descriptor that becomes N in the program, in ascending order. With 0, the
     * program inherits its own. */
    int descriptors[RUN_DESCRIPTORS_COUNT];
    bool has_own_session; /* a Unix session, and not only a process group */
    bool blocks_signals;  /* it starts with all signals blocked, and otherwise with none */
};

struct run {
    pid_t pid; /* also its process group */
    bool has_ended;
    int code; /* as a shell would report its end */
};

/* Returns 0 or an errno. */
int run_start(struct run *r, const struct run_plan *plan);
/* Signals the process group. With `asks_to_end` it also continues the group, because a stopped
 * process would never act on the signal. */
void run_signal(const struct run *r, int number, bool asks_to_end);
/* Updates `has_ended` and `code`, and reaps other children. The program stays a zombie until
 * run_reap, so that no other group gets its number. */
bool run_has_ended(struct run *r);
/* Reaps all children that have ended, and returns whether another one is left. */
bool run_reap(void);

#endif
