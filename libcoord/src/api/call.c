/* call.c - runs the steps of a call and delivers its result.
 *
 * The limit counts an asynchronous call until its callback begins, so slow callbacks stop new
 * calls and no queue grows. */
#include "libcoord/src/api/call.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/base/prefetch.h"

static int64_t deadline_after(int64_t start_ns, int64_t timeout_ms)
{
    const int64_t century_ms = INT64_C(100) * 366 * 24 * 3600 * 1000;
    if (timeout_ms < 0 || timeout_ms > century_ms)
        return NEVER_NS;
    return start_ns + ms_to_ns(timeout_ms);
}

int64_t deadline_of(int64_t timeout_ms)
{
    return deadline_after(now_ns(), timeout_ms);
}

struct call *call_new(coord_done_callback *done, void *context)
{
    struct call *c = check_malloc(sizeof *c);
    memset(c, 0, offsetof(struct call, detail));
    c->detail[0] = '\0';
    c->is_async = true;
    c->done = done;
    c->context = context;
    return c;
}

void call_prefetch(const struct call *c)
{
    prefetch_bytes(c, offsetof(struct call, detail) + 1);
}

/* ---- beginning ---- */

/* Returns the number of other asynchronous calls in the group. */
static unsigned join(struct call *c, struct call_group *g)
{
    if (c->is_async && g->session == NULL)
        atomic_fetch_add(&g->client->references, 1);
    c->group = g;
    c->client = g->client;
    c->session = c->is_async ? session_ref(g->session) : g->session;
    c->interrupts_count = atomic_load(&g->interrupts_count);
    c->cancels_count = atomic_load(&g->cancels_count);
    return c->is_async ? atomic_fetch_add(&g->asyncs_count, 1) : 0;
}

static void leave(struct call *c)
{
    if (c->is_listed) {
        pthread_mutex_lock(c->group->mutex);
        list_remove(&c->place);
        pthread_mutex_unlock(c->group->mutex);
    }
    if (c->is_async && c->group != NULL)
        atomic_fetch_sub(&c->group->asyncs_count, 1);
}

static coord_error begin(struct call *c, struct call_group *g, int64_t deadline_ms)
{
    detail_clear();
    if (c->is_async && c->done == NULL && !c->essential)
        return fail_null("done");
    coord_error e = check_call(g->client, deadline_ms);
    if (e != COORD_OK)
        return e;
    if (!c->is_async && g->client->loop && !(c->essential && g->closed))
        return fail(COORD_ERR_UNSUPPORTED,
                    "a client of coord_client_open_loop cannot block: use the _async form");
    c->began_ns = now_ns();
    c->deadline_ns = deadline_after(c->began_ns, deadline_ms);
    if (join(c, g) >= ASYNCS_MAX && !c->essential)
        return fail(COORD_ERR_THROTTLED, "the limit is %d asynchronous calls in flight per %s",
                    ASYNCS_MAX, g->session != NULL ? "session" : "client");
    if (atomic_load(&g->interrupted) && !c->essential)
        return fail(COORD_ERR_CANCELLED, "the session is interrupted");
    if (c->obeys_stop && atomic_load(&g->stopped))
        return fail(COORD_ERR_CANCELLED, "the keeper was stopped or closed");
    return COORD_OK;
}

coord_error call_begin(struct call *c, struct coord_session *session, int64_t deadline_ms)
{
    return session == NULL ? fail_null("session") : begin(c, &session->calls, deadline_ms);
}

coord_error call_begin_client(struct call *c, struct coord_client *client, int64_t deadline_ms)
{
    return client == NULL ? fail_null("client") : begin(c, &client->own_calls, deadline_ms);
}

coord_error call_begin_path(struct call *c, struct coord_session *session, const char *path,
                            int64_t deadline_ms)
{
    coord_error e = call_begin(c, session, deadline_ms);
    return e != COORD_OK ? e : path_take(c->client, "path", path, &c->path);
}

coord_error call_begin_node(struct call *c, struct coord_node *node, int64_t deadline_ms)
{
    if (node == NULL)
        return fail_null("node");
    c->node = node_ref(node);
    return call_begin(c, node->session, deadline_ms);
}

static coord_error report_bad_deadline(struct call *c, coord_error e)
{
    (void)c, (void)e;
    return fail(COORD_ERR_INVALID, "deadline_ms: is negative");
}

coord_error call_begin_release(struct call *c, struct coord_session *session, int64_t deadline_ms)
{
    bool is_bad = deadline_ms < COORD_FOREVER;
    c->essential = true;
    coord_error e = call_begin(c, session, is_bad ? 0 : deadline_ms);
    if (e == COORD_OK && is_bad)
        call_then(c, report_bad_deadline);
    return e;
}

coord_error call_begin_own(struct call *c, struct coord_session *session, const char *path)
{
    c->essential = true;
    c->path = check_strdup(path);
    return call_begin(c, session, COORD_FOREVER);
}

void call_move(struct call *c, struct coord_session *session)
{
    CHECK(c->session == NULL && !c->is_listed);
    leave(c);
    if (c->is_async)
        client_unref(c->client); /* the session has its own reference */
    (void)join(c, &session->calls);
}

/* ---- steps ---- */

void call_then(struct call *c, call_step *step)
{
    CHECK(c->steps_count < CALL_STEPS_MAX);
    c->steps[c->steps_count++] = step;
}

void *call_state(struct call *c, size_t bytes)
{
    CHECK(c->state == NULL);
    c->state = check_calloc(1, bytes);
    return c->state;
}

bool call_is_cancelled(const struct call *c)
{
    if (!c->essential && atomic_load(&c->group->interrupts_count) != c->interrupts_count)
        return true;
    return atomic_load(&c->cancelled) || atomic_load(&c->group->cancels_count) != c->cancels_count;
}

static coord_error run_steps(struct call *c, coord_error e)
{
    while (e != CALL_PENDING && c->steps_count > 0)
        e = c->steps[--c->steps_count](c, e);
    return e;
}

/* ---- ending ---- */

static void conclude(struct call *c, coord_error e)
{
    leave(c);
    c->result.size = sizeof c->result;
    c->result.error = e;
    if (e == COORD_OK)
        detail_clear(); /* an earlier step may have failed */
    else
        result_fail(&c->result);
}

static void release(struct call *c)
{
    result_release(&c->result);
    exchange_unref(c->exchange);
    coord_node_close(c->node);
    /* A cached read has none of these, and a test is cheaper than a call into libc. */
    if (c->path != NULL)
        free(c->path);
    if (c->state != NULL)
        free(c->state);
    if (c->sessionless != NULL)
        sessionless_free(c->sessionless);
}

static void call_free(struct call *c)
{
    release(c);
    if (c->session == NULL && c->client != NULL)
        client_unref(c->client);
    session_unref(c->session);
    free(c);
}

/* `done` never runs inside the function that starts the call. */
static coord_error report_later(struct call *c, coord_error e)
{
    struct call_group *g = c->group;
    struct coord_session *s = session_ref(c->session); /* the call may end before the unlock */
    pthread_mutex_lock(g->mutex);
    if (!g->closed)
        e = call_requeue(c, e);
    else if (e == COORD_OK)
        e = call_refusal(c);
    pthread_mutex_unlock(g->mutex);
    session_unref(s);
    return e;
}

coord_error call_run(struct call *c, coord_error e)
{
    e = run_steps(c, e);
    /* Another thread's cancel is no refusal: the library's own calls ask again from `done`.
     * A closing session returns the same error, and would return it for every new attempt. */
    bool overtaken = e == COORD_ERR_CANCELLED && c->essential && call_is_cancelled(c);
    if (e != CALL_PENDING && c->is_async && (e == COORD_OK || overtaken || c->reports_later))
        e = report_later(c, e);
    if (e == CALL_PENDING) {
        detail_clear();
        return COORD_OK;
    }
    conclude(c, e);
    if (c->is_async) {
        call_free(c);
    } else {
        if (c->ret != NULL)
            result_return(&c->result, c->ret);
        release(c);
    }
    return e;
}

static void resume(struct call *c)
{
    coord_error e = c->status;
    c->is_resumed = true;
    __builtin_prefetch(c->path, 1); /* for free() */
    e = run_steps(c, e == COORD_OK ? e : fail_for(c->cause, e, "%s", c->detail));
    if (e == CALL_PENDING)
        return;
    conclude(c, e);
    if (e != COORD_OK)
        (void)snprintf(c->detail, sizeof c->detail, "%s", coord_error_detail());
    c->result.detail = e != COORD_OK ? c->detail : "";
    if (c->done != NULL)
        c->done(c->context, &c->result);
    call_free(c);
}

void calls_resume(struct list *results)
{
    for (struct list *at; (at = list_first(results)) != NULL;) {
        list_remove(at);
        if (!list_empty(results))
            call_prefetch(container_of(results->next, struct call, link));
        resume(container_of(at, struct call, link));
    }
}
