/* retention.c - blanks earlier values, and reads and sets the limits of the history. */
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

/* ---- forgetting ---- */

/* One command blanks a bounded number of values. c->state is the path at which the next one
 * continues, or NULL. */
static bool take_cursor(struct call *c, const Coord__V1__Answer *answer)
{
    free(c->state);
    c->state = answer->body_case == COORD__V1__ANSWER__BODY_FORGETTING
                   ? check_strdup(answer->forgetting->cursor)
                   : NULL;
    return true;
}

static call_step forget_rest;

static coord_error forget_some(struct call *c)
{
    Coord__V1__Forget m = COORD__V1__FORGET__INIT;
    m.path = c->path;
    m.subtree = c->flags != 0;
    if (c->state != NULL)
        m.cursor = c->state;
    call_then(c, forget_rest);
    return call_write(c, WRITE_OF(FORGET, forget, &m), take_cursor);
}

static coord_error forget_rest(struct call *c, coord_error e)
{
    return e == COORD_OK && c->state != NULL ? forget_some(c) : op_explain_no_past(c, e);
}

static coord_error forget(struct call *c, coord_session *session, const char *path, bool subtree,
                          int64_t deadline_ms)
{
    coord_error e = call_begin_path(c, session, path, deadline_ms);
    c->flags = subtree;
    c->in_order = c->is_async;
    return e == COORD_OK ? forget_some(c) : e;
}

coord_error coord_forget(coord_session *session, const char *path, bool subtree,
                         int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, forget(&c, session, path, subtree, deadline_ms));
}

coord_error coord_forget_async(coord_session *session, const char *path, bool subtree,
                               int64_t deadline_ms, coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, forget(c, session, path, subtree, deadline_ms));
}

/* ---- the limits ---- */

static bool take_limits(struct call *c, const Coord__V1__Answer *answer)
{
    if (answer->body_case != COORD__V1__ANSWER__BODY_HISTORY_LIMITS)
        return false;
    const Coord__V1__HistoryLimits *from = answer->history_limits;
    coord_history_limits *limits = check_malloc(sizeof *limits);
    *limits = (coord_history_limits){.days = from->days,
                                     .bytes = from->bytes,
                                     .used_bytes = from->used_bytes,
                                     .changes_count = from->changes_count};
    if (from->since != NULL)
        limits->since = (coord_moment){from->since->revision, from->since->time_ms};
    c->result.history_limits = limits;
    return true;
}

static coord_error get(struct call *c, coord_session *session, int64_t deadline_ms)
{
    Coord__V1__GetHistoryLimits m = COORD__V1__GET_HISTORY_LIMITS__INIT;
    coord_error e = call_begin(c, session, deadline_ms);
    if (e != COORD_OK)
        return e;
    call_then(c, op_explain_no_past);
    return call_read(c, READ_OF(HISTORY_LIMITS, history_limits, &m), take_limits);
}

coord_error coord_history_limits_get(coord_session *session, int64_t deadline_ms,
                                     coord_history_limits *ret_limits)
{
    if (ret_limits == NULL)
        return fail_null("ret_limits");
    struct call c = {.ret = RETURNS(.history_limits = ret_limits)};
    return call_run(&c, get(&c, session, deadline_ms));
}

coord_error coord_history_limits_get_async(coord_session *session, int64_t deadline_ms,
                                           coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, get(c, session, deadline_ms));
}

static coord_error set(struct call *c, coord_session *session, uint64_t days, uint64_t bytes,
                       int64_t deadline_ms)
{
    Coord__V1__SetHistory m = COORD__V1__SET_HISTORY__INIT;
    coord_error e = call_begin(c, session, deadline_ms);
    if (e != COORD_OK)
        return e;
    if (days != COORD_HISTORY_UNCHANGED) {
        m.new_days_case = COORD__V1__SET_HISTORY__NEW_DAYS_DAYS;
        m.days = days;
    }
    if (bytes != COORD_HISTORY_UNCHANGED) {
        m.new_bytes_case = COORD__V1__SET_HISTORY__NEW_BYTES_BYTES;
        m.bytes = bytes;
    }
    c->in_order = c->is_async;
    call_then(c, op_explain_no_past);
    return call_write(c, WRITE_OF(SET_HISTORY, set_history, &m), NULL);
}

coord_error coord_history_limits_set(coord_session *session, uint64_t days, uint64_t bytes,
                                     int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, set(&c, session, days, bytes, deadline_ms));
}

coord_error coord_history_limits_set_async(coord_session *session, uint64_t days, uint64_t bytes,
                                           int64_t deadline_ms, coord_done_callback *done,
                                           void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, set(c, session, days, bytes, deadline_ms));
}
