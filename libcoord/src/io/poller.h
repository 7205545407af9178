/* poller.h - one epoll set with sockets, timers and a queue of tasks.
 *
 * One thread at a time, the polling thread, calls poller_poll and then poller_step until it returns
 * false. A step is small: it handles one epoll event, one task or a bounded number of timers. No
 * lock is held and nothing is on the stack between steps, so callbacks run there, and another
 * thread can take over. */
#ifndef LIBCOORD_POLLER_H
#define LIBCOORD_POLLER_H

#include <stdatomic.h>
#include <sys/epoll.h>

#include "libcoord/base/list.h"
#include "libcoord/src/io/timer.h"

enum {
    POLLER_EVENTS_MAX = 64, /* events of one poll; the others come with the next */
    POLLER_READ_BYTES = 64 * 1024,
};

struct task {
    struct list link;
    void (*run)(struct task *task);
};

struct source {
    int fd;
    void (*ready)(struct source *source, uint32_t events); /* level-triggered */
};

struct poller {
    int fd; /* the epoll set */
    struct source wake, clock;
    struct timers timers;

    struct list *_Atomic signalled; /* a stack of struct task, linked by `next` */

    pthread_mutex_t mutex;
    struct list posted; /* queued tasks (struct task) */
    struct list paced;  /* tasks of which each poll moves one to `posted` */
    bool resting;       /* the next post must make `fd` readable */

    pthread_mutex_t guest_mutex; /* held from poller_enter to poller_leave */
    atomic_bool asleep;          /* the polling thread is in epoll_wait, with nothing to do */

    /* These fields belong to the polling thread. Another thread may use `running` and `scratch`
     * between poller_enter and poller_leave. */
    struct list running; /* tasks that run before the next event */
    bool posted_due; /* it is the turn of `posted`; turns keep tasks from starving the sockets */
    bool timers_due;
    int events_count, events_done;
    struct epoll_event events[POLLER_EVENTS_MAX];
    uint8_t *scratch; /* owned; POLLER_READ_BYTES for use within one step */
};

/* Creates the epoll set with its wake-up and timer descriptors. Returns 0 or an errno value; call
 * poller_release in either case. */
int poller_init(struct poller *p);
void poller_release(struct poller *p);

/* ---- for any thread ---- */

/* Queues the task for the polling thread to run once. It must not be queued already. */
void poller_post(struct poller *p, struct task *task);
/* Queues a task that causes much later work. Each poll runs only one of these, so that work in
 * progress can finish. */
void poller_post_paced(struct poller *p, struct task *task);
/* Queues the task as poller_post does, but is async-signal-safe. The task runs at the latest in
 * poller_release. */
void poller_post_from_signal(struct poller *p, struct task *task);
/* Wakes the polling thread from its current or next wait. */
void poller_wake(struct poller *p);
void poller_modify(struct poller *p, struct source *source, uint32_t events);
/* True if `p` is what this thread last gave to poller_set_current. During a callback, another
 * thread may have taken over the polling. */
bool poller_is_current(const struct poller *p);

/* Returns true if the polling thread sleeps, and then keeps it from going on until poller_leave.
 * Meanwhile this thread may use `scratch` and poller_defer, but must not remove a source. Call it
 * with no lock held. */
bool poller_enter(struct poller *p);
/* Runs the deferred tasks, and lets the polling thread go on. If that thread was woken, leaves the
 * rest to it and returns false. The polling thread can run callbacks between two tasks, so that
 * events do not pile up. */
bool poller_leave(struct poller *p);

/* ---- for the polling thread ---- */

/* Records that this thread polls `p`, which may be NULL. Returns the thread's previous poller. */
struct poller *poller_set_current(struct poller *p);
void poller_poll(struct poller *p, bool wait);
bool poller_step(struct poller *p);
/* Ensures that p->fd is readable whenever there is work. Call it before another event loop waits
 * for it. */
void poller_rest(struct poller *p);
/* Queues the task to run ahead of those that wait in p->posted. */
void poller_defer(struct poller *p, struct task *task);
/* Adds the source to the epoll set. Returns 0 or an errno value. */
int poller_add(struct poller *p, struct source *source, uint32_t events);
/* Removes the source from the epoll set. It gets no further event, and may be freed. */
void poller_remove(struct poller *p, struct source *source);

#endif
