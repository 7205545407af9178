/* loop.c - see loop.h. */
#include "tools/gateway/loop.h"

#include <sys/epoll.h>

#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "libcoord/clock/lease_clock.h"

enum { EVENTS_MAX = 64 }; /* in one turn */

static int epoll_fd;
static struct avl wakeups = AVL_INIT;
static uint64_t settings_count;
static int64_t
    turn_ms; /* no setting is earlier, so one made in this turn follows all that are due */

static int by_time(const void *key, const struct avl_node *node)
{
    const struct wakeup *a = key, *b = container_of(node, struct wakeup, by_time);
    if (a->due_ms != b->due_ms)
        return a->due_ms < b->due_ms ? -1 : 1;
    return (a->number > b->number) - (a->number < b->number);
}

static struct wakeup *earliest(void)
{
    return container_of_or_null(avl_first(&wakeups), struct wakeup, by_time);
}

void wakeup_init(struct wakeup *t, void (*fire)(void *context), void *context)
{
    *t = (struct wakeup){.fire = fire, .context = context};
}

void wakeup_set(struct wakeup *t, int64_t due_ms)
{
    wakeup_cancel(t);
    t->due_ms = ms_max(due_ms, turn_ms);
    t->number = ++settings_count;
    avl_insert(&wakeups, &t->by_time, t, by_time);
}

void wakeup_cancel(struct wakeup *t)
{
    if (t->number != 0)
        avl_remove(&wakeups, &t->by_time);
    t->number = 0;
}

int64_t loop_now_ms(void)
{
    return expiry_clock_ns() / NS_PER_MS;
}

bool loop_init(void)
{
    epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    return epoll_fd >= 0;
}

void loop_watch(int fd, uint32_t events, struct wakeup *t)
{
    struct epoll_event event = {.events = events, .data.ptr = t};
    CHECK(epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd, &event) == 0);
}

void loop_forget(int fd)
{
    (void)epoll_ctl(epoll_fd, EPOLL_CTL_DEL, fd, NULL);
}

/* A callback may set or cancel any wakeup. What it sets fires in a later turn. */
static void fire_due(void)
{
    uint64_t last = settings_count;
    turn_ms = loop_now_ms();
    for (struct wakeup *t; (t = earliest()) != NULL && t->due_ms <= turn_ms && t->number <= last;) {
        wakeup_cancel(t);
        t->fire(t->context);
    }
}

void loop_iterate(int64_t wait_ms)
{
    struct epoll_event events[EVENTS_MAX];
    if (earliest() != NULL)
        wait_ms = ms_min(wait_ms, earliest()->due_ms - loop_now_ms());
    int count = epoll_wait(epoll_fd, events, EVENTS_MAX, (int)ms_max(0, wait_ms));
    for (int i = 0; i < count; i++)
        if (events[i].data.ptr != NULL)
            wakeup_set(events[i].data.ptr, 0);
    fire_due();
}
