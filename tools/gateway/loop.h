/* loop.h - the event loop of the process's one thread: wakeups and descriptors. */
#ifndef GATEWAY_LOOP_H
#define GATEWAY_LOOP_H

#include <stdint.h>

#include "libcoord/base/avl.h"
#include "libcoord/base/list.h"

/* A callback that runs once at a time, or earlier if its descriptor has an event. */
struct wakeup {
    struct avl_node by_time; /* while it is set */
    int64_t due_ms;
    uint64_t number; /* of its setting, which orders equal times; 0: it is not set */
    void (*fire)(void *context);
    void *context; /* borrowed while the wakeup is set */
};

void wakeup_init(struct wakeup *t, void (*fire)(void *context), void *context);
/* Replaces an earlier setting. */
void wakeup_set(struct wakeup *t, int64_t due_ms);
void wakeup_cancel(struct wakeup *t);

/* The slower of the lease clocks, so no promise ends early and no elapsed time is overstated. */
int64_t loop_now_ms(void);
bool loop_init(void);
/* These epoll events make the wakeup due, until loop_forget. With NULL they only end the turn. */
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
