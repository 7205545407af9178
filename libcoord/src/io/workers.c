/* workers.c - the threads that poll and run the application's callbacks.
 *
 * Waking a thread costs more than most callbacks, so the polling thread runs the callbacks of each
 * message itself. A standby thread checks on it while callbacks run. If it finds the poller in the
 * same callbacks after CALLBACK_QUICK_MS, or in some at every check, it takes over the polling.
 * For a while, callbacks then run in other threads: many clients may be as slow.
 *
 * So there are two threads, and one more for each client whose callbacks are slow. A spare thread
 * ends after SPARE_MS without work. */
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/io.h"
#include "libcoord/src/io/thread.h"

enum {
    CALLBACK_QUICK_MS = 5, /* the poller is in the same callbacks for at most twice as long */
    BUSY_CHECKS_MAX = 8,   /* and in any at so many checks in a row */
    APART_TURNS = 100,     /* after a take-over, callbacks run so often in other threads */
    SPARE_MS = 500,
};

struct worker {
    struct list link; /* in workers.all */
    struct workers *all;
    pthread_t thread;
};

static _Thread_local struct worker *self; /* NULL in threads of the application */

static struct dispatch *take_first(struct list *of)
{
    struct list *first = list_first(of);
    if (first != NULL)
        list_remove(first);
    return container_of_or_null(first, struct dispatch, link);
}

/* ---- the standby; the mutex is held ---- */

static void schedule_check(struct workers *ws)
{
    ws->checked_turn = ws->turns_count;
    ws->check_ns = monotonic_ns() + ms_to_ns(CALLBACK_QUICK_MS);
}

static void take_over(struct workers *ws)
{
    ws->polling = NULL;
    ws->running->apart_turns = APART_TURNS;
    ws->running = NULL;
    ws->apart_turns = APART_TURNS;
    ws->busy_checks = 0;
    ws->taken_over_count++;
    for (struct dispatch *d; (d = take_first(&ws->own)) != NULL;)
        list_append(&ws->ready, &d->link);
}

static void check_poller(struct workers *ws)
{
    bool same = ws->checked_turn == ws->turns_count, busy = ws->running != NULL;
    ws->busy_checks = busy ? ws->busy_checks + 1 : 0;
    if (busy && (same || ws->busy_checks == BUSY_CHECKS_MAX))
        take_over(ws);
    else if (same && !busy)
        ws->checks = false; /* until there are callbacks again */
    schedule_check(ws);
}

/* One waiting thread checks, and the others sleep. */
static void wait_for_work(struct workers *ws, int64_t spare_ns)
{
    if (ws->checks && !ws->somebody_checks) {
        ws->somebody_checks = true;
        (void)cond_wait_until(&ws->work, &ws->mutex, ws->check_ns);
        ws->somebody_checks = false;
        if (monotonic_ns() >= ws->check_ns)
            check_poller(ws);
    } else if (ws->waiting_count > 1) {
        (void)cond_wait_until(&ws->work, &ws->mutex, spare_ns);
    } else {
        pthread_cond_wait(&ws->work, &ws->mutex);
    }
}

/* ---- the polling thread; the mutex is held before and after ---- */

static void run_turn(struct workers *ws, struct dispatch *d)
{
    bool wakes = !ws->checks;
    ws->running = d;
    ws->turns_count++;
    if (wakes) {
        ws->checks = true;
        schedule_check(ws);
    }
    pthread_mutex_unlock(&ws->mutex);
    if (wakes)
        pthread_cond_signal(&ws->work);
    dispatch_run(d);
    pthread_mutex_lock(&ws->mutex);
    if (ws->polling == self)
        ws->running = NULL;
    dispatch_over(d);
}

/* Until another thread takes over, or the engine ends. */
static void poll_and_call_back(struct workers *ws)
{
    ws->polling = self;
    (void)poller_set_current(ws->poller);
    while (ws->polling == self && !ws->over) {
        struct dispatch *d = take_first(&ws->own);
        if (d != NULL)
            run_turn(ws, d);
        if (ws->polling != self || ws->over)
            break;
        bool idle = list_empty(&ws->own);
        pthread_mutex_unlock(&ws->mutex);
        if (!poller_step(ws->poller))
            poller_poll(ws->poller, idle);
        pthread_mutex_lock(&ws->mutex);
    }
    (void)poller_set_current(NULL);
}

/* ---- all ---- */

static void *work(void *argument);

/* Returns 0 or an errno value. */
static int add(struct workers *ws)
{
    struct worker *w = check_calloc(1, sizeof *w);
    w->all = ws;
    int error = thread_spawn(&w->thread, work, w);
    if (error != 0) {
        free(w);
        return error;
    }
    list_append(&ws->all, &w->link);
    ws->waiting_count++;
    return 0;
}

/* A thread stops waiting only if another one stays. But if no thread can be started, polling
 * matters more than a standby. */
static bool stop_waiting(struct workers *ws)
{
    if (ws->waiting_count == 1 && add(ws) != 0 && ws->polling != NULL) {
        ws->checks = true; /* so that it is tried again */
        return false;
    }
    ws->waiting_count--;
    if ((ws->checks && !ws->somebody_checks) || !list_empty(&ws->ready))
        pthread_cond_signal(&ws->work);
    return true;
}

static void join(struct worker *w)
{
    if (w != NULL)
        pthread_join(w->thread, NULL);
    free(w);
}

static void do_work(struct workers *ws)
{
    if (ws->polling == NULL) {
        poll_and_call_back(ws);
        return;
    }
    struct dispatch *d = take_first(&ws->ready);
    pthread_mutex_unlock(&ws->mutex);
    dispatch_run(d);
    dispatch_over(d);
    pthread_mutex_lock(&ws->mutex);
}

static void *work(void *argument)
{
    self = argument;
    struct workers *ws = self->all;
    struct worker *retired = NULL;
    int64_t spare_ns = monotonic_ns() + ms_to_ns(SPARE_MS);
    pthread_mutex_lock(&ws->mutex);
    while (!ws->over) {
        bool wanted = ws->polling == NULL || !list_empty(&ws->ready);
        if (wanted && stop_waiting(ws)) {
            do_work(ws);
            ws->waiting_count++;
            spare_ns = monotonic_ns() + ms_to_ns(SPARE_MS);
        } else if (ws->waiting_count > 1 && spare_ns <= monotonic_ns() && stop_waiting(ws)) {
            list_remove(&self->link);
            retired = ws->retired;
            ws->retired = self;
            break;
        } else {
            wait_for_work(ws, spare_ns);
        }
    }
    pthread_mutex_unlock(&ws->mutex);
    join(retired);
    return NULL;
}

void workers_tell(struct workers *ws, struct dispatch *d)
{
    pthread_mutex_lock(&ws->mutex);
    bool apart = d->apart_turns > 0 || ws->apart_turns > 0;
    if (d->apart_turns > 0)
        d->apart_turns--;
    if (ws->apart_turns > 0)
        ws->apart_turns--;
    bool polls = self != NULL && ws->polling == self;
    list_append(apart ? &ws->ready : &ws->own, &d->link);
    pthread_mutex_unlock(&ws->mutex);
    if (apart)
        pthread_cond_signal(&ws->work);
    else if (!polls)
        poller_wake(ws->poller);
}

int workers_start(struct workers *ws, struct poller *poller)
{
    *ws = (struct workers){.poller = poller};
    list_init(&ws->all);
    list_init(&ws->own);
    list_init(&ws->ready);
    CHECK(pthread_mutex_init(&ws->mutex, NULL) == 0);
    cond_init(&ws->work);
    pthread_mutex_lock(&ws->mutex);
    int error = add(ws);
    if (error == 0)
        error = add(ws);
    pthread_mutex_unlock(&ws->mutex);
    return error;
}

void workers_stop(struct workers *ws)
{
    pthread_mutex_lock(&ws->mutex);
    ws->over = true; /* from now on no thread starts or retires */
    pthread_mutex_unlock(&ws->mutex);
    pthread_cond_broadcast(&ws->work);
    poller_wake(ws->poller);
    for (struct list *at; (at = list_first(&ws->all)) != NULL;) {
        list_remove(at);
        join(container_of(at, struct worker, link));
    }
    join(ws->retired);
    pthread_cond_destroy(&ws->work);
    pthread_mutex_destroy(&ws->mutex);
}
