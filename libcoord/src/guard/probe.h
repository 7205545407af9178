/* probe.h - learns facts about a process that /proc may be slow to tell (decision 67).
 *
 * A child process reads them into shared memory, so the guardian never waits for a read. */
#ifndef LIBCOORD_GUARD_PROBE_H
#define LIBCOORD_GUARD_PROBE_H

#include "libcoord/src/guard/process_list.h"

enum { PROBE_QUESTIONS_MAX = 1024 }; /* a further process counts as PROBE_PROGRAM */

enum probe_answer { PROBE_PENDING, PROBE_SUBSHELL, PROBE_GIT_CACHE, PROBE_PROGRAM };

/* A zeroed one is ready for use. It lasts until this process exits. */
struct probe {
    struct probe_question *questions; /* owned; shared with the child */
    size_t count;
    pid_t pid;       /* of the child; 0: none */
    int64_t next_ns; /* no child starts earlier */
    /* Since the last probe_update, probe_ask has returned PROBE_PENDING, or PROBE_SUBSHELL. */
    bool was_pending, was_subshell;
};

/* Returns the latest answer about the process. A subshell is a fork that has not called exec. */
enum probe_answer probe_ask(struct probe *probe, const struct process *p);
/* Call this after the questions of a search, and reap the child in between. Starts a child if an
 * answer may change, and returns whether one was pending. */
bool probe_update(struct probe *probe, int64_t now_ns);

#endif
