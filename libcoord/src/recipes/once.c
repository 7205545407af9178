/* once.c - runs a scheduled job: reads its record under the lock, and writes it after the work.
 * once/tick.h has the rule.
 *
 * Invariant: the record is written only under the sequencer of its own node's exclusive lock. A new
 * record has a later tick than the one that was read just before. */
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "libcoord/base/check.h"
#include "libcoord/base/timestamp.h"
#include "libcoord/clock/lease_clock.h"
#include "libcoord/src/once/tick.h"
#include "libcoord/src/ops/ops.h"

struct job {
    struct once_call call;
    int64_t due_ms;
    char sequencer[];
};

/* ---- the steps that both calls share ---- */

/* Reads the node of the sequencer, and continues with `next`. `fault` is NULL for a valid call. */
static coord_error begin(struct call *c, coord_session *session, const char *sequencer,
                         struct once_call call, const char *fault, int64_t deadline_ms,
                         call_step *next)
{
    coord_sequencer parsed;
    coord_error e = call_begin(c, session, deadline_ms);
    if (e == COORD_OK)
        e = check_sequencer("sequencer", sequencer, &parsed);
    if (e != COORD_OK)
        return e;
    if (!parsed.exclusive)
        return fail(COORD_ERR_INVALID, "sequencer: a scheduled job needs an exclusive lock");
    if (fault != NULL)
        return fail(COORD_ERR_INVALID, "%s", fault);
    size_t bytes = strlen(sequencer) + 1;
    struct job *job = call_state(c, sizeof *job + bytes);
    job->call = call;
    memcpy(job->sequencer, sequencer, bytes);
    c->path = check_strdup(parsed.path);
    call_then(c, next);
    return op_get(c, COORD_LEASE);
}

static coord_error take_record(struct call *c, coord_error e, struct once_record *ret)
{
    if (e != COORD_OK)
        return e;
    bool is_record = once_record_parse(slice_of(c->result.content, c->result.length), ret);
    result_clear(&c->result);
    return is_record ? COORD_OK : fail(COORD_ERR_INVALID, ONCE_NO_RECORD_TEXT);
}

static coord_error put(struct call *c, struct slice content, uint64_t if_generation)
{
    coord_write_options o = COORD_WRITE_OPTIONS_INIT;
    o.if_sequencer = ((const struct job *)c->state)->sequencer;
    o.if_content_generation = if_generation;
    return op_put(c, content, &o);
}

/* ---- before the work ---- */

static coord_error on_probed(struct call *c, coord_error e)
{
    if (e == COORD_ERR_MAYBE_APPLIED)
        return fail(COORD_ERR_TIMEOUT, "the cell did not answer in time");
    if (e != COORD_ERR_BAD_GENERATION)
        return e == COORD_OK ? call_odd_answer() : e;
    detail_clear();
    c->result.tick_ms = ((const struct job *)c->state)->due_ms;
    return COORD_OK;
}

static coord_error decide(struct call *c, coord_error e)
{
    struct job *job = c->state;
    struct once_record last;
    char tick[TIMESTAMP_BYTES];
    if ((e = take_record(c, e, &last)) != COORD_OK)
        return e;
    enum once_verdict verdict = once_decide(&job->call, &last, kernel_unix_ms(), &job->due_ms);
    if (verdict == ONCE_FINISHED)
        return COORD_OK;
    if (verdict == ONCE_FUTURE) {
        timestamp_format(last.tick_ms, tick);
        return fail(COORD_ERR_INVALID,
                    "the record is from the future: %s finished the tick %s; if this clock is "
                    "right, correct that one and run: coordctl put PATH ''",
                    last.host, tick);
    }
    CHECK(job->due_ms > last.tick_ms);
    /* Check the right to write with a write that must fail: the cell checks the right before the
     * generation, and no node has this generation. Otherwise a caller that may lock but not write
     * would repeat the work at each call. */
    call_then(c, on_probed);
    return put(c, slice_of("", 0), UINT64_MAX);
}

coord_error coord_once_check(coord_session *session, const char *sequencer, int64_t period_ms,
                             int64_t tick_ms, int64_t called_ms, int64_t deadline_ms,
                             int64_t *ret_tick_ms)
{
    if (ret_tick_ms == NULL)
        return fail_null("ret_tick_ms");
    const struct once_call call = {period_ms, tick_ms, called_ms};
    struct call c = {.ret = RETURNS(.tick_ms = ret_tick_ms)};
    return call_run(
        &c, begin(&c, session, sequencer, call, once_call_fault(&call), deadline_ms, decide));
}

coord_error coord_once_check_async(coord_session *session, const char *sequencer, int64_t period_ms,
                                   int64_t tick_ms, int64_t called_ms, int64_t deadline_ms,
                                   coord_done_callback *done, void *context)
{
    const struct once_call call = {period_ms, tick_ms, called_ms};
    struct call *c = call_new(done, context);
    return call_run(
        c, begin(c, session, sequencer, call, once_call_fault(&call), deadline_ms, decide));
}

/* ---- after the work ---- */

static coord_error write_record(struct call *c, coord_error e)
{
    const struct job *job = c->state;
    struct once_record last, next = {job->call.tick_ms, job->call.called_ms, kernel_unix_ms(), ""};
    char text[ONCE_RECORD_BYTES];
    if ((e = take_record(c, e, &last)) != COORD_OK)
        return e;
    if (last.tick_ms == next.tick_ms && last.called_ms == next.called_ms)
        return COORD_OK; /* an earlier attempt was applied */
    if (last.tick_ms >= next.tick_ms)
        return fail(COORD_ERR_STALE_SEQUENCER,
                    "another call has recorded this tick or a later one");
    (void)gethostname(next.host, sizeof next.host);
    return put(c, once_record_format(&next, text), 0);
}

static coord_error record(struct call *c, coord_session *session, const char *sequencer,
                          int64_t tick_ms, int64_t called_ms, int64_t deadline_ms)
{
    const struct once_call call = {.tick_ms = tick_ms, .called_ms = called_ms};
    bool is_valid = tick_ms > 0 && tick_ms <= TIMESTAMP_MS_MAX && called_ms > 0 &&
                    called_ms <= TIMESTAMP_MS_MAX;
    return begin(c, session, sequencer, call,
                 is_valid ? NULL : "tick_ms, called_ms: must be Unix times in milliseconds",
                 deadline_ms, write_record);
}

coord_error coord_once_record(coord_session *session, const char *sequencer, int64_t tick_ms,
                              int64_t called_ms, int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, record(&c, session, sequencer, tick_ms, called_ms, deadline_ms));
}

coord_error coord_once_record_async(coord_session *session, const char *sequencer, int64_t tick_ms,
                                    int64_t called_ms, int64_t deadline_ms,
                                    coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, record(c, session, sequencer, tick_ms, called_ms, deadline_ms));
}

/* ---- coord_once ---- */

/* Returns the deadline for writing the record. Finished work runs again if that write fails, so by
 * default it is tried as long as the session lives. */
static int64_t record_deadline_ms(int64_t deadline_ms)
{
    const coord_once_options defaults = COORD_ONCE_OPTIONS_INIT;
    return deadline_ms == defaults.deadline_ms ? COORD_FOREVER : deadline_ms;
}

static coord_error run_locked(coord_lock *lock, const struct once_call *call, int64_t deadline_ms,
                              coord_work_callback *work, void *context, coord_once_outcome *ret)
{
    coord_session *session = lock->node->session;
    const char *sequencer = coord_lock_sequencer(lock);
    int64_t tick_ms = 0;
    coord_error e = coord_once_check(session, sequencer, call->period_ms, call->tick_ms,
                                     call->called_ms, deadline_ms, &tick_ms);
    if (e == COORD_OK && tick_ms != 0) {
        bool has_finished = coord_lock_safe_ms(lock) > 0 && work(context, lock, tick_ms);
        *ret = has_finished ? COORD_ONCE_FINISHED : COORD_ONCE_FAILED;
        if (coord_lock_safe_ms(lock) == 0)
            e = COORD_ERR_STALE_SEQUENCER;
        else if (has_finished)
            e = coord_once_record(session, sequencer, tick_ms, call->called_ms,
                                  record_deadline_ms(deadline_ms));
    }
    if (e == COORD_ERR_STALE_SEQUENCER)
        return fail(COORD_ERR_NOT_HELD, "the lock was lost, and the tick is not recorded");
    return e;
}

coord_error coord_once(coord_session *session, const char *path, const coord_once_options *options,
                       int64_t timeout_ms, coord_work_callback *work, void *context,
                       coord_once_outcome *ret_outcome)
{
    if (options == NULL || work == NULL)
        return fail_null(options == NULL ? "options" : "work");
    const coord_once_options *o = OPTIONS_OF(coord_once_options, COORD_ONCE_OPTIONS_INIT, options);
    const struct once_call call = {o->period_ms, o->tick_ms, kernel_unix_ms()};
    if (o->size != sizeof *o)
        return fail(COORD_ERR_INVALID, "options: size does not match coord_once_options");
    if (once_call_fault(&call) != NULL)
        return fail(COORD_ERR_INVALID, "options: %s", once_call_fault(&call));
    coord_lock_options locking = COORD_LOCK_OPTIONS_INIT;
    locking.delay_ms = o->delay_ms;
    locking.try_deadline_ms = o->deadline_ms;
    coord_lock *lock = NULL;
    coord_once_outcome outcome = COORD_ONCE_SKIPPED;
    coord_error e = check_deadline(o->deadline_ms);
    if (e == COORD_OK)
        e = coord_lock_path(session, path, &locking, timeout_ms, &lock);
    if (e == COORD_OK)
        e = run_locked(lock, &call, o->deadline_ms, work, context, &outcome);
    else if (e == COORD_ERR_LOCK_HELD)
        e = COORD_OK;
    char detail[DETAIL_BYTES]; /* the release overwrites the thread's detail */
    (void)snprintf(detail, sizeof detail, "%s", coord_error_detail());
    (void)coord_unlock(lock, o->deadline_ms);
    if (e != COORD_OK)
        return fail(e, "%s", detail);
    detail_clear();
    if (ret_outcome != NULL)
        *ret_outcome = outcome;
    return COORD_OK;
}
