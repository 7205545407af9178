/* cancel.c - ends calls early. A call that is between two steps sees the cancel at its next
 * wait. */
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/api/call.h"

void call_give_up(struct call *c)
{
    if (c->wait == WAIT_ANSWER) {
        struct client_event event = {.kind = CLIENT_EVENT_GIVE_UP, .token = (uint64_t)(uintptr_t)c};
        session_step(c->session, &event);
    } else if (c->wait != WAIT_NONE) {
        if (c->wait == WAIT_EXCHANGE)
            exchange_abandon(c->exchange);
        else if (c->wait == WAIT_READ)
            stream_read_abandon(c->stream_read);
        call_wait_end(c, COORD_ERR_CANCELLED);
    }
}

/* Gives up the cancelled calls in the list. They are collected first, because giving up one call
 * can end the waits of others. */
static void give_up_in(struct list *waits)
{
    struct list chosen;
    list_init(&chosen);
    for (struct list *at = waits->next, *next; at != waits; at = next) {
        next = at->next;
        if (call_is_cancelled(container_of(at, struct call, link))) {
            list_remove(at);
            list_append(&chosen, at);
        }
    }
    for (struct list *first; (first = list_first(&chosen)) != NULL;) {
        call_give_up(container_of(first, struct call, link));
        CHECK(list_first(&chosen) != first);
    }
}

static void give_up_cancelled(struct call_group *g)
{
    give_up_in(&g->waiters);
    give_up_in(&g->conditions);
    calls_flush(g);
}

void calls_cancel(struct call_group *g)
{
    atomic_fetch_add(&g->cancels_count, 1);
    give_up_cancelled(g);
}

void calls_close(struct call_group *g)
{
    calls_cancel(g);
    g->closed = true;
}

static void mark(struct call *c, const void *context)
{
    if (c->is_async && c->context == context)
        atomic_store(&c->cancelled, true);
}

static void cancel_context(struct call_group *g, const void *context)
{
    pthread_mutex_lock(g->mutex);
    for (struct list *at = g->chains.next; at != &g->chains; at = at->next)
        mark(container_of(at, struct call, place), context);
    for (struct list *at = g->waiters.next; at != &g->waiters; at = at->next)
        mark(container_of(at, struct call, link), context);
    give_up_cancelled(g);
    pthread_mutex_unlock(g->mutex);
}

void coord_cancel(coord_session *s, const void *context)
{
    if (session_is_usable(s))
        cancel_context(&s->calls, context);
}

void coord_client_cancel(coord_client *client, const void *context)
{
    if (client == NULL || client_is_inherited(client))
        return;
    cancel_context(&client->own_calls, context);
    /* Copy the list, because a session's mutex must not be taken while the client's is held. */
    size_t count = 0;
    pthread_mutex_lock(&client->mutex);
    for (struct list *at = client->sessions.next; at != &client->sessions; at = at->next)
        count++;
    struct coord_session **sessions = check_calloc(count, sizeof(struct coord_session *));
    struct list *at = client->sessions.next;
    for (size_t i = 0; i < count; i++, at = at->next)
        sessions[i] = session_ref(container_of(at, struct coord_session, place));
    pthread_mutex_unlock(&client->mutex);
    for (size_t i = 0; i < count; i++) {
        cancel_context(&sessions[i]->calls, context);
        session_unref(sessions[i]);
    }
    free(sessions);
}

void coord_session_cancel(coord_session *s)
{
    if (!session_is_usable(s))
        return;
    pthread_mutex_lock(&s->mutex);
    calls_cancel(&s->calls);
    pthread_mutex_unlock(&s->mutex);
}

static void on_interrupt(struct task *task)
{
    struct coord_session *s = container_of(task, struct coord_session, interrupt);
    atomic_store(&s->interrupt_posted, false);
    pthread_mutex_lock(&s->mutex);
    give_up_cancelled(&s->calls);
    pthread_mutex_unlock(&s->mutex);
    session_unref(s);
}

/* Takes no lock, because a signal handler may call it. call_begin reads the count and then the
 * flag, so it sees at least one of them. */
void coord_session_interrupt(coord_session *s)
{
    if (!session_is_usable(s))
        return;
    atomic_store(&s->calls.interrupted, true);
    atomic_fetch_add(&s->calls.interrupts_count, 1);
    struct coord_client *client = s->client;
    atomic_fetch_add(&client->interrupters_count, 1);
    if (!atomic_load(&client->closing) && !atomic_exchange(&s->interrupt_posted, true)) {
        session_ref(s)->interrupt.run = on_interrupt;
        poller_post_from_signal(&client->engine->poller, &s->interrupt);
    }
    atomic_fetch_sub(&client->interrupters_count, 1);
}

void coord_session_resume(coord_session *s)
{
    if (!session_is_usable(s))
        return;
    if (s->keeper != NULL) /* an earlier stop must not interrupt the calls that follow */
        keeper_settle_stop(s->keeper);
    atomic_store(&s->calls.interrupted, false);
}
