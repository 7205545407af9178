/* child.h - the command, as the guardian starts it.
 *
 * It leads a process group of its own, and the kernel kills it when the guardian
 * dies. Contained, it is the second process of a PID namespace; the first is a
 * small init of ours, with which the kernel ends everything in there, and which
 * is what the guardian then sees as its child and as the group. */
#ifndef LIBCOORD_CHILD_H
#define LIBCOORD_CHILD_H

#include "libcoord/src/guard/process.h"

/* From TERM to KILL for what the command has left: usually, and when a service is stopped. */
enum { CHILD_REST_MS = 1000, CHILD_SERVICE_REST_MS = 10000 };

struct child {
    char **argv;
    sigset_t ignored;  /* the command starts with these signals ignored, and none blocked */
    bool has_terminal; /* its group gets the foreground, and Ctrl-Z does nothing to it */
    bool is_contained, is_service;
};

/* Where the next process that we start shall begin a PID namespace: 0; or an errno, and then
 * nothing has changed. Tries it as we are, then with a user namespace in which we are who we
 * were. Forks, like the next. */
int child_contain(void);

/* Forks: only for a process with a single thread. Returns the child's pid, which is also its
 * group's, or minus an errno. It waits until child_go, and dies if we do before. */
pid_t child_start(const struct child *c, int *ret_go);
void child_go(int go);

#endif
