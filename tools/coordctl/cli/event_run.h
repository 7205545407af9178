/* event_run.h - a command for each event of a watch. */
#ifndef COORDCTL_CLI_EVENT_RUN_H
#define COORDCTL_CLI_EVENT_RUN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "tools/coordctl/cli/runner.h"

/* Commands that could not be killed and still run. While it is full, no further one is started. */
struct event_strays {
    pid_t pids[RUN_STRAYS_MAX];
    size_t count;
};

struct event_words {
    const char *kind, *path;
    uint64_t revision, generation;
    bool exists;
    const void *value; /* what it finds on its standard input; NULL: nothing */
    size_t value_length;
    const char *file;            /* its $1 and COORD_EVENT_FILE; may be NULL */
    int64_t timeout_ms;          /* then its process group is killed; 0: never */
    struct event_strays *strays; /* may be NULL */
    bool prints_to_stderr;       /* because standard output carries data */
};

/* Runs `sh -c command` to its end, in a group of its own; needs signals_hold. Signals are
 * forwarded; *told is set after INT, TERM or HUP. Returns what a shell would
 * make of its end; what went wrong before that was said. A command that cannot be killed or told is
 * left running, and counts as killed. */
int event_run(const char *command, const struct event_words *event, bool *told);
/* The same for a --check, which needs a timeout. It runs below the process of check_process.h, so
 * none of its descendants outlives it. It gets no signal: INT, TERM or HUP has it killed. */
int event_check(const char *command, const struct event_words *event, bool *told);

#endif
