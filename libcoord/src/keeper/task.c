/* task.c - runs the tasks of a keeper through its sessions, and ends them. */
#include "libcoord/src/keeper/task.h"

#include <stdio.h>
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/io/dispatch.h"
#include "libcoord/src/io/uncancellable.h"

/* Releases a reference. The caller must hold a reference to the keeper itself, so the task's is
 * never the last. */
static void task_unref(coord_task *t)
{
    if (--t->references > 0)
        return;
    CHECK(t->step == NULL && t->session == NULL);
    atomic_fetch_sub(&t->keeper->references, 1);
    free(t->path);
    free(t->bytes);
    free(t);
}

void keeper_task_set_error(coord_task *t, coord_error error, const char *detail)
{
    t->error = error;
    t->behind_since_ns = 0;
    (void)snprintf(t->detail, sizeof t->detail, "%s", detail);
}

void keeper_task_fall_behind(coord_task *t)
{
    if (t->behind_since_ns == 0)
        t->behind_since_ns = now_ns();
}

/* ---- calls ---- */

static coord_error begin_nothing(struct call *c, coord_task *t)
{
    (void)c, (void)t;
    return COORD_OK;
}

static coord_error begin_pause(struct call *c, coord_task *t)
{
    return call_pause(c, keeper_next_pause_ms(&t->pause_ms), NULL);
}

static coord_error take_nothing(coord_task *t, const coord_result *result)
{
    (void)t, (void)result;
    return COORD_OK;
}

/* `requeuing` only moves the task into the callback queue. `unwatching` is no call. */
static const struct task_step pausing = {begin_pause, take_nothing},
                              requeuing = {begin_nothing, take_nothing}, unwatching = {NULL, NULL};

static coord_done_callback on_done;

/* Starts the call of `step`. Returns false if the session is closed. The call is essential, so a
 * stop does not end it. */
static bool run(coord_task *t, const struct task_step *step)
{
    CHECK(t->step == NULL);
    struct call *c = call_new(on_done, t);
    c->essential = c->reports_later = true;
    coord_error e = call_begin(c, t->session, COORD_FOREVER);
    if (e == COORD_OK && step != &pausing) /* path_take can fail, but a pause must not */
        e = path_take(c->client, "path", t->path, &c->path);
    if (call_run(c, e != COORD_OK ? e : step->begin(c, t)) == COORD_OK)
        t->step = step;
    return t->step != NULL;
}

static void end_pause(coord_task *t)
{
    if (t->step == &pausing)
        coord_cancel(t->session, t);
}

/* ---- the next step ---- */

static bool is_watching(const coord_task *t)
{
    return t->watch != NULL || t->observer != NULL;
}

/* Closes the task's watch or observer. It releases the mutex meanwhile, because a close waits for a
 * running callback. */
static void unwatch(coord_task *t)
{
    coord_watch *watch = t->watch;
    coord_observer *observer = t->observer;
    t->watch = NULL;
    t->observer = NULL;
    t->step = &unwatching;
    pthread_mutex_unlock(&t->keeper->mutex);
    coord_watch_close(watch);
    coord_observe_close(observer);
    pthread_mutex_lock(&t->keeper->mutex);
    t->step = NULL;
}

static void move_to(coord_task *t, coord_session *session)
{
    CHECK(t->step == NULL && !is_watching(t));
    t->has_moved = t->session != NULL;
    session_unref(t->session);
    t->session = session_ref(session);
    t->is_due = true;
    t->revision = t->changed_revision = t->instance = 0;
    t->pause_ms = KEEPER_PAUSE_MS_MIN;
    keeper_task_set_error(t, COORD_ERR_UNAVAILABLE, "it is not set up in this session yet");
}

static void finish(coord_task *t)
{
    move_to(t, NULL);
    list_remove(&t->place);
    t->keeper->tasks_count--;
    task_unref(t);
}

/* Starts the task's next call, if it needs one. The task may be freed afterwards. */
static void advance(coord_task *t)
{
    coord_keeper *k = t->keeper;
    if (t->step != NULL)
        return;
    if (is_watching(t) && (t->is_closed || t->session != k->current))
        unwatch(t);
    if (t->session != k->current)
        move_to(t, k->current);
    bool has_session = coord_session_state_now(t->session) < COORD_SESSION_EXPIRED;
    if (t->is_closed) {
        if (!has_session || t->instance == 0 || k->closed || !run(t, &t->kind->remove))
            finish(t);
    } else if (has_session && !is_watching(t)) {
        (void)run(t, &t->kind->open);
    } else if (has_session && t->kind->update.begin != NULL &&
               (t->is_due || t->changed_revision > t->revision)) {
        t->is_due = false;
        keeper_task_fall_behind(t);
        (void)run(t, &t->kind->update);
    }
}

/* Marks the task for another attempt. Records and reports the error, unless it is an expiry, which
 * the keeper handles, a cancel, or a write with an unknown outcome. */
static void note_failure(coord_task *t, coord_error e, const char *detail)
{
    t->is_due = true;
    if (e == COORD_ERR_EXPIRED || e == COORD_ERR_CANCELLED || e == COORD_ERR_MAYBE_APPLIED)
        return;
    keeper_task_set_error(t, e, detail);
    keeper_report_path(t->keeper, e, t->path, detail);
}

static void on_done(void *context, const coord_result *result)
{
    coord_task *t = context;
    coord_keeper *k = keeper_enter(t->keeper);
    const struct task_step *step = t->step;
    if (step == &t->kind->open) {
        t->watch = result->watch;
        t->observer = result->observer;
    }
    coord_error e = step->take != NULL ? step->take(t, result) : result->error;
    t->step = NULL;
    if (e != COORD_OK)
        note_failure(t, e, result->detail);
    else if (step == &t->kind->update)
        t->pause_ms = KEEPER_PAUSE_MS_MIN;
    if (e == COORD_OK || t->session != k->current || !run(t, &pausing))
        advance(t);
    keeper_leave(k);
}

/* ---- for the kinds ---- */

coord_error keeper_task_watch(struct call *c, coord_task *t, uint32_t what,
                              coord_watch_callback *callback)
{
    c->result.watch = watch_new(c, what, callback, t);
    call_then(c, watch_opened);
    return watch_register(c, c->result.watch, 0);
}

void keeper_task_changed(coord_task *t, const coord_event *event)
{
    if (event_is_covered(event, t->revision))
        return;
    t->is_due |= event->kind == COORD_EVENT_RESYNC; /* it may have the revision of the update */
    t->changed_revision = event->revision;
    end_pause(t);
    advance(t);
}

void keeper_task_update(coord_task *t)
{
    t->is_due = true;
    end_pause(t);
    advance(t);
}

bool keeper_task_callback_begin(coord_task *t)
{
    if (t->is_closed || dispatch_is_stopped(&t->keeper->client->dispatch))
        return false;
    t->references++;
    t->calls_back = true;
    keeper_callback_begin(t->keeper);
    return true;
}

void keeper_task_callback_end(coord_task *t)
{
    keeper_callback_end(t->keeper);
    t->calls_back = false;
    task_unref(t);
}

/* ---- for the keeper ---- */

/* Makes the task choose its next step soon, without releasing the mutex. Returns false if the task
 * has no call in flight and cannot start one. */
static bool wake(coord_task *t)
{
    end_pause(t);
    if (t->session == NULL && !t->is_closed)
        move_to(t, t->keeper->current);
    return t->step != NULL || (t->session != NULL && run(t, &requeuing));
}

void keeper_tasks_move(coord_keeper *k)
{
    for (struct list *at = k->tasks.next; at != &k->tasks; at = at->next)
        (void)wake(container_of(at, coord_task, place));
}

/* Deletes the task's node without waiting for the answer. The end of the session would delete it
 * too. But that end is sent only when a cancelled campaign has its answer, which may wait behind a
 * large message until the process has gone. */
static void remove_without_waiting(coord_task *t)
{
    struct call *c = call_new(NULL, NULL);
    c->essential = true;
    coord_error e = call_begin_path(c, t->session, t->path, COORD_FOREVER);
    (void)call_run(c, e != COORD_OK ? e : t->kind->remove.begin(c, t));
}

void keeper_tasks_close(coord_keeper *k)
{
    for (struct list *at; (at = list_first(&k->tasks)) != NULL;) {
        coord_task *t = container_of(at, coord_task, place);
        list_remove(at);
        if (t->instance != 0)
            remove_without_waiting(t);
        t->is_closed = true;
        if (!wake(t))
            advance(t);
    }
}

/* ---- the public calls ---- */

static coord_error add(coord_keeper *k, const char *path, const coord_task *from,
                       struct slice value, coord_task **ret_task)
{
    if (k->closed || atomic_load(&k->client->closing))
        return fail(COORD_ERR_CANCELLED, "the keeper or its client is closed");
    if (k->tasks_count == KEEPER_TASKS_MAX)
        return fail(COORD_ERR_QUOTA, "the limit is %d tasks per keeper", KEEPER_TASKS_MAX);
    coord_task *t = check_malloc(sizeof *t);
    *t = *from;
    t->references = ret_task != NULL ? 2 : 1;
    t->keeper = keeper_ref(k);
    t->path = check_strdup(path);
    t->length = value.length;
    t->bytes = value.length > 0 ? check_strndup((const char *)value.data, value.length) : NULL;
    list_init(&t->place);
    list_append(&k->tasks, &t->place);
    k->tasks_count++;
    k->reports.are_wanted = true;
    if (ret_task != NULL) /* before the first callback, which may use it */
        *ret_task = t;
    (void)wake(t);
    detail_clear();
    return COORD_OK;
}

coord_error keeper_task_start(coord_keeper *k, const char *path, const coord_task *from,
                              struct slice value, coord_task **ret_task)
{
    if (k == NULL)
        return fail_null("keeper");
    coord_error e = check_process(k->client);
    if (e == COORD_OK)
        e = keeper_check_path(k, path);
    if (e != COORD_OK)
        return e;
    e = add(keeper_enter(k), path, from, value, ret_task);
    keeper_leave(k);
    return e;
}

/* Returns whether the task has waited for an update for more than half a lease. The library repeats
 * a throttled read for ever, so only the time shows that a task is stale. Half a lease lets the
 * application learn of it within one lease. */
static bool is_late(const coord_task *t)
{
    int64_t since_ns =
        t->observer != NULL ? observer_behind_since_ns(t->observer) : t->behind_since_ns;
    if (since_ns == 0)
        return false;
    pthread_mutex_lock(&t->session->mutex);
    int64_t lease_ns = ms_to_ns(client_session_ttl_ms(t->session->pure));
    pthread_mutex_unlock(&t->session->mutex);
    return now_ns() - since_ns > lease_ns / 2;
}

static coord_error error_of(const coord_task *t)
{
    coord_keeper *k = t->keeper;
    coord_session_state state = coord_session_state_now(k->current);
    if (k->closed || atomic_load(&k->client->closing))
        return fail(COORD_ERR_CANCELLED, "the keeper or its client is closed");
    if (state >= COORD_SESSION_EXPIRED)
        return keeper_no_session(k);
    if (state != COORD_SESSION_SAFE)
        return fail(COORD_ERR_JEOPARDY, "the session's lease was not renewed in time");
    if (t->session != k->current)
        return fail(COORD_ERR_UNAVAILABLE, "it is not set up in this session yet");
    if (t->error == COORD_OK && is_late(t))
        return fail(
            COORD_ERR_UNAVAILABLE,
            "its update has waited for half a lease; the cell may be throttling this client");
    detail_clear();
    return t->error == COORD_OK ? COORD_OK : fail(t->error, "%s", t->detail);
}

coord_error coord_task_error(const coord_task *task)
{
    if (task == NULL)
        return fail_null("task");
    coord_error e = check_process(task->keeper->client);
    if (e != COORD_OK)
        return e;
    pthread_mutex_lock(&task->keeper->mutex);
    e = error_of(task);
    pthread_mutex_unlock(&task->keeper->mutex);
    return e;
}

static void await_callback(coord_task *t)
{
    UNCANCELLABLE;
    coord_keeper *k = t->keeper;
    while (t->calls_back && !dispatch_is_current(&k->client->dispatch))
        pthread_cond_wait(&k->changed, &k->mutex);
}

void coord_task_close(coord_task *task)
{
    if (task == NULL || client_is_inherited(task->keeper->client))
        return;
    coord_keeper *k = keeper_enter(task->keeper);
    if (!task->is_closed) {
        task->is_closed = true;
        end_pause(task);
        advance(task);
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the caller's reference keeps the task */
    await_callback(task);
    task_unref(task);
    keeper_leave(k);
}
