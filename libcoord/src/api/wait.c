/* wait.c - the waits of calls. A blocking call sleeps on its semaphore, without a timeout: the
 * work that it waits for has its own timer. An asynchronous call goes to the callback queue. */
#include <errno.h>
#include <stdio.h>

#include "libcoord/base/check.h"
#include "libcoord/src/api/call.h"
#include "libcoord/src/io/uncancellable.h"

void calls_init(struct call_group *g, struct coord_client *client, struct coord_session *session,
                pthread_mutex_t *mutex)
{
    g->client = client;
    g->session = session;
    g->mutex = mutex;
    list_init(&g->waiters);
    list_init(&g->conditions);
    list_init(&g->chains);
    list_init(&g->results);
}

void calls_flush(struct call_group *g)
{
    if (list_empty(&g->results))
        return;
    dispatch_results(&g->client->dispatch, g->session, &g->results);
    dispatch_wake(&g->client->dispatch);
}

coord_error call_refusal(const struct call *c)
{
    if (c->group->closed && c->session != NULL)
        return fail(COORD_ERR_EXPIRED, "the session is closed");
    if (c->group->closed)
        return fail(COORD_ERR_CANCELLED, "the client is closed");
    return call_is_cancelled(c) ? fail(COORD_ERR_CANCELLED, "cancelled") : COORD_OK;
}

void call_wait_begin(struct call *c)
{
    struct call_group *g = c->group;
    c->detail[0] = '\0';
    c->cause = 0;
    c->behind = 0;
    list_append(c->wait == WAIT_CONDITION ? &g->conditions : &g->waiters, &c->link);
    if (c->is_async && c->steps_count > 0 && !c->is_listed) {
        c->is_listed = true;
        list_append(&g->chains, &c->place);
    }
    g->starting = c;
}

coord_error call_wait_unlock(struct call *c)
{
    struct call_group *g = c->group;
    bool waits = c->wait != WAIT_NONE, is_async = c->is_async;
    g->starting = NULL;
    if (waits && !is_async)
        CHECK(sem_init(&c->woken, 0, 0) == 0);
    pthread_mutex_unlock(g->mutex);
    if (waits && is_async)
        return CALL_PENDING;
    if (!is_async && c->borrowed != NULL) {
        channel_await(c->borrowed, waits ? &c->woken : NULL);
        c->borrowed = NULL;
    }
    if (waits) {
        UNCANCELLABLE;
        while (sem_wait(&c->woken) != 0)
            CHECK(errno == EINTR);
        CHECK(sem_destroy(&c->woken) == 0);
        dispatch_await(&c->client->dispatch, c->behind, c->deadline_ns);
    }
    return c->status == COORD_OK ? COORD_OK : fail_for(c->cause, c->status, "%s", c->detail);
}

void call_wait_end(struct call *c, coord_error e)
{
    list_remove(&c->link);
    c->wait = WAIT_NONE;
    c->status = e;
    if (c->group->starting == c)
        return;
    if (c->is_async)
        list_append(&c->group->results, &c->link);
    else if (c->group->to_wake != NULL)
        list_append(c->group->to_wake, &c->link);
    else
        CHECK(sem_post(&c->woken) == 0);
}

void calls_wake(struct list *calls)
{
    for (struct list *at; (at = list_first(calls)) != NULL;) {
        list_remove(at);
        CHECK(sem_post(&container_of(at, struct call, link)->woken) == 0);
    }
}

coord_error call_requeue(struct call *c, coord_error e)
{
    if (!c->is_async)
        return e;
    c->status = e;
    if (e != COORD_OK) {
        (void)snprintf(c->detail, sizeof c->detail, "%s", coord_error_detail());
        c->cause = detail_cause();
    }
    list_append(&c->group->results, &c->link);
    calls_flush(c->group);
    return CALL_PENDING;
}

coord_error call_yield(struct call *c, coord_error e)
{
    if (!c->is_resumed)
        return e;
    pthread_mutex_t *mutex = c->group->mutex;
    pthread_mutex_lock(mutex);
    e = call_requeue(c, e);
    pthread_mutex_unlock(mutex);
    return e;
}

/* ---- conditions ---- */

static coord_error evaluate(const struct call *c)
{
    coord_error e = c->condition(c);
    if (e != CALL_PENDING)
        return e;
    if (call_is_cancelled(c) || c->group->closed)
        return COORD_ERR_CANCELLED;
    return c->deadline_ns <= now_ns() ? COORD_ERR_TIMEOUT : CALL_PENDING;
}

int64_t calls_stepped(struct call_group *g)
{
    int64_t wake_ns = NEVER_NS;
    for (struct list *at = g->conditions.next, *next; at != &g->conditions; at = next) {
        next = at->next;
        struct call *c = container_of(at, struct call, link);
        coord_error e = evaluate(c);
        if (e == CALL_PENDING)
            wake_ns = ns_min(wake_ns, c->deadline_ns);
        else
            call_wait_end(c, e);
    }
    /* Queue all results at once, after the events of the same message. */
    if (!list_empty(&g->results))
        dispatch_results(&g->client->dispatch, g->session, &g->results);
    return wake_ns;
}

/* Checks the condition again, because the thread may have slept, or the callback queue may have
 * been long. */
static coord_error check_again(struct call *c, coord_error e)
{
    return e != COORD_OK ? e : call_until(c, c->condition);
}

coord_error call_until(struct call *c, call_condition *condition)
{
    pthread_mutex_lock(c->group->mutex);
    c->condition = condition;
    coord_error e = evaluate(c);
    if (e != CALL_PENDING) {
        pthread_mutex_unlock(c->group->mutex);
        return e == COORD_OK ? e : fail(e, "%s", coord_error_text(e));
    }
    call_then(c, check_again);
    c->wait = WAIT_CONDITION;
    call_wait_begin(c);
    session_look(c->session); /* sets the timer for the deadline */
    return call_wait_unlock(c);
}

static coord_error is_safe(const struct call *c)
{
    const struct coord_session *s = c->session;
    if (atomic_load(&c->cancelled))
        return COORD_ERR_CANCELLED; /* coord_cancel also takes back a grant that has arrived */
    if (s->closed || s->state == COORD_SESSION_EXPIRED || s->state == COORD_SESSION_ENDED)
        return COORD_ERR_EXPIRED;
    return client_session_safe_ns(s->pure, now_ns()) > 0 ? COORD_OK : CALL_PENDING;
}

coord_error call_until_safe(struct call *c)
{
    return call_until(c, is_safe);
}
