/* workers.c - the threads that take in what arrives and run the application's callbacks.
 *
 * Waking a thread costs more than most callbacks. So whoever takes in what arrives, the
 * puller, runs the callbacks of each message itself. It may be held up there, since nobody
 * can promise that an application's code is quick: therefore another thread always stays
 * behind and looks at the puller while it is in callbacks. If it finds it in the same ones
 * after CALLBACK_QUICK_MS, or in some at every look, it takes the role over. Then the next
 * callbacks, of whatever client, are run beside the puller, and those of that client for
 * longer: many may be as slow.
 *
 * As soon as a stream waits for its next message, gRPC announces to the server that there is
 * room: a system call here, and a wake-up there. So a stream that has got one rests until
 * nothing else is to be taken in.
 *
 * There are as many threads as were ever needed at once: the puller, the one that stays
 * behind, and one for each client whose callbacks take long. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <time.h>

#include "libcoord/base/check.h"
#include "libcoord/src/inner.h"

enum {
    CALLBACK_QUICK_MS = 5, /* a puller is in the same callbacks for at most twice as long */
    BUSY_LOOKS_MAX = 8,    /* and in any at so many looks in a row */
    REST_EVENTS_MAX = 256, /* a stream rests while so many arrive, for whomever, at most */
    APART_TURNS = 100,     /* so often callbacks are run beside the puller, once it was slow */
};

struct worker {
    struct list link; /* in workers.all */
    struct workers *all;
    pthread_t thread;
    bool gathers;            /* workers.mutex: what its callbacks send is held back */
    struct stream *gathered; /* workers.mutex; counted: where something is */
};

static _Thread_local struct worker *self; /* NULL in threads of the application */

#if defined(__SANITIZE_THREAD__)
void __tsan_acquire(void *address);
#define TAG_COMES(tag) __tsan_acquire(tag)
#else
#define TAG_COMES(tag) ((void)0)
#endif

static struct dispatch *take_first(struct list *of)
{
    struct list *first = list_first(of);
    if (first != NULL)
        list_remove(first);
    return container_of_or_null(first, struct dispatch, link);
}

/* ---- what callbacks send ---- */

/* The answers of one message often make for as many new calls: they leave together. */
bool workers_gather(struct stream *stream)
{
    struct worker *w = self;
    if (w == NULL)
        return false;
    pthread_mutex_lock(&w->all->mutex);
    bool gathers = w->gathers && (w->gathered == NULL || w->gathered == stream);
    if (gathers && w->gathered == NULL)
        w->gathered = stream_ref(stream);
    pthread_mutex_unlock(&w->all->mutex);
    return gathers;
}

/* The caller holds the mutex, and gives what it gets to stream_flush without it. */
static struct stream *gather_no_more(struct worker *w)
{
    struct stream *stream = w->gathered;
    w->gathers = false;
    w->gathered = NULL;
    return stream;
}

/* ---- streams that rest ---- */

void workers_rest(struct workers *ws, struct list *stream)
{
    list_append(&ws->resting, stream);
}

static void go_on(struct list *streams)
{
    for (struct list *at; (at = list_first(streams)) != NULL;) {
        list_remove(at);
        stream_go_on(at);
    }
}

/* ---- the one that stays behind ---- */

static void look_after(struct workers *ws)
{
    ws->looked_at = ws->turns_count;
    ws->look_ns = monotonic_ns() + ms_to_ns(CALLBACK_QUICK_MS);
}

/* The puller is in callbacks for too long. */
static void take_over(struct workers *ws)
{
    struct worker *slow = ws->puller;
    struct stream *held_back = gather_no_more(slow);
    ws->puller = NULL;
    struct list resting;
    list_init(&resting);
    list_move_all(&resting, &ws->resting);
    ws->running->apart_turns = APART_TURNS;
    ws->running = NULL;
    ws->apart_turns = APART_TURNS;
    ws->busy_looks = 0;
    ws->taken_over_count++;
    for (struct dispatch *d; (d = take_first(&ws->own)) != NULL;)
        list_append(&ws->ready, &d->link);
    pthread_mutex_unlock(&ws->mutex);
    go_on(&resting);
    stream_flush(held_back);
    pthread_mutex_lock(&ws->mutex);
}

static void look(struct workers *ws)
{
    bool same = ws->looked_at == ws->turns_count, busy = ws->running != NULL;
    ws->busy_looks = busy ? ws->busy_looks + 1 : 0;
    if (busy && (same || ws->busy_looks == BUSY_LOOKS_MAX))
        take_over(ws);
    else if (same && !busy)
        ws->looks = false; /* until there are callbacks again */
    look_after(ws);
}

/* One of those that wait looks, all others sleep. */
static void wait_for_work(struct workers *ws)
{
    if (!ws->looks || ws->somebody_looks) {
        pthread_cond_wait(&ws->work, &ws->mutex);
        return;
    }
    struct timespec until = {.tv_sec = ws->look_ns / NS_PER_S, .tv_nsec = ws->look_ns % NS_PER_S};
    ws->somebody_looks = true;
    (void)pthread_cond_timedwait(&ws->work, &ws->mutex, &until);
    ws->somebody_looks = false;
    if (monotonic_ns() >= ws->look_ns)
        look(ws);
}

/* ---- the puller ---- */

/* The next client that it has something to tell of. */
static struct dispatch *begin_turn(struct worker *w)
{
    struct workers *ws = w->all;
    pthread_mutex_lock(&ws->mutex);
    struct dispatch *d = take_first(&ws->own);
    bool wakes = !ws->looks;
    w->gathers = true;
    ws->running = d;
    ws->turns_count++;
    if (wakes) {
        ws->looks = true;
        look_after(ws);
    }
    pthread_mutex_unlock(&ws->mutex);
    if (wakes)
        pthread_cond_signal(&ws->work);
    return d;
}

/* True: it still is the puller. */
static bool end_turn(struct worker *w, struct dispatch *d)
{
    struct workers *ws = w->all;
    pthread_mutex_lock(&ws->mutex);
    bool pulls = ws->puller == w;
    if (pulls)
        ws->running = NULL;
    struct stream *held_back = gather_no_more(w);
    pthread_mutex_unlock(&ws->mutex);
    stream_flush(held_back);
    dispatch_over(d);
    return pulls;
}

/* NULL: the queue is shut down. */
static struct tag *next_tag(struct workers *ws, bool *ret_ok)
{
    while (true) {
        if (ws->rest_events == REST_EVENTS_MAX) {
            go_on(&ws->resting);
            ws->rest_events = 0;
        }
        bool some_rest = !list_empty(&ws->resting);
        gpr_timespec until =
            some_rest ? gpr_inf_past(GPR_CLOCK_REALTIME) : gpr_inf_future(GPR_CLOCK_REALTIME);
        grpc_event e = grpc_completion_queue_next(ws->queue, until, NULL);
        if (e.type == GRPC_QUEUE_SHUTDOWN)
            return NULL;
        ws->rest_events = some_rest ? ws->rest_events + 1 : 0;
        *ret_ok = e.success != 0;
        if (e.type == GRPC_OP_COMPLETE)
            return e.tag;
        go_on(&ws->resting); /* nothing else was there */
    }
}

/* Until another has taken it over, or the queue is shut down. Nobody else touches `own` and
 * `resting` but while we are in callbacks. */
static void pull(struct worker *w)
{
    struct workers *ws = w->all;
    bool pulls = true, ok;
    while (pulls) {
        struct tag *tag = next_tag(ws, &ok);
        if (tag == NULL) {
            pthread_mutex_lock(&ws->mutex);
            ws->over = true;
            pthread_mutex_unlock(&ws->mutex);
            pthread_cond_broadcast(&ws->work);
            return;
        }
        TAG_COMES(tag);
        tag->done(tag, ok);
        while (pulls && !list_empty(&ws->own)) {
            struct dispatch *d = begin_turn(w);
            dispatch_run(d);
            pulls = end_turn(w, d);
        }
    }
}

/* ---- all ---- */

static void *work(void *argument);

/* False: there is no thread to be had now. */
static bool add(struct workers *ws)
{
    struct worker *w = check_calloc(1, sizeof *w);
    w->all = ws;
    if (pthread_create(&w->thread, NULL, work, w) != 0) {
        free(w);
        return false;
    }
    list_append(&ws->all, &w->link);
    ws->waiting_count++;
    return true;
}

/* Who waits may leave only if another one stays. But where no thread is to be had, it is
 * better that nobody looks than that nobody takes in what arrives. */
static bool leave(struct workers *ws)
{
    if (ws->waiting_count == 1 && !add(ws) && ws->puller != NULL) {
        ws->looks = true; /* so that it is tried again */
        return false;
    }
    ws->waiting_count--;
    if (ws->looks && !ws->somebody_looks)
        pthread_cond_signal(&ws->work);
    return true;
}

static void *work(void *argument)
{
    struct worker *w = argument;
    struct workers *ws = w->all;
    self = w;
    pthread_mutex_lock(&ws->mutex);
    while (!ws->over) {
        bool wanted = ws->puller == NULL || !list_empty(&ws->ready);
        if (!wanted || !leave(ws)) {
            wait_for_work(ws);
            continue;
        }
        struct dispatch *d = NULL;
        if (ws->puller == NULL)
            ws->puller = w;
        else
            d = take_first(&ws->ready);
        pthread_mutex_unlock(&ws->mutex);
        if (d == NULL) {
            pull(w);
        } else {
            dispatch_run(d);
            dispatch_over(d);
        }
        pthread_mutex_lock(&ws->mutex);
        ws->waiting_count++;
    }
    pthread_mutex_unlock(&ws->mutex);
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
    bool here = !apart && self != NULL && ws->puller == self;
    list_append(here ? &ws->own : &ws->ready, &d->link);
    pthread_mutex_unlock(&ws->mutex);
    if (!here)
        pthread_cond_signal(&ws->work);
}

void workers_start(struct workers *ws, grpc_completion_queue *queue)
{
    pthread_condattr_t monotonic;
    *ws = (struct workers){.queue = queue};
    list_init(&ws->all);
    list_init(&ws->own);
    list_init(&ws->resting);
    list_init(&ws->ready);
    CHECK(pthread_mutex_init(&ws->mutex, NULL) == 0);
    CHECK(pthread_condattr_init(&monotonic) == 0);
    CHECK(pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC) == 0);
    CHECK(pthread_cond_init(&ws->work, &monotonic) == 0);
    pthread_condattr_destroy(&monotonic);
    pthread_mutex_lock(&ws->mutex);
    CHECK(add(ws) && add(ws)); /* the puller, and one that stays behind */
    pthread_mutex_unlock(&ws->mutex);
}

void workers_join(struct workers *ws)
{
    pthread_mutex_lock(&ws->mutex);
    for (struct list *at; (at = list_first(&ws->all)) != NULL;) {
        struct worker *w = container_of(at, struct worker, link);
        list_remove(at);
        pthread_mutex_unlock(&ws->mutex);
        pthread_join(w->thread, NULL); /* until then it may add another */
        free(w);
        pthread_mutex_lock(&ws->mutex);
    }
    pthread_mutex_unlock(&ws->mutex);
    pthread_cond_destroy(&ws->work);
    pthread_mutex_destroy(&ws->mutex);
}
