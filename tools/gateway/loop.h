/* loop.h - the event loop of the process's one thread: wakeups and descriptors. */
#ifndef GATEWAY_LOOP_H
#define GATEWAY_LOOP_H

#include <stdint.h>

#include "libcoord/base/avl.h"
#include "libcoord/base/list.h"

/* A callback that runs once when its time has come, or earlier if its descriptor has an event. */
struct wakeup {
    struct avl_node by_time; /* in the tree of scheduled wakeups */
    int64_t due_ms;
    uint64_t number; /* orders the wakeups of equal times; 0 if it is not scheduled */
    void (*fire)(void *context);
    void *context; /* borrowed while the wakeup is set */
};

void wakeup_init(struct wakeup *t, void (*fire)(void *context), void *context);
/* Schedules the wakeup for the time `due_ms` of loop_now_ms, in place of any earlier time. */
void wakeup_set(struct wakeup *t, int64_t due_ms);
void wakeup_cancel(struct wakeup *t);

/* Returns the time of the slower lease clock, so that no promise ends early. */
int64_t loop_now_ms(void);
bool loop_init(void);
/* Fires the wakeup whenever `fd` has one of these epoll events, until loop_forget. If `t` is NULL,
 * an event only ends the wait of loop_iterate. */
void loop_watch(int fd, uint32_t events, struct wakeup *t);
void loop_forget(int fd);
/* Waits at most `wait_ms` for an event, and fires the wakeups that are due. */
void loop_iterate(int64_t wait_ms);

static inline int64_t ms_min(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static inline int64_t ms_max(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

#endif
