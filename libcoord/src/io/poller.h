/* poller.h - one epoll set with sockets, timers and a queue of tasks.
 *
 * One thread at a time, the polling thread, calls poller_poll and then poller_step until it returns
 * false. A step is small: one socket read, one message, one task. No lock is held and nothing is on
 * the stack between steps, so callbacks run there, and another thread can take over. */
#ifndef LIBCOORD_POLLER_H
#define LIBCOORD_POLLER_H

#include <stdatomic.h>
#include <sys/epoll.h>

#include "libcoord/base/list.h"
#include "libcoord/src/io/timer.h"

enum {
    POLLER_EVENTS_MAX = 64, /* of one poll; the others come with the next */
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
    struct list posted; /* of struct task */
    struct list paced;  /* likewise; each poll posts one */
    bool resting;       /* the next post must make `fd` readable */

    pthread_mutex_t guest_mutex; /* held from poller_enter to poller_leave */
    atomic_bool asleep;          /* the polling thread is in epoll_wait, with nothing to do */

    /* Of the polling thread. */
    struct list running; /* of struct task: they precede the next event */
    bool posted_due;     /* once per event, so that tasks cannot starve the sockets */
    bool timers_due;
    int events_count, events_done;
    struct epoll_event events[POLLER_EVENTS_MAX];
    uint8_t *scratch; /* owned; POLLER_READ_BYTES for use within one step */
};

/* Returns 0 or an errno value. Either way poller_release follows. */
int poller_init(struct poller *p);
void poller_release(struct poller *p);

/* ---- for any thread ---- */

/* Runs the task once. It must not be queued already. */
void poller_post(struct poller *p, struct task *task);
/* The same for a task that causes much later work. Each poll runs one, so that what is begun also
 * ends. */
void poller_post_paced(struct poller *p, struct task *task);
/* As poller_post, async-signal-safe. The task runs at the latest in poller_release. */
void poller_post_from_signal(struct poller *p, struct task *task);
/* Ends the present or the next wait. */
void poller_wake(struct poller *p);
void poller_modify(struct poller *p, struct source *source, uint32_t events);
/* Whether this thread polls `p`, or did when its present callback began. */
bool poller_is_current(const struct poller *p);

/* If the polling thread sleeps, keeps it from going on until poller_leave. Meanwhile this thread
 * may use `scratch` and poller_defer. It must not remove a source. No lock may be held. */
bool poller_enter(struct poller *p);
/* Runs the deferred tasks first. Once the polling thread is woken, leaves the rest to it and
 * returns false: it runs the callbacks of one message before the next, so that events do not pile
 * up. */
bool poller_leave(struct poller *p);

/* ---- for the polling thread ---- */

/* Returns the previous one. Accepts NULL. */
struct poller *poller_set_current(struct poller *p);
void poller_poll(struct poller *p, bool wait);
bool poller_step(struct poller *p);
/* Before somebody else waits for `fd`: it will be readable whenever there is work. */
void poller_rest(struct poller *p);
/* Runs the task before any that is posted. */
void poller_defer(struct poller *p, struct task *task);
/* Returns 0 or an errno value. */
int poller_add(struct poller *p, struct source *source, uint32_t events);
/* The source gets no further event, and may be freed. */
void poller_remove(struct poller *p, struct source *source);

#endif
