/* call.c - a blocking call: submits, waits, and says what came of it.
 *
 * The pure session ends every call at its deadline, so a waiter needs no timed
 * wait. What the caller is to get is copied by `take` while the answer is there,
 * in whichever thread that is. It waits without the session's mutex, which whoever
 * wakes it still holds. */
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "libcoord/base/check.h"
#include "libcoord/src/inner.h"
#include "libcoord/src/io/unreached.h"

_Static_assert((int)COORD_OK == (int)ERR_OK && (int)COORD_ERR_INVALID == (int)ERR_INVALID &&
                   (int)COORD_ERR_EXPIRED == (int)ERR_EXPIRED &&
                   (int)COORD_ERR_UNSUPPORTED == (int)ERR_UNSUPPORTED,
               "one table of outcomes");

int64_t deadline_of(int64_t timeout_ms)
{
    const int64_t century_ms = INT64_C(100) * 366 * 24 * 3600 * 1000;
    if (timeout_ms < 0 || timeout_ms > century_ms)
        return NEVER_NS;
    return now_ns() + ms_to_ns(timeout_ms);
}

struct call call_begin(struct coord_session *session, int64_t deadline_ms)
{
    struct call c = {.session = session, .deadline_ns = deadline_of(deadline_ms)};
    CHECK(!client_is_inherited(session->client)); /* whoever forgot to look would hang at times */
    pthread_mutex_lock(&session->mutex);
    c.cancels_count = session->cancels_count;
    pthread_mutex_unlock(&session->mutex);
    return c;
}

struct call call_begin_part(const struct call *whole, struct coord_session *session,
                            int64_t deadline_ms)
{
    struct call c = call_begin(session, deadline_ms);
    if (whole != NULL)
        c.cancels_count = whole->cancels_count;
    return c;
}

static const char *detail_of(const struct client_effect *e)
{
    if (e->status == ERR_EXPIRED)
        return e->maybe_applied ? "the session expired; the call may have been applied"
                                : "the session expired; the call was not applied";
    if (e->answer != NULL && e->answer->message[0] != '\0')
        return e->answer->message;
    return err_text(e->status);
}

/* The caller stopped waiting, at its deadline or after a cancel. */
static void explain_unanswered(struct coord_session *s, struct waiter *w)
{
    if (s->stream == NULL || s->begins)
        unreached_explain(s->client, s->why, w->detail);
    else if (w->queues)
        (void)snprintf(w->detail, sizeof w->detail, "the lock was not granted before the timeout");
    else
        (void)snprintf(w->detail, sizeof w->detail, "the leader at %.200s did not answer in time",
                       s->conn->text);
}

void waiter_detail(struct coord_session *s, struct waiter *w, const struct client_effect *e)
{
    bool is_local = e->answer == NULL;
    if (is_local && (e->status == ERR_TIMEOUT || e->status == ERR_MAYBE_APPLIED))
        explain_unanswered(s, w);
    else if (is_local && e->status == ERR_QUOTA)
        (void)snprintf(w->detail, sizeof w->detail, "the limit is %d watches per session",
                       CLIENT_SESSION_WATCHES_MAX);
    else if (is_local && e->status == ERR_TOO_LARGE)
        (void)snprintf(w->detail, sizeof w->detail, "request: is larger than the limit of %d bytes",
                       CLIENT_SESSION_CALL_BYTES_MAX);
    else if (is_local && e->status == ERR_THROTTLED)
        (void)snprintf(w->detail, sizeof w->detail,
                       "the cell is overloaded, or the session has reached its limit of %d writes, "
                       "%d reads or %d bytes in flight",
                       CLIENT_SESSION_OUTSTANDING_MAX, CLIENT_SESSION_READS_MAX,
                       CLIENT_SESSION_OUTSTANDING_BYTES_MAX);
    else
        (void)snprintf(w->detail, sizeof w->detail, "%s", detail_of(e));
}

void waiter_answered(struct coord_session *s, struct waiter *w, const struct client_effect *e)
{
    list_remove(&w->link);
    if (w->answered != NULL) {
        w->answered(w, e);
        return;
    }
    w->status = e->status;
    if (e->status != ERR_OK)
        waiter_detail(s, w, e);
    if ((e->status == ERR_OK || w->take_refused) && w->take != NULL && e->answer != NULL)
        w->take(w->context, e->answer);
    if (e->answer != NULL)
        w->behind = atomic_load(&s->last_event);
    if (w->cached && e->answer != NULL)
        s->cached_behind = w->behind;
    CHECK(sem_post(&w->woken) == 0);
}

static coord_error outcome(const struct waiter *w)
{
    CHECK(w->status != ERR_NOT_LEADER);
    if (w->status != ERR_OK)
        return fail((coord_error)w->status, "%s", w->detail);
    detail_clear(); /* an earlier request of the same call may have failed, as in coord_open */
    return COORD_OK;
}

static bool is_release(const struct client_event *event)
{
    return event->kind == CLIENT_EVENT_LET_GO ||
           (event->kind == CLIENT_EVENT_SUBMIT_WRITE &&
            event->write->op_case == COORD__V1__WRITE__OP_RELEASE);
}

static void give_up(struct coord_session *s, const struct waiter *w)
{
    struct client_event event = {.kind = CLIENT_EVENT_GIVE_UP, .token = (uint64_t)(uintptr_t)w};
    session_step(s, &event);
}

/* A cancel that comes before the call is sent keeps it from being sent; but not a Release, for
 * whose lock nobody would ask again: its caller just waits no longer. */
static coord_error submit_waiter(const struct call *c, struct client_event *event, struct waiter w)
{
    struct coord_session *s = c->session;
    CHECK(sem_init(&w.woken, 0, 0) == 0);
    event->token = (uint64_t)(uintptr_t)&w;
    event->deadline_ns = c->deadline_ns;
    w.queues = event->kind == CLIENT_EVENT_SUBMIT_WRITE &&
               event->write->op_case == COORD__V1__WRITE__OP_ACQUIRE && event->write->acquire->wait;
    pthread_mutex_lock(&s->mutex);
    bool cancelled = s->cancels_count != c->cancels_count;
    bool waits = !s->closed && (!cancelled || is_release(event));
    if (waits) {
        list_append(&s->waiters, &w.link);
        session_step(s, event);
        if (cancelled)
            give_up(s, &w);
    } else {
        w.status = s->closed ? ERR_EXPIRED : ERR_CANCELLED;
    }
    pthread_mutex_unlock(&s->mutex);
    while (waits && sem_wait(&w.woken) != 0)
        CHECK(errno == EINTR);
    CHECK(sem_destroy(&w.woken) == 0);
    event->token = 0; /* it named this frame */
    dispatch_await(&s->client->dispatch, w.behind, c->deadline_ns);
    return outcome(&w);
}

static coord_error submit(const struct call *c, struct client_event *event, call_take *take,
                          void *context)
{
    return submit_waiter(c, event, (struct waiter){.take = take, .context = context});
}

coord_error call_write_refused(const struct call *c, const Coord__V1__Write *write, call_take *take,
                               void *context)
{
    struct client_event event = {.kind = CLIENT_EVENT_SUBMIT_WRITE, .write = write};
    return submit_waiter(c, &event,
                         (struct waiter){.take = take, .context = context, .take_refused = true});
}

coord_error call_write(const struct call *c, const Coord__V1__Write *write, call_take *take,
                       void *context)
{
    struct client_event event = {.kind = CLIENT_EVENT_SUBMIT_WRITE, .write = write};
    return submit(c, &event, take, context);
}

coord_error call_let_go(const struct call *c, const Coord__V1__Write *write)
{
    struct client_event event = {.kind = CLIENT_EVENT_LET_GO, .write = write};
    return submit(c, &event, NULL, NULL);
}

coord_error call_read(const struct call *c, const Coord__V1__Read *read, call_take *take,
                      void *context)
{
    struct client_event event = {.kind = CLIENT_EVENT_SUBMIT_READ, .read = read};
    return submit(c, &event, take, context);
}

coord_error call_read_cached(const struct call *c, const Coord__V1__Read *read, call_take *take,
                             void *context)
{
    struct client_event event = {.kind = CLIENT_EVENT_SUBMIT_READ, .read = read};
    return submit_waiter(c, &event,
                         (struct waiter){.take = take, .context = context, .cached = true});
}

coord_error call_read_refused(const struct call *c, const Coord__V1__Read *read, call_take *take,
                              void *context)
{
    struct client_event event = {.kind = CLIENT_EVENT_SUBMIT_READ, .read = read};
    return submit_waiter(c, &event,
                         (struct waiter){.take = take, .context = context, .take_refused = true});
}

coord_error call_watch(const struct call *c, const Coord__V1__Watch *watch, call_take *take,
                       void *context)
{
    struct client_event event = {.kind = CLIENT_EVENT_WATCH, .watch = watch};
    return submit(c, &event, take, context);
}

coord_error call_close(const struct call *c)
{
    struct client_event event = {.kind = CLIENT_EVENT_CLOSE};
    return submit(c, &event, NULL, NULL);
}

/* Not through a waiter: it asks the servers nothing. The wait is cut into pieces,
 * since nobody signals a deadline here; it is rare. */
static void wait_a_little(struct coord_session *s)
{
    struct timespec until;
    CHECK(clock_gettime(CLOCK_MONOTONIC, &until) == 0);
    until.tv_nsec += 50 * NS_PER_MS;
    if (until.tv_nsec >= NS_PER_S) {
        until.tv_nsec -= NS_PER_S;
        until.tv_sec++;
    }
    (void)pthread_cond_timedwait(&s->changed, &s->mutex, &until);
}

coord_error call_until_safe(const struct call *c)
{
    struct coord_session *s = c->session;
    coord_error e = COORD_OK;
    pthread_mutex_lock(&s->mutex);
    while (client_session_safe_ns(s->pure, now_ns()) == 0) {
        if (s->closed || s->state == COORD_SESSION_EXPIRED || s->state == COORD_SESSION_ENDED)
            e = COORD_ERR_EXPIRED;
        else if (s->cancels_count != c->cancels_count)
            e = COORD_ERR_CANCELLED;
        else if (c->deadline_ns <= now_ns())
            e = COORD_ERR_TIMEOUT;
        if (e != COORD_OK)
            break;
        wait_a_little(s);
    }
    pthread_mutex_unlock(&s->mutex);
    return e;
}
