/* session_answer.c - what answers do to calls.
 *
 * An answer is told while the session is SAFE. One that comes in jeopardy is kept
 * with its call, which stays where it is, and told when the session is SAFE again. */
#include "libcoord/base/check.h"
#include "libcoord/src/session/session_internal.h"

static bool must_come_through(const struct client_call *c)
{
    return c->kind == CLIENT_CALL_RELEASE || c->kind == CLIENT_CALL_CANCEL ||
           c->kind == CLIENT_CALL_END;
}

/* It was refused before it was ordered: THROTTLED or NO_SPACE; or it was sent again and a
 * server says MAYBE_APPLIED, for a higher seq was applied and no answer to this
 * one is kept. Sent again it needs a new seq then, and also if it was sent just
 * once; else an earlier sending may have been ordered, and it keeps its own. */
static void retry_later(struct client_session *s, struct client_call *c, enum err status)
{
    if (status == ERR_MAYBE_APPLIED)
        c->resent = false;
    c->patience_ns = 0; /* as in wait_again */
    c->bounced = status != ERR_NO_SPACE;
    c->lacks_space = status == ERR_NO_SPACE;
    c->retry_at_ns = s->now_ns + ms_to_ns(CLIENT_SESSION_THROTTLED_MS) * (1 << c->retries);
    /* After a change of leader these may be all that many sessions had under way. */
    if (!must_come_through(c) && c->retries < CLIENT_RETRY_DOUBLINGS_MAX)
        c->retries++;
    s->retry_min_ns = ns_min(s->retry_min_ns, c->retry_at_ns);
}

static bool must_be_retried(const struct client_call *c, enum err status)
{
    bool refused = status == ERR_THROTTLED || status == ERR_NO_SPACE;
    if (must_come_through(c))
        return refused || status == ERR_MAYBE_APPLIED;
    /* Its caller was told MAYBE_APPLIED. Retries would use up the session's limits. */
    if (status == ERR_NO_SPACE && c->kind == CLIENT_CALL_WRITE && c->token == 0)
        return false;
    return refused && c->resent && !client_call_is_read(c);
}

/* Overload: it goes out again as if it had never been sent, if somebody waits for it. */
static bool is_to_wait(const struct client_session *s, const struct client_call *c, enum err status)
{
    return status == ERR_THROTTLED && c->token != 0 && !c->in_order && !s->closing &&
           !must_come_through(c);
}

static void read_again(struct client_session *s, struct client_call *c)
{
    c->answered = false;
    buffer_release(&c->kept);
    list_remove(&c->link);
    list_append(&s->read_queue, &c->link);
}

/* A kept answer would follow the RESYNC for the new rights, and show the state under the old ones.
 * On a new link, `reads` has only kept answers. They go back in their order. */
void client_reads_view_changed(struct client_session *s)
{
    while (!list_empty(&s->reads)) {
        struct client_call *c = container_of(s->reads.previous, struct client_call, link);
        read_again(s, c);
        list_remove(&c->link);
        list_prepend(&s->read_queue, &c->link);
    }
}

static void wait_again(struct client_session *s, struct client_call *c)
{
    c->refused = true;
    c->patience_ns = 0; /* to send it again and again is no progress */
    if (client_call_is_read(c))
        read_again(s, c);
    else
        client_call_renew(s, c, &s->queue);
}

static void acquire_given_up_answered(struct client_session *s, struct client_call *c,
                                      const Coord__V1__Answer *answer)
{
    if (c->status == ERR_OK)
        client_late_grant(s, c, answer);
    bool cancel_unsent = c->cancel != NULL && c->cancel->seq == 0;
    if (c->status != ERR_OK && cancel_unsent) {
        client_call_free(s, c->cancel); /* nothing is left to cancel */
        client_call_free(s, c);
    } else if (c->cancel == NULL) {
        client_call_free(s, c);
    }
    /* Else it stays, and holds `lowest`, until its Cancel is answered. */
}

static void settle(struct client_session *s, struct client_call *c, const Coord__V1__Answer *answer)
{
    if (c->kind == CLIENT_CALL_END && s->parting) {
        client_part_over(s);
    } else if (c->kind == CLIENT_CALL_END) {
        client_finish(s, CLIENT_SESSION_ENDED, ERR_OK, NULL);
    } else if (c->kind == CLIENT_CALL_CANCEL) {
        struct client_call *acquire = c->acquire;
        client_call_tell(s, c, c->status, answer);
        client_call_free(s, c);
        /* A campaign whose resend was refused goes on asking whether it was elected. */
        if (acquire != NULL && !(acquire->elects && acquire->bounced && !acquire->answered))
            client_call_free(s, acquire);
    } else if (c->kind == CLIENT_CALL_ACQUIRE && c->token == 0) {
        acquire_given_up_answered(s, c, answer);
    } else if (c->token == 0 || client_may_tell(s)) {
        client_call_tell(s, c, c->status, answer);
        client_call_free(s, c);
    } else {
        client_answer_keep(&c->kept, answer);
    }
}

static struct client_call *read_of(struct client_session *s, uint64_t seq)
{
    /* They are answered nearly in order. */
    for (struct list *at = s->reads.next; at != &s->reads; at = at->next) {
        struct client_call *c = container_of(at, struct client_call, link);
        if (c->seq == seq)
            return c;
    }
    return NULL;
}

/* Answers come in order, and after a round trip no call is in the CPU's cache. */
__attribute__((always_inline)) static inline void prefetch_next(const struct client_call *c)
{
    enum { CACHE_LINE_BYTES = 64, TYPICAL_BODY_BYTES = 192 };
    for (size_t at = 0; at < sizeof *c + TYPICAL_BODY_BYTES; at += CACHE_LINE_BYTES)
        __builtin_prefetch((const void *)((uintptr_t)c->link.next + at), 1);
}

void client_call_answered(struct client_session *s, const Coord__V1__Answered *a)
{
    uint64_t seq = a->seq;
    const Coord__V1__Answer *answer = a->answer;
    struct client_call *c =
        seq >= CLIENT_READ_SEQ_FIRST ? read_of(s, seq) : *client_call_slot(s, seq);
    enum err status = client_status_of(answer);
    if (c == NULL || c->answered) {
        if (seq >= CLIENT_READ_SEQ_FIRST)
            client_watch_answered(s, seq, answer);
        return;
    }
    if (status == ERR_NOT_LEADER) {
        client_link_redirect(s, answer->message);
        return;
    }
    prefetch_next(c);
    if (answer->body_case == COORD__V1__ANSWER__BODY_LISTING)
        s->awaits_listing = false;
    client_cache_answered(s, c, answer, a->cached);
    client_call_heard(s, c);
    if (status == ERR_THROTTLED)
        client_hold_refused(s);
    else
        client_hold_accepted(s);
    if (status == ERR_EXPIRED) {
        client_gone(s);
    } else if (must_be_retried(c, status)) {
        retry_later(s, c, status);
    } else if (is_to_wait(s, c, status)) {
        wait_again(s, c);
    } else if (c->lists_locks && client_release_bounced(s)) {
        read_again(s, c);
    } else if (c->kind == CLIENT_CALL_ACQUIRE && status == ERR_MAYBE_APPLIED) {
        c->bounced = false;
        client_call_abandon_acquire(s, c, ERR_THROTTLED);
    } else {
        if (c->acknowledges) /* the last KeepAlive may have been refused */
            client_link_renew(s);
        c->answered = true;
        c->status = status;
        s->sent_count -= !client_call_is_read(c); /* even if it is told only later */
        settle(s, c, answer);
    }
}

static void tell_kept(struct client_session *s, struct list *calls)
{
    for (struct list *at = calls->next, *next; at != calls; at = next) {
        next = at->next;
        struct client_call *c = container_of(at, struct client_call, link);
        if (!c->answered || c->token == 0)
            continue;
        const Coord__V1__Answer *answer = client_answer_unpack(s, &c->kept);
        if (answer == NULL && client_call_is_read(c)) { /* the arena of this step is full */
            read_again(s, c);
            continue;
        }
        client_call_tell(s, c, c->status, answer);
        client_call_free(s, c);
    }
}

void client_calls_safe(struct client_session *s)
{
    tell_kept(s, &s->sent);
    tell_kept(s, &s->reads);
}
