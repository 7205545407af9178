/* interrupt.h - tells the guardian of Ctrl-C, which a terminal sends only to its foreground group.
 *
 * A child process sleeps in the command's group with all signals blocked. /proc shows its pending
 * SIGINT even if it gets no CPU time, so the guardian never waits for it. It also wakes the
 * guardian, which must list the job before a trap of the command starts a daemon. */
#ifndef LIBCOORD_GUARD_INTERRUPT_H
#define LIBCOORD_GUARD_INTERRUPT_H

#include <stdbool.h>
#include <sys/types.h>

struct interrupt_watch {
    pid_t pid; /* 0: nothing is watched */
    pid_t group;
    int life; /* the child exits when this pipe is closed */
};

/* Starts to watch `group`. Nothing is watched if the child cannot be started or /proc belongs to
 * another PID namespace. */
void interrupt_watch_start(struct interrupt_watch *w, pid_t group);
/* Both return whether the group has got SIGINT since the last interrupt_watch_take. */
bool interrupt_watch_is_due(const struct interrupt_watch *w);
bool interrupt_watch_take(struct interrupt_watch *w);
/* Makes the child exit. The caller reaps it. */
void interrupt_watch_stop(struct interrupt_watch *w);

#endif
