/* dispatch.c - what the application's callbacks are to be told, one after the other.
 *
 * Which thread runs them is for workers.c to say. A callback that takes long holds back the
 * others of its client, and nothing else for more than a moment. What piles up is bounded:
 * events of watches in dispatch_event.c; session states and lost locks are few.
 *
 * An event is told before any answer that shows it. So who has an answer waits until the
 * callbacks for what came before it are over; but not for ever. */
#define _GNU_SOURCE
#include <errno.h>
#include <stdlib.h>
#include <time.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/dispatch.h"
#include "libcoord/src/io/thread.h"
#include "libcoord/src/io/uncancellable.h"

static void item_free(struct dispatch_item *i)
{
    if (i->watch != NULL && i->spare_bytes > 0)
        atomic_fetch_sub(&i->watch->session->client->dispatch.spare_bytes, i->spare_bytes);
    session_unref(i->session);
    watch_unref(i->watch);
    free(i->path);
    free(i->value);
    free(i);
}

void dispatch_items_free(struct list *items)
{
    for (struct list *at; (at = list_first(items)) != NULL;) {
        list_remove(at);
        item_free(dispatch_item_of(at));
    }
}

struct dispatch_item *dispatch_item_new(void)
{
    struct dispatch_item *i = check_calloc(1, sizeof *i);
    list_init(&i->link);
    list_init(&i->results);
    return i;
}

void dispatch_append(struct dispatch *d, struct dispatch_item *i)
{
    i->number = ++d->queued_number;
    list_append(&d->queue, &i->link);
}

static void push(struct dispatch *d, struct dispatch_item *i)
{
    pthread_mutex_lock(&d->mutex);
    dispatch_append(d, i);
    pthread_mutex_unlock(&d->mutex);
}

static struct coord_client *client_of(struct dispatch *d)
{
    return container_of(d, struct coord_client, dispatch);
}

/* In the end only results are told. */
static struct dispatch_item *next_of(const struct dispatch *d)
{
    for (struct list *at = d->queue.next; at != &d->queue; at = at->next)
        if (!d->stop || !list_empty(&dispatch_item_of(at)->results))
            return dispatch_item_of(at);
    return NULL;
}

void dispatch_wake(struct dispatch *d)
{
    if (atomic_load(&d->due))
        return; /* it is cleared only with an empty queue */
    pthread_mutex_lock(&d->mutex);
    bool due = !d->due && next_of(d) != NULL;
    if (due)
        d->due = true;
    pthread_mutex_unlock(&d->mutex);
    if (!due)
        return;
    atomic_fetch_add(&client_of(d)->references, 1);
    if (client_of(d)->loop)
        loop_tell(client_of(d));
    else
        workers_tell(&client_of(d)->engine->workers, d);
}

void dispatch_over(struct dispatch *d)
{
    client_unref(client_of(d));
}

void dispatch_state(struct dispatch *d, struct coord_session *s, coord_session_state state)
{
    struct dispatch_item *i = dispatch_item_new();
    i->session = session_ref(s);
    i->state = state;
    push(d, i);
}

void dispatch_loss(struct dispatch *d, struct coord_session *s, const struct coord_lock *lock)
{
    struct dispatch_item *i = dispatch_item_new();
    i->session = session_ref(s);
    i->path = check_strdup(lock->node->path);
    i->value = check_strdup(lock->sequencer);
    i->loss = (coord_loss){.size = sizeof i->loss,
                           .path = i->path,
                           .sequencer = i->value,
                           .generation = lock->generation};
    push(d, i);
}

void dispatch_results(struct dispatch *d, struct coord_session *s, struct list *results)
{
    struct dispatch_item *i = dispatch_item_new();
    i->session = session_ref(s);
    list_move_all(&i->results, results);
    pthread_mutex_lock(&d->mutex);
    if (s != NULL)
        s->results_queued_count++;
    dispatch_append(d, i);
    pthread_mutex_unlock(&d->mutex);
}

/* d->mutex is held. */
static bool runs_here(const struct dispatch *d)
{
    return d->runs && pthread_equal(pthread_self(), d->thread);
}

bool dispatch_is_current(struct dispatch *d)
{
    pthread_mutex_lock(&d->mutex);
    bool here = runs_here(d);
    pthread_mutex_unlock(&d->mutex);
    return here;
}

/* Until a callback is over, unless we are in one. */
static bool await_callback(struct dispatch *d)
{
    UNCANCELLABLE;
    if (runs_here(d))
        return false;
    d->listeners_count++;
    pthread_cond_wait(&d->told, &d->mutex);
    d->listeners_count--;
    return true;
}

void dispatch_settle(struct dispatch *d, struct coord_session *s)
{
    if (client_of(d)->loop)
        return; /* the caller may be the thread that dispatches */
    pthread_mutex_lock(&d->mutex);
    while (s->results_queued_count > 0 && await_callback(d)) {
    }
    pthread_mutex_unlock(&d->mutex);
}

/* ---- events before answers ---- */

static bool is_over(const struct dispatch *d, uint64_t number)
{
    const struct dispatch_item *first = dispatch_item_of(list_first(&d->queue));
    return (d->running_number == 0 || d->running_number > number) &&
           (first == NULL || first->number > number);
}

/* The caller has an answer, and events that came before it may not be told yet. A callback
 * may well wait for a mutex that the caller holds: so patience has its end, and is not
 * tried again for a while. */
static void await(struct dispatch *d, uint64_t number, int64_t patience_ns)
{
    UNCANCELLABLE;
    int64_t start_ns = monotonic_ns(), until_ns = start_ns + patience_ns;
    struct timespec until = {.tv_sec = until_ns / NS_PER_S, .tv_nsec = until_ns % NS_PER_S};
    int timeout = start_ns < d->unawaited_until_ns ? ETIMEDOUT : 0;
    while (timeout == 0 && !is_over(d, number)) {
        if (number < d->awaited_number)
            d->awaited_number = number;
        timeout = pthread_cond_timedwait(&d->in_order, &d->mutex, &until);
        /* That a deadline was near says nothing of the callbacks. */
        if (timeout != 0 && !is_over(d, number) && patience_ns == ms_to_ns(CALLBACKS_AWAITED_MS))
            d->unawaited_until_ns = monotonic_ns() + ms_to_ns(CALLBACKS_UNAWAITED_MS);
    }
}

void dispatch_await(struct dispatch *d, uint64_t number, int64_t deadline_ns)
{
    if (number <= atomic_load_explicit(&d->over_number, memory_order_acquire) || client_of(d)->loop)
        return;
    int64_t patience_ns = ms_to_ns(CALLBACKS_AWAITED_MS);
    if (deadline_ns != NEVER_NS)
        patience_ns = ns_min(patience_ns, ns_max(deadline_ns - now_ns(), 0));
    pthread_mutex_lock(&d->mutex);
    if (!runs_here(d))
        await(d, number, patience_ns);
    pthread_mutex_unlock(&d->mutex);
}

/* d->mutex is held. */
static void is_told(struct dispatch *d)
{
    /* Dropped items leave gaps in the numbers, and count as over. */
    const struct dispatch_item *next = dispatch_item_of(list_first(&d->queue));
    uint64_t number = next != NULL ? next->number - 1 : d->queued_number;
    d->running_number = 0;
    atomic_store_explicit(&d->over_number, number, memory_order_release);
    if (number < d->awaited_number)
        return;
    d->awaited_number = UINT64_MAX;
    pthread_cond_broadcast(&d->in_order);
}

/* ---- telling ---- */

/* Results are never dropped: each call is answered once. */
static bool concerns(const struct dispatch_item *i, const void *who)
{
    if (!list_empty(&i->results))
        return false;
    return i->session == who || i->watch == who || (i->watch != NULL && i->watch->session == who);
}

void dispatch_forget(struct dispatch *d, const void *who)
{
    struct list dropped;
    list_init(&dropped);
    pthread_mutex_lock(&d->mutex);
    for (struct list *at = d->queue.next, *next; at != &d->queue; at = next) {
        next = at->next;
        if (concerns(dispatch_item_of(at), who)) {
            list_remove(at);
            list_append(&dropped, at);
        }
    }
    if (d->awaited_number != UINT64_MAX) /* perhaps for what will not be told now */
        pthread_cond_broadcast(&d->in_order);
    while ((d->running == who || d->running_session == who) && await_callback(d)) {
    }
    pthread_mutex_unlock(&d->mutex);
    dispatch_items_free(&dropped);
}

static void call_back(struct dispatch_item *i)
{
    if (!list_empty(&i->results))
        calls_resume(&i->results);
    else if (i->loss.size != 0)
        i->session->on_loss(i->session->context, i->session, &i->loss);
    else if (i->session != NULL)
        i->session->callback(i->session->context, i->session, i->state);
    else if (i->watch != NULL)
        i->watch->callback(i->watch->context, &i->event);
}

/* A callback can queue the next one without any I/O, for example with a cached read. Such a chain
 * must not keep the application's loop from its other work, or from renewing leases. */
static uint64_t last_of_run(struct dispatch *d)
{
    enum { CHAINED_MAX = 64 };
    const struct coord_client *c = client_of(d);
    return c->loop && !c->closing ? d->queued_number + CHAINED_MAX : UINT64_MAX;
}

bool dispatch_run(struct dispatch *d)
{
    pthread_mutex_lock(&d->mutex);
    uint64_t last = last_of_run(d);
    d->runs = true;
    d->thread = pthread_self();
    for (struct dispatch_item *i; (i = next_of(d)) != NULL && i->number <= last;) {
        bool results = !list_empty(&i->results);
        list_remove(&i->link);
        if (i->watch != NULL)
            i->watch->queued_count--;
        bool wanted = i->watch == NULL || !i->watch->closed;
        d->running_number = i->number;
        d->running = i->watch;
        d->running_session = i->watch != NULL ? i->watch->session : i->session;
        pthread_mutex_unlock(&d->mutex);
        if (wanted)
            call_back(i);
        CHECK(!client_is_inherited(client_of(d))); /* it forked, and returned in the child too */
        pthread_mutex_lock(&d->mutex);
        d->running = NULL;
        d->running_session = NULL;
        is_told(d);
        if (results && i->session != NULL)
            i->session->results_queued_count--;
        if (d->listeners_count > 0)
            pthread_cond_broadcast(&d->told);
        pthread_mutex_unlock(&d->mutex);
        item_free(i);
        pthread_mutex_lock(&d->mutex);
    }
    d->runs = false;
    bool finished = next_of(d) == NULL;
    d->due = !finished;
    if (d->listeners_count > 0)
        pthread_cond_broadcast(&d->told);
    pthread_mutex_unlock(&d->mutex);
    return finished;
}

void dispatch_init(struct dispatch *d)
{
    CHECK(pthread_mutex_init(&d->mutex, NULL) == 0);
    CHECK(pthread_cond_init(&d->told, NULL) == 0);
    cond_init(&d->in_order);
    d->awaited_number = UINT64_MAX;
    list_init(&d->link);
    list_init(&d->queue);
}

void dispatch_stop(struct dispatch *d)
{
    pthread_mutex_lock(&d->mutex);
    d->stop = true;
    pthread_mutex_unlock(&d->mutex);
}

void dispatch_drain(struct dispatch *d)
{
    struct list dropped;
    list_init(&dropped);
    dispatch_wake(d);
    if (client_of(d)->loop)
        loop_turn(client_of(d), false);
    pthread_mutex_lock(&d->mutex);
    while ((d->due || next_of(d) != NULL) && await_callback(d)) {
    }
    list_move_all(&dropped, &d->queue);
    pthread_mutex_unlock(&d->mutex);
    dispatch_items_free(&dropped);
}

void dispatch_release(struct dispatch *d)
{
    pthread_cond_destroy(&d->in_order);
    pthread_cond_destroy(&d->told);
    pthread_mutex_destroy(&d->mutex);
}
