/* check_process.h - the process that runs the --check of `register`, `elect` and `watch`. It is
 * coordctl, started again:
 *
 *   coord-check --run-checks COMMAND [FILE]
 *
 * Its descriptor 3 is a socket, on which each message asks for one run. The process is a subreaper,
 * so it finds and kills all that a run has started, in any process group or Unix session. It does
 * that also when the socket ends, as it does if coordctl is killed. It exits after the socket's
 * end, as soon as it has no descendant. coordctl cannot do this job itself, because it may have
 * other descendants, such as a service. */
#ifndef COORDCTL_CLI_CHECK_PROCESS_H
#define COORDCTL_CLI_CHECK_PROCESS_H

#include <stdint.h>

#include "tools/coordctl/cli/runner.h"

enum {
    CHECK_OUTPUT_BYTES = 400, /* earlier output is dropped */
    CHECK_SWEEP_MS = 250,     /* then a process that outlives KILL is left behind */
    /* A process that needs this much longer than its check may take is stopped or stuck. */
    CHECK_LATE_MS = CHECK_SWEEP_MS + 750,
};

struct check_result {
    int code; /* 0 if it has passed */
    bool has_timed_out;
    bool has_strays;                 /* processes that could not be killed */
    char how[96];                    /* why it has failed, such as "exit code 1" */
    char output[CHECK_OUTPUT_BYTES]; /* the end of both streams, without final blanks */
};

struct check_process {
    struct run run; /* the main thread reaps it */
    int socket;     /* -1 unless the process has been started; readable when a run has ended */
};

/* Starts the process. The checks get the environment and the standard streams of `surroundings`,
 * and `file`, which may be NULL, as $1. Returns 0 or an errno. */
int check_process_start(struct check_process *p, const char *command, const char *file,
                        struct run_plan surroundings);
/* Asks for one run. With `captures`, its output goes into the result and not to the streams. */
bool check_process_ask(const struct check_process *p, int64_t timeout_ms, bool captures);
/* Takes the result of the run without waiting. Without one, it gives a failure and returns false.
 */
bool check_process_take(const struct check_process *p, struct check_result *result);
/* Kills a running check, and waits up to CHECK_LATE_MS until that is done. */
void check_process_dismiss(struct check_process *p);

/* Becomes that process if the arguments say so, and otherwise returns. */
void check_process_main(int argc, char **argv);

#endif
