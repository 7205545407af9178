/* session_give_up.c - when a caller waits no longer: at the deadline, or by its own
 * wish. What was sent goes on without it. */
#include "libcoord/base/check.h"
#include "libcoord/src/session/session_internal.h"

/* A campaign that is given up may have been won already: then its value goes with the lock, in
 * one entry. It has to come before the Cancel, which would leave the value there. In line it does
 * nothing. */
static void resign(struct client_session *s, const struct client_call *acquire)
{
    /* Not in the arena: the values of all campaigns that end in one step may exceed it. */
    Coord__V1__Request *asked =
        coord__v1__request__unpack(NULL, acquire->body_length, acquire->body);
    CHECK(asked != NULL); /* it was packed here */
    Coord__V1__Release m = COORD__V1__RELEASE__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    m.path = asked->write->acquire->path;
    m.handle = asked->write->acquire->handle;
    m.instance = asked->write->acquire->instance;
    m.clear_content = 1;
    write.op_case = COORD__V1__WRITE__OP_RELEASE;
    write.release = &m;
    struct client_call *c = client_call_new(CLIENT_FIELD_WRITE, &write.base);
    c->kind = CLIENT_CALL_RELEASE;
    client_call_submit(s, c, &s->urgent);
    coord__v1__request__free_unpacked(asked, NULL);
}

/* The resignation clears nothing if the grant comes after it, or if a revocation has released the
 * lock before. Otherwise the condition of this write fails. */
void client_retract(struct client_session *s, const Coord__V1__Sequencer *grant)
{
    if (client_over(s))
        return;
    Coord__V1__Condition condition = COORD__V1__CONDITION__INIT;
    Coord__V1__Put m = COORD__V1__PUT__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    condition.content_generation = grant->generation;
    m.path = grant->path;
    m.condition = &condition;
    write.op_case = COORD__V1__WRITE__OP_PUT;
    write.put = &m;
    struct client_call *c = client_call_new(CLIENT_FIELD_WRITE, &write.base);
    c->kind = CLIENT_CALL_RELEASE; /* idempotent, and retried in the same way */
    client_call_submit(s, c, &s->urgent);
    if (s->closing) { /* ahead of the EndSession */
        list_remove(&c->link);
        list_prepend(&s->urgent, &c->link);
    }
}

void client_late_grant(struct client_session *s, const struct client_call *c,
                       const Coord__V1__Answer *answer)
{
    bool elected =
        c->elects && answer != NULL && answer->body_case == COORD__V1__ANSWER__BODY_GRANTED;
    client_effect_add(s, CLIENT_EFFECT_LATE_GRANT)->answer = elected ? answer : NULL;
    if (elected)
        client_retract(s, answer->granted);
}

static void cancel(struct client_session *s, struct client_call *acquire)
{
    if (acquire->elects)
        resign(s, acquire);
    Coord__V1__Cancel m = COORD__V1__CANCEL__INIT;
    m.acquire_seq = acquire->seq;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    write.op_case = COORD__V1__WRITE__OP_CANCEL;
    write.cancel = &m;
    struct client_call *c = client_call_new(CLIENT_FIELD_WRITE, &write.base);
    c->kind = CLIENT_CALL_CANCEL;
    c->acquire = acquire;
    acquire->cancel = c;
    client_call_submit(s, c, &s->urgent);
}

void client_call_abandon_acquire(struct client_session *s, struct client_call *c, enum err status)
{
    if (c->cancel != NULL)
        return; /* given up before */
    /* Whatever the servers make of it, it will not be held: if it was sent, the
     * Cancel sees to that. So the caller can be told "no" at once. */
    bool refused = c->answered && c->status != ERR_OK;
    client_call_tell(s, c, status, NULL);
    if (c->seq == 0 || refused) {
        client_call_free(s, c);
        return;
    }
    cancel(s, c);
    if (c->answered && c->elects)
        client_late_grant(s, c, client_answer_unpack(s, &c->kept));
}

/* The caller waits no longer; `status` if nothing can have come of it. */
void client_call_abandon(struct client_session *s, struct client_call *c, enum err status)
{
    c->deadline_ns = NEVER_NS;
    switch (c->kind) {
    case CLIENT_CALL_READ:
        client_call_tell(s, c, status, NULL);
        client_call_free(s, c);
        break;
    case CLIENT_CALL_ACQUIRE:
        client_call_abandon_acquire(s, c, status);
        break;
    case CLIENT_CALL_WRITE:
        client_call_tell(s, c, c->seq == 0 ? status : ERR_MAYBE_APPLIED, NULL);
        if (c->seq == 0 || c->answered)
            client_call_free(s, c);
        break;
    case CLIENT_CALL_RELEASE:
    case CLIENT_CALL_CANCEL:
    case CLIENT_CALL_END:
        client_call_tell(s, c, ERR_MAYBE_APPLIED, NULL);
        if (c->answered)
            client_call_free(s, c);
        break;
    }
}

static bool give_up_in(struct client_session *s, struct list *calls, uint64_t token)
{
    for (struct list *at = calls->next; at != calls; at = at->next) {
        struct client_call *c = container_of(at, struct client_call, link);
        if (c->token == token) {
            client_call_abandon(s, c, ERR_CANCELLED);
            return true;
        }
    }
    return false;
}

void client_call_give_up(struct client_session *s, uint64_t token)
{
    struct list *lists[] = {&s->urgent, &s->queue, &s->sent, &s->read_queue, &s->reads};
    for (size_t i = 0; token != 0 && i < sizeof lists / sizeof lists[0]; i++)
        if (give_up_in(s, lists[i], token))
            return;
}

/* What an overloaded cell refused, or was not even asked, is told so. */
static enum err too_late(const struct client_session *s, const struct client_call *c)
{
    bool held = s->link == CLIENT_LINK_ATTACHED && c->seq == 0 && client_is_held(s);
    return c->refused || held ? ERR_THROTTLED : ERR_TIMEOUT;
}

/* A message whose links keep breaking begins anew each time. That is no progress. */
static void put_off_deadline(const struct client_session *s, struct client_call *c)
{
    enum { LINKS_MAX = 16 }; /* the search for a new leader may take several */
    if (c->patience_ns == 0 || s->progress_ns == 0)
        return;
    if (c->first_link == 0)
        c->first_link = s->link_number;
    if (s->link_number - c->first_link < LINKS_MAX)
        c->deadline_ns = ns_max(c->deadline_ns, s->progress_ns + c->patience_ns);
}

static void deadlines_in(struct client_session *s, struct list *calls)
{
    for (struct list *at = calls->next, *next; at != calls; at = next) {
        next = at->next;
        struct client_call *c = container_of(at, struct client_call, link);
        if (c->token == 0)
            continue;
        if (c->deadline_ns <= s->now_ns)
            put_off_deadline(s, c);
        if (c->deadline_ns <= s->now_ns)
            client_call_abandon(s, c, too_late(s, c));
        else
            s->deadline_min_ns = ns_min(s->deadline_min_ns, c->deadline_ns);
    }
}

/* The least deadline is known as a bound only: all calls are walked when that
 * passes, which is once in a call's lifetime and not at every answer. */
void client_calls_tick(struct client_session *s)
{
    if (s->deadline_min_ns > s->now_ns)
        return;
    s->deadline_min_ns = NEVER_NS;
    struct list *lists[] = {&s->sent, &s->urgent, &s->queue, &s->read_queue, &s->reads};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        deadlines_in(s, lists[i]);
    client_watches_tick(s);
}
