/* poller.c - see poller.h. */
#define _GNU_SOURCE
#include "libcoord/src/io/poller.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/eventfd.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/descriptor.h"
#include "libcoord/src/io/uncancellable.h"

static _Thread_local struct poller *current;

static void run_signalled(struct poller *p)
{
    for (struct list *at = atomic_exchange(&p->signalled, NULL); at != NULL;) {
        struct task *task = container_of(at, struct task, link);
        at = at->next;
        task->run(task);
    }
}

static void on_wake(struct source *source, uint32_t events)
{
    eventfd_t count;
    (void)events;
    (void)eventfd_read(source->fd, &count);
    run_signalled(container_of(source, struct poller, wake));
}

/* Timers fire only after the sockets of the same poll were read, so that their answers are seen
 * before any timeout. This matters after a pause of the process. */
static void on_clock(struct source *source, uint32_t events)
{
    (void)events;
    container_of(source, struct poller, clock)->timers_due = true;
}

static int add_new(struct poller *p, struct source *source, int fd)
{
    source->fd = fd;
    return fd < 0 ? errno : poller_add(p, source, EPOLLIN);
}

int poller_init(struct poller *p)
{
    *p = (struct poller){.wake = {-1, on_wake}, .clock = {-1, on_clock}, .resting = true};
    CHECK(pthread_mutex_init(&p->mutex, NULL) == 0);
    CHECK(pthread_mutex_init(&p->guest_mutex, NULL) == 0);
    CHECK(pthread_mutex_init(&p->timers.mutex, NULL) == 0);
    list_init(&p->posted);
    list_init(&p->paced);
    list_init(&p->running);
    p->scratch = check_malloc(POLLER_READ_BYTES);
    p->fd = descriptor_epoll();
    int error = p->fd < 0 ? errno : add_new(p, &p->wake, descriptor_event());
    if (error == 0)
        error = add_new(p, &p->clock, descriptor_timer());
    p->timers.fd = p->clock.fd;
    return error;
}

void poller_release(struct poller *p)
{
    run_signalled(p);
    descriptor_close(p->clock.fd);
    descriptor_close(p->wake.fd);
    descriptor_close(p->fd);
    free(p->scratch);
    pthread_mutex_destroy(&p->guest_mutex);
    pthread_mutex_destroy(&p->timers.mutex);
    pthread_mutex_destroy(&p->mutex);
}

struct poller *poller_set_current(struct poller *p)
{
    struct poller *before = current;
    current = p;
    return before;
}

bool poller_is_current(const struct poller *p)
{
    return current == p;
}

/* ---- sources ---- */

static int control(struct poller *p, int operation, struct source *source, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.ptr = source};
    return epoll_ctl(p->fd, operation, source->fd, &event) == 0 ? 0 : errno;
}

int poller_add(struct poller *p, struct source *source, uint32_t events)
{
    return control(p, EPOLL_CTL_ADD, source, events);
}

void poller_modify(struct poller *p, struct source *source, uint32_t events)
{
    CHECK(control(p, EPOLL_CTL_MOD, source, events) == 0);
}

void poller_remove(struct poller *p, struct source *source)
{
    (void)control(p, EPOLL_CTL_DEL, source, 0); /* fails if poller_add failed */
    for (int i = p->events_done; i < p->events_count; i++)
        if (p->events[i].data.ptr == source)
            p->events[i].data.ptr = NULL;
}

/* ---- tasks ---- */

void poller_wake(struct poller *p)
{
    UNCANCELLABLE;
    atomic_store(&p->asleep, false);
    CHECK(eventfd_write(p->wake.fd, 1) == 0);
}

static void post(struct poller *p, struct list *queue, struct task *task)
{
    pthread_mutex_lock(&p->mutex);
    list_append(queue, &task->link);
    bool wakes = p->resting;
    p->resting = false;
    pthread_mutex_unlock(&p->mutex);
    if (wakes)
        poller_wake(p);
}

void poller_post(struct poller *p, struct task *task)
{
    post(p, &p->posted, task);
}

void poller_post_paced(struct poller *p, struct task *task)
{
    post(p, &p->paced, task);
}

void poller_post_from_signal(struct poller *p, struct task *task)
{
    struct list *top = atomic_load(&p->signalled);
    do
        task->link.next = top;
    while (!atomic_compare_exchange_weak(&p->signalled, &top, &task->link));
    poller_wake(p);
}

void poller_defer(struct poller *p, struct task *task)
{
    list_append(&p->running, &task->link);
}

/* Runs the first task of p->running. Returns false if there is none. */
static bool run_task(struct poller *p)
{
    struct task *task = container_of_or_null(list_first(&p->running), struct task, link);
    if (task == NULL)
        return false;
    list_remove(&task->link);
    task->run(task);
    return true;
}

/* ---- guests ---- */

bool poller_enter(struct poller *p)
{
    pthread_mutex_lock(&p->guest_mutex);
    bool asleep = atomic_load(&p->asleep);
    if (!asleep)
        pthread_mutex_unlock(&p->guest_mutex);
    return asleep;
}

bool poller_leave(struct poller *p)
{
    bool asleep;
    do
        asleep = atomic_load(&p->asleep);
    while (asleep && run_task(p));
    pthread_mutex_unlock(&p->guest_mutex);
    return asleep;
}

/* Waits until the current guest has left. No guest enters once `asleep` is false, so guests cannot
 * starve the polling thread. */
static void await_guest(struct poller *p)
{
    atomic_store(&p->asleep, false);
    pthread_mutex_lock(&p->guest_mutex);
    pthread_mutex_unlock(&p->guest_mutex);
}

/* ---- polling ---- */

/* Marks the poller as resting and returns true, unless tasks are posted. */
static bool try_to_rest(struct poller *p)
{
    pthread_mutex_lock(&p->mutex);
    bool resting = list_empty(&p->posted) && list_empty(&p->paced);
    p->resting = resting;
    pthread_mutex_unlock(&p->mutex);
    return resting;
}

void poller_rest(struct poller *p)
{
    if (!try_to_rest(p))
        poller_wake(p);
}

static void begin_round(struct poller *p)
{
    pthread_mutex_lock(&p->mutex);
    struct list *first = list_first(&p->paced);
    if (first != NULL) {
        list_remove(first);
        list_append(&p->posted, first);
    }
    p->resting = false;
    pthread_mutex_unlock(&p->mutex);
}

void poller_poll(struct poller *p, bool wait)
{
    int timeout_ms = wait && try_to_rest(p) ? -1 : 0;
    if (timeout_ms != 0)
        atomic_store(&p->asleep, true);
    int count = epoll_wait(p->fd, p->events, POLLER_EVENTS_MAX, timeout_ms);
    CHECK(count >= 0 || errno == EINTR);
    if (timeout_ms != 0)
        await_guest(p);
    begin_round(p);
    p->events_count = count > 0 ? count : 0;
    p->events_done = 0;
    p->posted_due = count <= 0;
}

bool poller_step(struct poller *p)
{
    if (p->posted_due && list_empty(&p->running)) {
        p->posted_due = false;
        pthread_mutex_lock(&p->mutex);
        list_move_all(&p->running, &p->posted);
        pthread_mutex_unlock(&p->mutex);
    }
    if (run_task(p))
        return true;
    if (p->events_done < p->events_count) {
        struct epoll_event event = p->events[p->events_done++];
        struct source *source = event.data.ptr;
        if (source != NULL)
            source->ready(source, event.events);
    } else if (p->timers_due) {
        p->timers_due = false;
        timers_fire(&p->timers);
    } else {
        return false;
    }
    p->posted_due = true;
    return true;
}
