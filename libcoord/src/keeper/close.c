/* close.c - closes a keeper. The end of a session releases its locks, so the close waits for all
 * loans. If the deadline comes first, the session lingers, and the last loan ends it in the
 * background. */
#include <stdio.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/dispatch.h"
#include "libcoord/src/io/uncancellable.h"
#include "libcoord/src/keeper/keeper.h"

enum { CLOSE_MS = 5000 };

static void on_closed(void *context, const coord_result *result)
{
    (void)result;
    keeper_unref(context);
}

static void close_in_background(coord_keeper *k, coord_session *s, coord_done_callback *done)
{
    if (s != NULL && coord_session_close_async(s, CLOSE_MS, done, k) != COORD_OK)
        atomic_fetch_sub(&k->references, 1);
    session_unref(s);
}

void keeper_close_session(coord_keeper *k, coord_session *s)
{
    close_in_background(k, s, on_closed);
}

/* Closes an owned client after the last close that needs it: the application's, or that of a
 * lingering session. */
static void closer_done(coord_keeper *k)
{
    if (atomic_fetch_sub(&k->closers_count, 1) == 1 && k->owns_client)
        coord_client_close(k->client);
}

/* ---- waiting for the loans ---- */

static void on_lingering_closed(void *context, const coord_result *result)
{
    (void)result;
    closer_done(context);
    keeper_unref(context);
}

void keeper_loans_ended(coord_keeper *k)
{
    CHECK(atomic_load(&k->loans_count) == 0);
    if (!k->lingers) {
        pthread_mutex_lock(&k->ending->mutex);
        session_look(k->ending);
        pthread_mutex_unlock(&k->ending->mutex);
        return;
    }
    char detail[DETAIL_BYTES]; /* saved, because the borrower may not have read it yet */
    (void)snprintf(detail, sizeof detail, "%s", coord_error_detail());
    close_in_background(k, k->ending, on_lingering_closed);
    k->ending = NULL;
    detail_set("%s", detail);
}

static coord_error has_no_loan(const struct call *c)
{
    return atomic_load(&c->session->keeper->loans_count) == 0 ? COORD_OK : CALL_PENDING;
}

static coord_error end_or_linger(struct call *c, coord_error e)
{
    (void)e;
    coord_keeper *k = c->session->keeper;
    pthread_mutex_lock(&k->mutex);
    bool lingers = atomic_load(&k->loans_count) > 0;
    k->lingers = lingers;
    if (lingers) {
        atomic_fetch_add(&keeper_ref(k)->closers_count, 1);
    } else {
        session_unref(k->ending);
        k->ending = NULL;
    }
    pthread_mutex_unlock(&k->mutex);
    if (lingers) {
        c->reports_later = true;
        return fail(COORD_ERR_LOCK_HELD,
                    "a lock or a borrowed session is still in use; the session ends after it");
    }
    if (atomic_load(&k->stop_wanted))
        c->deadline_ns = ns_min(c->deadline_ns, deadline_of(keeper_farewell_ms(k)));
    return op_session_close(c);
}

/* ---- the application's close ---- */

static coord_error current_closed(struct call *c, coord_error e)
{
    coord_keeper *k = c->session->keeper;
    coord_session *previous = k->previous;
    if (previous != NULL && !c->is_async)
        dispatch_settle(&c->client->dispatch, previous);
    session_unref(c->session);
    keeper_unref(k);
    return call_yield(c, e);
}

static coord_error close_keeper(struct call *c, coord_keeper *k, int64_t deadline_ms)
{
    if (k == NULL)
        return c->is_async ? fail_null("keeper") : COORD_OK;
    c->essential = true;
    coord_error e = call_begin_client(c, k->client, deadline_ms);
    if (e != COORD_OK)
        return e;
    pthread_mutex_lock(&k->mutex);
    k->closed = true;
    keeper_tasks_close(k);
    coord_session *current = k->current;
    atomic_store(&k->closers_count, 1);
    pthread_cond_broadcast(&k->changed);
    if (atomic_load(&k->loans_count) > 0 && !k->stopped)
        keeper_stop_session(current);
    coord_client_cancel(k->client, k);
    keeper_close_session(k, k->next);
    k->current = k->next = NULL;
    k->ending = session_ref(current);
    if (current != NULL) {
        call_move(c, current);
        call_then(c, current_closed);
        call_then(c, end_or_linger);
    }
    keeper_leave(k); /* ends the application's reference */
    return current != NULL ? call_until(c, has_no_loan) : COORD_OK;
}

/* Waits for a running callback of the application. Closing the session does not do that for a
 * report, nor for any callback if the session lingers. */
static void await_callback(coord_keeper *k)
{
    UNCANCELLABLE;
    if (dispatch_is_current(&k->client->dispatch))
        return;
    pthread_mutex_lock(&k->mutex);
    while (k->calls_back)
        pthread_cond_wait(&k->changed, &k->mutex);
    pthread_mutex_unlock(&k->mutex);
}

coord_error coord_keeper_close(coord_keeper *keeper, int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    if (keeper == NULL || client_is_inherited(keeper->client))
        return call_run(&c, close_keeper(&c, keeper, deadline_ms));
    coord_error e = call_run(&c, close_keeper(&c, keeper_ref(keeper), deadline_ms));
    if (keeper->closed) {
        await_callback(keeper);
        closer_done(keeper);
    }
    keeper_unref(keeper);
    return e;
}

static void on_owner_closed(void *context, const coord_result *result)
{
    coord_keeper *k = context;
    closer_done(k);
    if (k->close_done != NULL)
        k->close_done(k->close_context, result);
    keeper_unref(k);
}

coord_error coord_keeper_close_async(coord_keeper *keeper, int64_t deadline_ms,
                                     coord_done_callback *done, void *context)
{
    if (keeper != NULL && keeper->owns_client &&
        check_call(keeper->client, deadline_ms) == COORD_OK) {
        keeper->close_done = done;
        keeper->close_context = context;
        done = on_owner_closed;
        context = keeper_ref(keeper);
    }
    struct call *c = call_new(done, context);
    return call_run(c, close_keeper(c, keeper, deadline_ms));
}
