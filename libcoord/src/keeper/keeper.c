/* keeper.c - keeps a session open: after each expiry it opens a new one for the application.
 *
 * A client can give a session up while the cell still has it, with its ephemeral nodes and locks.
 * So the successor is handed out only when the cell no longer has the old session.
 *
 * The application's callbacks run without the mutex. Each is a callback of the current session, so
 * closing that session waits for it. */
#include <stdio.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

enum { RETRY_MS = 250, CLOSE_MS = 5000 };

struct coord_keeper {
    atomic_uint references; /* the application's, and one of each call and each session */
    pthread_mutex_t mutex;
    coord_client *client;          /* counted */
    coord_session_options options; /* the application's */
    coord_start_callback *start;
    void *context;
    coord_session *current;  /* counted; the one that the application has, or NULL */
    coord_session *next;     /* counted; open but not handed out, or NULL */
    coord_session *previous; /* counted; replaced, but its last callbacks may be pending; or NULL */
    bool closed;
    coord_error error; /* why the application has no live session */
    char detail[DETAIL_BYTES];
};

static void set_error(coord_keeper *k, coord_error error, const char *detail)
{
    k->error = error;
    (void)snprintf(k->detail, sizeof k->detail, "%s", detail);
}

static void keeper_unref(coord_keeper *k)
{
    if (atomic_fetch_sub(&k->references, 1) != 1)
        return;
    session_unref(k->previous);
    client_unref(k->client);
    pthread_mutex_destroy(&k->mutex);
    free(k);
}

static coord_keeper *enter(coord_keeper *k)
{
    atomic_fetch_add(&k->references, 1);
    pthread_mutex_lock(&k->mutex);
    return k;
}

static void leave(coord_keeper *k)
{
    pthread_mutex_unlock(&k->mutex);
    keeper_unref(k);
}

static void on_closed(void *context, const coord_result *result)
{
    (void)result;
    keeper_unref(context);
}

/* Between enter and leave. */
static void close_session(coord_keeper *k, coord_session *s)
{
    if (s != NULL && coord_session_close_async(s, CLOSE_MS, on_closed, k) != COORD_OK)
        atomic_fetch_sub(&k->references, 1);
    session_unref(s);
}

/* ---- replacing the session: one call is in flight at a time ---- */

static coord_done_callback on_done, on_probed;
static coord_session_callback on_state;

/* Refused only if the client is closing. */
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
    coord_keeper *k = enter(context);
    if (!k->closed && k->options.on_loss != NULL) {
        pthread_mutex_unlock(&k->mutex);
        k->options.on_loss(k->options.context, session, loss);
        pthread_mutex_lock(&k->mutex);
    }
    leave(k);
}

static void proceed(coord_keeper *k)
{
    if (coord_session_state_now(k->next) == COORD_SESSION_EXPIRED) {
        close_session(k, k->next);
        k->next = NULL;
    }
    CHECK(k->next == NULL || k->current != NULL); /* the first one is handed out at once */
    coord_session_options o = k->options;
    o.callback = on_state;
    o.on_loss = on_loss;
    o.context = k;
    coord_error e = k->next == NULL ? coord_session_open_async(k->client, &o, on_done, k)
                                    : coord_session_exists_async(k->next, k->current->id,
                                                                 COORD_FOREVER, on_probed, k);
    if (e == COORD_OK)
        atomic_fetch_add(&k->references, 1);
    else
        retry_later(k);
}

static void hand_out(coord_keeper *k)
{
    coord_session *previous = k->current, *current = k->next;
    session_unref(k->previous);
    k->previous = session_ref(previous);
    k->current = current;
    k->next = NULL;
    set_error(k, COORD_OK, "");
    pthread_mutex_unlock(&k->mutex);
    k->start(k->context, current);
    pthread_mutex_lock(&k->mutex);
    close_session(k, previous);
}

/* After each call; ends its reference. The mutex is held. */
static void go_on(coord_keeper *k, bool previous_is_gone, coord_error error, const char *detail)
{
    if (k->closed || dispatch_is_stopped(&k->client->dispatch)) {
        close_session(k, k->next);
        k->next = NULL;
    } else if (k->next != NULL && coord_session_state_now(k->next) != COORD_SESSION_EXPIRED &&
               previous_is_gone) {
        hand_out(k);
    } else if (error != COORD_OK) {
        set_error(k, error, detail);
        retry_later(k);
    } else {
        proceed(k);
    }
    leave(k);
}

/* Of an open, or of a pause. */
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
    coord_keeper *k = enter(context);
    if (session == k->current && state == COORD_SESSION_EXPIRED)
        set_error(k, COORD_ERR_EXPIRED, "the session has expired and is not replaced yet");
    if (session == k->current && k->options.callback != NULL) {
        pthread_mutex_unlock(&k->mutex);
        k->options.callback(k->options.context, session, state);
        pthread_mutex_lock(&k->mutex);
    }
    if (session == k->current && state == COORD_SESSION_EXPIRED)
        proceed(k);
    leave(k);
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
    k->client = client;
    atomic_fetch_add(&client->references, 1);
    k->options = *options;
    k->start = start;
    k->context = context;
    set_error(k, COORD_ERR_UNAVAILABLE, "the first session is not open yet");
    *ret_keeper = k;
    proceed(enter(k));
    leave(k);
    detail_clear();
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

struct closing {
    coord_keeper *keeper;
};

static coord_error current_closed(struct call *c, coord_error e)
{
    const struct closing *closing = c->state;
    coord_session *previous = closing->keeper->previous;
    if (previous != NULL && !c->is_async)
        dispatch_settle(&c->client->dispatch, previous);
    session_unref(c->session);
    keeper_unref(closing->keeper);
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
    coord_session *current = k->current;
    k->closed = true;
    coord_client_cancel(k->client, k);
    close_session(k, k->next);
    k->current = k->next = NULL;
    if (current != NULL) {
        struct closing *closing = call_state(c, sizeof *closing);
        closing->keeper = k;
        call_move(c, current);
        call_then(c, current_closed);
    }
    leave(k);
    return current != NULL ? op_session_close(c) : COORD_OK;
}

coord_error coord_keeper_close(coord_keeper *keeper, int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, close_keeper(&c, keeper, deadline_ms));
}

coord_error coord_keeper_close_async(coord_keeper *keeper, int64_t deadline_ms,
                                     coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, close_keeper(c, keeper, deadline_ms));
}
