/* request.c - sends a call's request through the session, and explains the outcome. */
#include <stdio.h>

#include "libcoord/base/check.h"
#include "libcoord/src/api/call.h"
#include "libcoord/src/io/unreached.h"
#include "libcoord/src/session/session_outage.h"

_Static_assert((int)COORD_OK == (int)ERR_OK && (int)COORD_ERR_INVALID == (int)ERR_INVALID &&
                   (int)COORD_ERR_EXPIRED == (int)ERR_EXPIRED &&
                   (int)COORD_ERR_UNSUPPORTED == (int)ERR_UNSUPPORTED,
               "one table of outcomes");

static const char incomplete[] = "the server's answer is incomplete";

unsigned answer_cause(const Coord__V1__Answer *a)
{
    switch (a->reason) {
    case COORD__V1__ANSWER__REASON__UNSAID:
        /* The only other CANCELLED answers an acquire that has no caller any more. */
        if (client_status_of(a) == ERR_CANCELLED)
            return CAUSE_UNSAID | CAUSE_KILLED;
        return client_status_of(a) != ERR_OK ? CAUSE_UNSAID : 0;
    case COORD__V1__ANSWER__REASON__UNKNOWN_REQUEST:
        return CAUSE_UNKNOWN_REQUEST;
    case COORD__V1__ANSWER__REASON__SESSION_KILLED:
        return CAUSE_KILLED;
    case COORD__V1__ANSWER__REASON__NO_PARENT:
        return CAUSE_NO_PARENT;
    case COORD__V1__ANSWER__REASON__GATE_HELD:
        return CAUSE_GATE_HELD;
    case COORD__V1__ANSWER__REASON__PERMIT_HELD:
        return CAUSE_PERMIT_HELD;
    case COORD__V1__ANSWER__REASON__TOO_MANY_CHILDREN:
        return CAUSE_TOO_MANY_CHILDREN;
    case COORD__V1__ANSWER__REASON__NO_SUCCESSOR:
        return CAUSE_SUCCESSOR;
    default:
        return 0;
    }
}

/* This library gives each request a kind, so a server that finds none does not know it. */
static const char *message_of(const Coord__V1__Answer *a)
{
    return answer_cause(a) == CAUSE_UNKNOWN_REQUEST
               ? "the server runs an older release, which does not know this request"
               : a->message;
}

static const char *detail_of(const struct client_effect *e)
{
    if (e->status == ERR_EXPIRED)
        return e->maybe_applied ? "the session expired; the call may have been applied"
                                : "the session expired; the call was not applied";
    if (e->answer != NULL && e->answer->message[0] != '\0')
        return message_of(e->answer);
    return err_text(e->status);
}

bool session_had_outage(struct coord_session *s, int64_t since_ns)
{
    pthread_mutex_lock(&s->mutex);
    bool had_outage = client_session_had_outage(s->pure, since_ns, now_ns());
    pthread_mutex_unlock(&s->mutex);
    return had_outage;
}

/* Records why the session's call got no answer. A wait for a lock continues across a change of
 * leader, so only an outage at its end counts. For any other call, a wait of more than STALLED_MS
 * counts as an outage too. */
static void note_unanswered(struct coord_session *s, const struct call *c)
{
    enum { STALLED_MS = 3000 }; /* other clients' caches can delay a write by about 2 s */
    int64_t now = now_ns(), since_ns = c->queues ? now : c->began_ns;
    bool had_outage =
        now - since_ns > ms_to_ns(STALLED_MS) || client_session_had_outage(s->pure, since_ns, now);
    s->unanswered_ns = now;
    s->unanswered = call_is_cancelled(c) ? UNANSWERED_CANCELLED
                    : had_outage         ? UNANSWERED_IN_OUTAGE
                    : c->queues          ? UNANSWERED_NONE
                                         : UNANSWERED_TOO_SLOW;
}

/* Writes the error detail of a call whose caller stopped waiting, at its deadline or after a
 * cancel. */
static void explain_unanswered(struct coord_session *s, struct call *c)
{
    if (!c->essential)
        note_unanswered(s, c);
    if (call_is_cancelled(c))
        (void)snprintf(c->detail, sizeof c->detail, "cancelled; the call may still be applied");
    else if (s->transport->explain(s, c->detail) && c->queues)
        (void)snprintf(c->detail, sizeof c->detail, "the lock was not granted before the timeout");
}

static void explain(struct coord_session *s, struct call *c, const struct client_effect *e)
{
    bool is_local = e->answer == NULL;
    char refusal[DETAIL_BYTES];
    if (is_local && (e->status == ERR_TIMEOUT || e->status == ERR_MAYBE_APPLIED))
        explain_unanswered(s, c);
    else if (e->status == ERR_EXPIRED && epoch_is_after(atomic_load(&s->client->epoch), s->id))
        (void)snprintf(c->detail, sizeof c->detail,
                       "%s; the cell has been restored or recovered, and is in epoch %" PRIu64,
                       detail_of(e), atomic_load(&s->client->epoch));
    else if (e->status == ERR_EXPIRED && s->closing && !c->essential)
        (void)snprintf(c->detail, sizeof c->detail, "the session was closed; the call %s applied",
                       e->maybe_applied ? "may have been" : "was not");
    else if (e->status == ERR_EXPIRED && unreached_refusal(s->client, refusal))
        (void)snprintf(c->detail, sizeof c->detail, "%s; %.190s", detail_of(e), refusal);
    else if (is_local && e->status == ERR_QUOTA)
        (void)snprintf(c->detail, sizeof c->detail, "the limit is %d watches per session",
                       CLIENT_SESSION_WATCHES_MAX);
    else if (is_local && e->status == ERR_TOO_LARGE)
        (void)snprintf(c->detail, sizeof c->detail, "request: is larger than the limit of %d bytes",
                       CLIENT_SESSION_CALL_BYTES_MAX);
    else if (is_local && e->status == ERR_THROTTLED)
        (void)snprintf(c->detail, sizeof c->detail,
                       "the cell is overloaded, the client is above its rate quota, or the session "
                       "has reached its limit of %d writes, "
                       "%d reads or %d bytes in flight",
                       CLIENT_SESSION_OUTSTANDING_MAX, CLIENT_SESSION_READS_MAX,
                       CLIENT_SESSION_OUTSTANDING_BYTES_MAX);
    else
        (void)snprintf(c->detail, sizeof c->detail, "%s", detail_of(e));
}

coord_error call_odd_answer(void)
{
    return fail(COORD_ERR_INTERNAL, "%s", incomplete);
}

coord_error call_take_answer(struct call *c, const Coord__V1__Answer *answer, call_take *take)
{
    coord_error e = (coord_error)client_status_of(answer);
    c->result.revision = answer->revision;
    if (c->span != 0)
        span_note(c->client, c->span, answer->confirmed_term, answer->revision);
    if (e != COORD_OK)
        return fail_for(answer_cause(answer), e, "%s", message_of(answer));
    return take == NULL || take(c, answer) ? COORD_OK : call_odd_answer();
}

void call_end_with_answer(struct call *c, const Coord__V1__Answer *answer)
{
    coord_error e = (coord_error)client_status_of(answer);
    c->result.revision = answer->revision;
    if (e != COORD_OK) {
        c->cause = answer_cause(answer);
        (void)snprintf(c->detail, sizeof c->detail, "%s", message_of(answer));
    } else if (c->take != NULL && !c->take(c, answer)) {
        e = COORD_ERR_INTERNAL;
        (void)snprintf(c->detail, sizeof c->detail, "%s", incomplete);
    }
    call_wait_end(c, e);
}

void call_answered(struct call *c, const struct client_effect *e)
{
    static const Coord__V1__Answer empty = COORD__V1__ANSWER__INIT;
    const Coord__V1__Answer *answer = e->answer != NULL ? e->answer : &empty;
    struct coord_session *s = c->session;
    coord_error status = (coord_error)e->status;
    CHECK(e->status != ERR_NOT_LEADER);
    c->result.revision = answer->revision;
    if (c->span != 0)
        span_note(c->client, c->span, answer->confirmed_term, answer->revision);
    if (status != COORD_OK) {
        explain(s, c, e);
        c->cause = answer_cause(answer);
        if ((c->cause & CAUSE_KILLED) != 0) /* the pure session does not learn that from here */
            atomic_store(&s->is_killed, true);
        if (c->takes_refusals && e->answer != NULL)
            (void)c->take(c, answer);
    } else if (c->take != NULL && !c->take(c, answer)) {
        status = COORD_ERR_INTERNAL;
        (void)snprintf(c->detail, sizeof c->detail, "%s", incomplete);
    }
    if (e->answer != NULL)
        c->behind = atomic_load(&s->last_event);
    if (c->cached && e->answer != NULL)
        s->cached_behind = c->behind;
    call_wait_end(c, status);
}

static bool is_release(const struct client_event *event)
{
    return event->kind == CLIENT_EVENT_LET_GO || event->kind == CLIENT_EVENT_CLOSE ||
           (event->kind == CLIENT_EVENT_SUBMIT_WRITE &&
            event->write->op_case == COORD__V1__WRITE__OP_RELEASE);
}

/* True if the calling thread should read the answer itself. Only a read is answered so quickly that
 * saving a wake-up matters. */
static bool reads_own_answer(const struct call *c, const struct client_event *event)
{
    const struct coord_session *s = c->session;
    return !c->is_async && event->kind == CLIENT_EVENT_SUBMIT_READ && s->stream != NULL &&
           !s->route.begins && list_empty(&s->calls.waiters);
}

/* A cancelled call sends nothing more, except a release or a close, which the application cannot
 * repeat. */
coord_error call_submit(struct call *c, struct client_event *event)
{
    struct coord_session *s = c->session;
    event->token = (uint64_t)(uintptr_t)c;
    event->deadline_ns = c->deadline_ns;
    c->cached = event->kind == CLIENT_EVENT_SUBMIT_READ && event->read->cache;
    c->queues = event->kind == CLIENT_EVENT_SUBMIT_WRITE &&
                event->write->op_case == COORD__V1__WRITE__OP_ACQUIRE &&
                event->write->acquire->wait;
    pthread_mutex_lock(&s->mutex);
    coord_error refusal = call_refusal(c);
    if (refusal != COORD_OK && (s->closed || !is_release(event))) {
        pthread_mutex_unlock(&s->mutex);
        return refusal;
    }
    if (event->kind == CLIENT_EVENT_CLOSE)
        s->closing = true;
    if (reads_own_answer(c, event))
        c->borrowed = stream_borrow(s->stream);
    s->is_patient |= event->patience_ns != 0;
    c->wait = WAIT_ANSWER;
    call_wait_begin(c);
    session_step(s, event);
    if (refusal != COORD_OK)
        call_give_up(c);
    return call_wait_unlock(c);
}

static coord_error submit_in_span(struct call *c, struct client_event event)
{
    Coord__V1__Confirmation confirmation = span_ask(c->client, c->span);
    Coord__V1__Read read;
    Coord__V1__Watch watch;
    event.patience_ns = span_patience_ns(c);
    if (event.kind == CLIENT_EVENT_SUBMIT_READ && confirmation_covers(event.read)) {
        read = *event.read;
        read.confirmation = &confirmation;
        event.read = &read;
    } else if (event.kind == CLIENT_EVENT_WATCH) {
        watch = *event.watch;
        watch.confirmation = &confirmation;
        event.watch = &watch;
    }
    return c->session->transport->submit(c, &event);
}

static coord_error submit(struct call *c, struct client_event *event, call_take *take)
{
    c->take = take;
    c->span = span_current();
    if (c->span != 0 && !client_is_byzantine(c->client))
        return submit_in_span(c, *event);
    return c->session->transport->submit(c, event);
}

coord_error call_write(struct call *c, const Coord__V1__Write *write, call_take *take)
{
    struct client_event event = {.kind = CLIENT_EVENT_SUBMIT_WRITE,
                                 .write = write,
                                 .in_order = c->in_order,
                                 .holds_another = c->holds_another};
    return submit(c, &event, take);
}

coord_error call_let_go(struct call *c, const Coord__V1__Write *write)
{
    struct client_event event = {.kind = CLIENT_EVENT_LET_GO, .write = write};
    return submit(c, &event, NULL);
}

coord_error call_read(struct call *c, const Coord__V1__Read *read, call_take *take)
{
    struct client_event event = {
        .kind = CLIENT_EVENT_SUBMIT_READ, .read = read, .always = c->essential};
    return submit(c, &event, take);
}

coord_error call_watch(struct call *c, const Coord__V1__Watch *watch, call_take *take)
{
    struct client_event event = {.kind = CLIENT_EVENT_WATCH, .watch = watch};
    return submit(c, &event, take);
}

coord_error call_close(struct call *c)
{
    struct client_event event = {.kind = CLIENT_EVENT_CLOSE};
    return submit(c, &event, NULL);
}
