/* timer.h - clocks, and one-shot timers that share a timerfd.
 *
 * Timers use now_ns, which counts a suspend. So overdue timers fire on resume, and sessions learn
 * without delay that they may have expired. A time daemon can delay a timer by about a ninth of its
 * wait (lease_clock_timeout). Any thread may set or cancel one; the polling thread fires them. */
#ifndef LIBCOORD_TIMER_H
#define LIBCOORD_TIMER_H

#include <pthread.h>
#include <stdatomic.h>

#include "libcoord/base/avl.h"
#include "libcoord/base/units.h"

/* Returns the time of the lease clock. */
int64_t now_ns(void);
/* Returns the time of CLOCK_MONOTONIC, for timed waits. */
int64_t monotonic_ns(void);

struct timers {
    pthread_mutex_t mutex;
    int fd;             /* a timerfd; borrowed from the poller */
    struct avl by_time; /* the timers that are set and not urgent (struct timer) */
    struct avl urgent;  /* the urgent timers that are set */
    bool postponed;     /* set by timers_postpone; polling thread only */
    int64_t late_ns;    /* the longest delay of a timer; the polling thread owns and resets it */
    bool firing;        /* timers_fire is running, and will set `fd` afterwards */
};
/* Fires a bounded number of due timers; `fd` becomes readable again if more are due. */
void timers_fire(struct timers *all);
/* Makes the timers that are not urgent wait for the next timers_fire. Call it from a `fire`
 * callback. */
void timers_postpone(struct timers *all);

struct timer {
    struct timers *all;
    struct avl_node by_time;
    int64_t set_ns;             /* when at_ns was set; guarded by timers.mutex */
    atomic_int_least64_t at_ns; /* NEVER_NS: not set; changed under timers.mutex */
    void (*fire)(struct timer *t);
    atomic_uint *references;
    int64_t late_ns; /* how late it fired, for `fire` to read */
    bool urgent;     /* when due, it fires before non-urgent timers; constant after first use */
};
/* Initializes a timer that is not set. `references` is incremented for each call of `fire`. It may
 * be NULL if nothing else can free the timer's owner while the timer fires. */
void timer_init(struct timer *t, struct timers *all, void (*fire)(struct timer *t),
                atomic_uint *references);
/* Sets the timer to at_ns; 0 means now. If it is set to an earlier time already, that time stays,
 * so `fire` must expect to be early and set the timer again. */
void timer_set(struct timer *t, int64_t at_ns);
void timer_cancel(struct timer *t);

#endif
