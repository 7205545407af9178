/* keeper.c - keeps a session open: after each expiry it opens a new one for the application.
 *
 * A client can give a session up while the cell still has it, with its ephemeral nodes and locks.
 * So the successor is handed out only when the cell no longer has the old session.
 *
 * The application's callbacks run without the mutex. coord_keeper_close waits for a running one,
 * unless it is called from a callback. */
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/unreached.h"
#include "libcoord/src/keeper/keeper.h"

enum { RETRY_MS = 250 };

static void set_error(coord_keeper *k, coord_error error, const char *detail)
{
    k->error = error;
    (void)snprintf(k->detail, sizeof k->detail, "%s", detail);
}

coord_keeper *keeper_ref(coord_keeper *k)
{
    atomic_fetch_add(&k->references, 1);
    return k;
}

void keeper_unref(coord_keeper *k)
{
    if (atomic_fetch_sub(&k->references, 1) != 1)
        return;
    session_unref(k->previous);
    client_unref(k->client);
    pthread_cond_destroy(&k->changed);
    pthread_mutex_destroy(&k->mutex);
    free(k);
}

coord_keeper *keeper_enter(coord_keeper *k)
{
    atomic_fetch_add(&k->references, 1);
    pthread_mutex_lock(&k->mutex);
    return k;
}

void keeper_leave(coord_keeper *k)
{
    pthread_mutex_unlock(&k->mutex);
    keeper_unref(k);
}

void keeper_callback_begin(coord_keeper *k)
{
    k->calls_back = true;
    pthread_mutex_unlock(&k->mutex);
}

void keeper_callback_end(coord_keeper *k)
{
    pthread_mutex_lock(&k->mutex);
    k->calls_back = false;
    pthread_cond_broadcast(&k->changed);
}

coord_error keeper_check_path(const coord_keeper *k, const char *path)
{
    char *inside = NULL;
    coord_error e = path_take(k->client, "path", path, &inside);
    free(inside);
    return e == COORD_ERR_UNAVAILABLE ? COORD_OK : e; /* the cell's name is not known yet */
}

int64_t keeper_next_pause_ms(int64_t *pause_ms)
{
    uint32_t chance = 0;
    int64_t most_ms = *pause_ms;
    client_random(&chance, sizeof chance);
    *pause_ms = ns_min(2 * most_ms, KEEPER_PAUSE_MS_MAX);
    return most_ms - chance % (most_ms / 2);
}

/* ---- replacing the session: one call is in flight at a time ---- */

static coord_done_callback on_done, on_probed;
static coord_session_callback on_state;

/* Starts a pause before the next attempt. That call is refused only if the client is closing. */
static void retry_later(coord_keeper *k)
{
    struct call *c = call_new(on_done, k);
    c->essential = true;
    coord_error e = call_begin_client(c, k->client, COORD_FOREVER);
    if (call_run(c, e != COORD_OK ? e : call_pause(c, RETRY_MS, NULL)) == COORD_OK)
        atomic_fetch_add(&k->references, 1);
}

static void on_loss(void *context, coord_session *session, const coord_loss *loss)
{
    coord_keeper *k = keeper_enter(context);
    if (!k->closed && k->options.on_loss != NULL) {
        keeper_callback_begin(k);
        k->options.on_loss(k->options.context, session, loss);
        keeper_callback_end(k);
    }
    keeper_leave(k);
}

static void proceed(coord_keeper *k)
{
    if (coord_session_state_now(k->next) == COORD_SESSION_EXPIRED) {
        keeper_close_session(k, k->next);
        k->next = NULL;
    }
    CHECK(k->next == NULL || k->current != NULL); /* the first session is handed out at once */
    coord_session_options o = k->options;
    o.callback = on_state;
    o.on_loss = on_loss;
    o.context = k;
    coord_error e = k->next == NULL ? coord_session_open_async(k->client, &o, on_done, k)
                                    : coord_session_exists_async(k->next, k->current->id,
                                                                 COORD_FOREVER, on_probed, k);
    if (e == COORD_OK) {
        atomic_fetch_add(&k->references, 1);
        return;
    }
    set_error(k, e, coord_error_detail());
    keeper_report(k, e, k->detail);
    retry_later(k);
}

static void hand_out(coord_keeper *k)
{
    coord_session *previous = k->current, *current = k->next;
    session_unref(k->previous);
    k->previous = session_ref(previous);
    k->current = current;
    k->next = NULL;
    current->keeper = k;
    if (k->stopped)
        keeper_stop_session(current);
    set_error(k, COORD_OK, "");
    keeper_tasks_move(k);
    keeper_callback_begin(k);
    k->start(k->context, current);
    keeper_callback_end(k);
    keeper_close_session(k, previous);
}

/* Decides the next step after each call, and releases that call's reference. The caller holds the
 * mutex, and this releases it. */
static void go_on(coord_keeper *k, bool previous_is_gone, coord_error error, const char *detail)
{
    if (k->closed || dispatch_is_stopped(&k->client->dispatch)) {
        keeper_close_session(k, k->next);
        k->next = NULL;
    } else if (k->next != NULL && coord_session_state_now(k->next) != COORD_SESSION_EXPIRED &&
               previous_is_gone) {
        hand_out(k);
    } else if (error != COORD_OK) {
        set_error(k, error, detail);
        if (error != COORD_ERR_EXPIRED) /* the wait for the previous session is no failure */
            keeper_report(k, error, k->detail);
        retry_later(k);
    } else {
        proceed(k);
    }
    keeper_leave(k);
}

/* Takes the result of an open, or the end of a pause. */
static void on_done(void *context, const coord_result *result)
{
    coord_keeper *k = context;
    pthread_mutex_lock(&k->mutex);
    if (result->session != NULL) {
        atomic_fetch_add(&k->references, 1);
        k->next = session_ref(result->session);
    }
    go_on(k, k->current == NULL, result->error, result->detail);
}

static void on_probed(void *context, const coord_result *result)
{
    coord_keeper *k = context;
    bool is_gone = result->error == COORD_ERR_NO_NODE;
    pthread_mutex_lock(&k->mutex);
    if (result->error == COORD_OK)
        go_on(k, false, COORD_ERR_EXPIRED, "the cell has not removed the previous session yet");
    else
        go_on(k, is_gone, is_gone ? COORD_OK : result->error, result->detail);
}

static void on_state(void *context, coord_session *session, coord_session_state state)
{
    coord_keeper *k = keeper_enter(context);
    char refusal[DETAIL_BYTES];
    if (state != COORD_SESSION_SAFE && unreached_refusal(k->client, refusal))
        keeper_report(k, COORD_ERR_UNAVAILABLE, refusal);
    if (session == k->current && state == COORD_SESSION_EXPIRED)
        set_error(k, COORD_ERR_EXPIRED, "the session has expired and is not replaced yet");
    if (session == k->current && k->options.callback != NULL) {
        keeper_callback_begin(k);
        k->options.callback(k->options.context, session, state);
        keeper_callback_end(k);
    }
    if (session == k->current && state == COORD_SESSION_EXPIRED)
        proceed(k);
    keeper_leave(k);
}

/* ---- the public calls ---- */

coord_error coord_keeper_open(coord_client *client, const coord_session_options *options,
                              coord_start_callback *start, void *context, coord_keeper **ret_keeper)
{
    if (client == NULL || start == NULL || ret_keeper == NULL)
        return fail_null(client == NULL ? "client" : start == NULL ? "start" : "ret_keeper");
    options = session_options_or_default(options);
    coord_error e = check_process(client);
    if (e == COORD_OK)
        e = session_options_check(options);
    if (e != COORD_OK)
        return e;
    coord_keeper *k = check_calloc(1, sizeof *k);
    atomic_init(&k->references, 1);
    CHECK(pthread_mutex_init(&k->mutex, NULL) == 0);
    pthread_condattr_t monotonic;
    CHECK(pthread_condattr_init(&monotonic) == 0);
    CHECK(pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC) == 0);
    CHECK(pthread_cond_init(&k->changed, &monotonic) == 0);
    pthread_condattr_destroy(&monotonic);
    list_init(&k->tasks);
    k->client = client;
    atomic_fetch_add(&client->references, 1);
    k->options = *options;
    k->start = start;
    k->context = context;
    set_error(k, COORD_ERR_UNAVAILABLE, "the first session is not open yet");
    *ret_keeper = k;
    proceed(keeper_enter(k));
    keeper_leave(k);
    detail_clear();
    return COORD_OK;
}

static void start_nothing(void *context, coord_session *session)
{
    (void)context, (void)session;
}

coord_error coord_keeper_connect(const char *endpoints, const coord_client_options *client_options,
                                 const coord_session_options *session_options,
                                 coord_keeper **ret_keeper)
{
    if (ret_keeper == NULL)
        return fail_null("ret_keeper");
    coord_client_options at_once = *client_options_or_default(client_options);
    session_options = session_options_or_default(session_options);
    at_once.flags |= COORD_CLIENT_NO_WAIT;
    coord_client *client = NULL;
    coord_error e = session_options_check(session_options);
    if (e == COORD_OK)
        e = coord_client_open(endpoints, &at_once, &client);
    if (e != COORD_OK)
        return e;
    CHECK(coord_keeper_open(client, session_options, start_nothing, NULL, ret_keeper) == COORD_OK);
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the caller's reference keeps the keeper */
    (*ret_keeper)->owns_client = true;
    return COORD_OK;
}

coord_error coord_keeper_error(coord_keeper *keeper)
{
    if (keeper == NULL)
        return fail_null("keeper");
    coord_error e = check_process(keeper->client);
    if (e != COORD_OK)
        return e;
    detail_clear();
    pthread_mutex_lock(&keeper->mutex);
    e = keeper->error == COORD_OK ? COORD_OK : fail(keeper->error, "%s", keeper->detail);
    pthread_mutex_unlock(&keeper->mutex);
    return e;
}
