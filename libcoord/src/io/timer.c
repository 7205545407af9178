/* timer.c - see timer.h. */
#define _GNU_SOURCE
#include "libcoord/src/io/timer.h"

#include <sys/timerfd.h>
#include <time.h>

#include "libcoord/base/check.h"
#include "libcoord/clock/lease_clock.h"

enum {
    FIRED_MAX = 256,   /* then the sockets have their turn */
    DRIFT_PART = 8192, /* more than a time daemon corrects for a usual quartz */
};

int64_t now_ns(void)
{
    return lease_clock_ns();
}

int64_t monotonic_ns(void)
{
    return kernel_clock_ns(CLOCK_MONOTONIC);
}

static int by_time(const void *key, const struct avl_node *node)
{
    const struct timer *a = key, *b = container_of(node, struct timer, by_time);
    int64_t a_ns = atomic_load(&a->at_ns), b_ns = atomic_load(&b->at_ns);
    if (a_ns != b_ns)
        return a_ns < b_ns ? -1 : 1;
    return (uintptr_t)a < (uintptr_t)b ? -1 : (uintptr_t)a > (uintptr_t)b;
}

static struct avl *tree_of(const struct timer *t)
{
    return t->urgent ? &t->all->urgent : &t->all->by_time;
}

static struct timer *first_until(const struct avl *tree, int64_t until_ns)
{
    struct timer *t = container_of_or_null(avl_first(tree), struct timer, by_time);
    return t != NULL && atomic_load(&t->at_ns) <= until_ns ? t : NULL;
}

static struct timer *first_of(const struct timers *all)
{
    struct timer *t = first_until(&all->by_time, NEVER_NS);
    struct timer *urgent = first_until(&all->urgent, t != NULL ? atomic_load(&t->at_ns) : NEVER_NS);
    return urgent != NULL ? urgent : t;
}

/* Setting a timerfd also clears its expirations, so it is never read. 0 disarms it.
 * The wait is a little longer, or a slightly fast timerfd would wake the process twice. */
static void arm(struct timers *all)
{
    const struct timer *first = first_of(all);
    int64_t wait_ns = first != NULL ? ns_max(atomic_load(&first->at_ns) - now_ns(), 1) : 0;
    wait_ns += ns_min(wait_ns / DRIFT_PART, NEVER_NS - wait_ns);
    struct itimerspec when = {
        .it_value = {.tv_sec = wait_ns / NS_PER_S, .tv_nsec = wait_ns % NS_PER_S},
    };
    CHECK(timerfd_settime(all->fd, 0, &when, NULL) == 0);
}

static void take_out(struct timer *t)
{
    if (atomic_load(&t->at_ns) == NEVER_NS)
        return;
    avl_remove(tree_of(t), &t->by_time);
    atomic_store(&t->at_ns, NEVER_NS);
}

void timer_init(struct timer *t, struct timers *all, void (*fire)(struct timer *t),
                atomic_uint *references)
{
    t->all = all;
    t->fire = fire;
    t->urgent = false;
    t->references = references;
    atomic_init(&t->at_ns, NEVER_NS);
}

/* If the timer is being taken out right now, `fire` runs after the caller's change. */
void timer_set(struct timer *t, int64_t at_ns)
{
    struct timers *all = t->all;
    if (at_ns >= atomic_load(&t->at_ns))
        return;
    pthread_mutex_lock(&all->mutex);
    if (at_ns < atomic_load(&t->at_ns)) {
        take_out(t);
        atomic_store(&t->at_ns, at_ns);
        t->set_ns = now_ns();
        avl_insert(tree_of(t), &t->by_time, t, by_time);
        if (!all->firing && first_of(all) == t)
            arm(all);
    }
    pthread_mutex_unlock(&all->mutex);
}

void timer_cancel(struct timer *t)
{
    pthread_mutex_lock(&t->all->mutex);
    bool was_first = first_of(t->all) == t;
    take_out(t);
    if (was_first && !t->all->firing)
        arm(t->all);
    pthread_mutex_unlock(&t->all->mutex);
}

void timers_postpone(struct timers *all)
{
    all->postponed = true;
}

void timers_fire(struct timers *all)
{
    pthread_mutex_lock(&all->mutex);
    all->firing = true;
    all->postponed = false;
    for (int i = 0; i < FIRED_MAX; i++) {
        int64_t now = now_ns();
        struct timer *t = first_until(&all->urgent, now);
        if (t == NULL && !all->postponed)
            t = first_until(&all->by_time, now);
        if (t == NULL)
            break;
        t->late_ns = now - ns_max(atomic_load(&t->at_ns), t->set_ns);
        all->late_ns = ns_max(all->late_ns, t->late_ns);
        take_out(t);
        if (t->references != NULL)
            atomic_fetch_add(t->references, 1);
        pthread_mutex_unlock(&all->mutex);
        t->fire(t);
        pthread_mutex_lock(&all->mutex);
    }
    all->firing = false;
    arm(all);
    pthread_mutex_unlock(&all->mutex);
}
