/* runner.h - the process that runs a health check. It is coordctl, started again:
 *
 *   coord-check --run-checks COMMAND
 *
 * Its standard input is a socket. Each message on it is a timeout in milliseconds, and asks for one
 * run. The runner is a subreaper, so it finds and kills all that a run has started, in any process
 * group or Unix session. It does that also when the socket ends, as it does if coordctl is
 * killed. */
#ifndef COORDCTL_COMMANDS_HEALTH_RUNNER_H
#define COORDCTL_COMMANDS_HEALTH_RUNNER_H

#include <stdbool.h>
#include <stdint.h>

enum {
    RUNNER_OUTPUT_BYTES = 400, /* earlier output is dropped */
    RUNNER_SWEEP_MS = 250,     /* then a process that outlives KILL is left behind */
};

struct run_result {
    bool has_passed;
    char how[96];                     /* why it has failed, such as "exit code 1" */
    char output[RUNNER_OUTPUT_BYTES]; /* the end of both streams, without final blanks */
};

/* Starts a runner. Returns its socket, or -1 with errno. The main thread reaps the process. */
int runner_start(const char *command, char *const *environment);
/* Becomes the runner if the arguments say so, and otherwise returns. */
void runner_main(int argc, char **argv);

#endif
