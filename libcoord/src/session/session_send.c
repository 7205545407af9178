/* session_send.c - sending calls, and sending them again.
 *
 * In jeopardy only what was sent before goes out again, and what makes room, lets go of
 * a lock or ends the session: the servers may wait for just that before they renew the
 * lease. */
#include "libcoord/base/check.h"
#include "libcoord/src/session/session_internal.h"

static void put(struct client_session *s, struct client_call *c)
{
    if (!c->waits && !c->prompt) {
        if (s->prompt_count == 0)
            s->heard_ns = s->now_ns; /* silence counts from the first question on */
        s->prompt_count++;
        c->prompt = true;
    }
    c->retry_at_ns = 0;
    c->refused = false;
    c->cache_epoch = s->caching.epoch;
    client_wire_request(s, c->body, c->body_length, c->seq);
}

static void send_new(struct client_session *s, struct client_call *c)
{
    list_remove(&c->link);
    list_append(&s->sent, &c->link);
    c->seq = s->next_seq++;
    struct client_call **slot = client_call_slot(s, c->seq);
    CHECK(*slot == NULL);
    c->slot_next = NULL;
    *slot = c;
    s->sent_count++;
    put(s, c);
}

static void send_again(struct client_session *s)
{
    for (struct list *at = s->sent.next; at != &s->sent; at = at->next) {
        struct client_call *c = container_of(at, struct client_call, link);
        if (c->answered)
            continue;
        c->resent = true;
        put(s, c);
    }
}

void client_call_renew(struct client_session *s, struct client_call *c, struct list *queue)
{
    struct client_call **slot = client_call_slot(s, c->seq);
    *slot = c->slot_next;
    s->sent_count--;
    c->seq = 0;
    list_remove(&c->link);
    list_append(queue, &c->link);
}

static void send_retries(struct client_session *s)
{
    if (s->retry_min_ns > s->now_ns)
        return;
    s->retry_min_ns = NEVER_NS;
    for (struct list *at = s->sent.next, *next; at != &s->sent; at = next) {
        next = at->next;
        struct client_call *c = container_of(at, struct client_call, link);
        if (c->retry_at_ns == 0)
            continue;
        if (c->retry_at_ns > s->now_ns)
            s->retry_min_ns = ns_min(s->retry_min_ns, c->retry_at_ns);
        else if (c->resent)
            put(s, c);
        else
            client_call_renew(s, c, &s->urgent);
    }
}

/* The EndSession waits for its answer: a grant leaves a value to clear. */
static bool campaign_is_being_cancelled(const struct client_session *s)
{
    for (const struct list *at = s->sent.next; at != &s->sent; at = at->next) {
        const struct client_call *c = container_of(at, const struct client_call, link);
        if (c->elects && !c->answered && c->cancel != NULL && c->cancel->seq != 0)
            return true;
    }
    return false;
}

static bool only_waiters_are_sent(const struct client_session *s)
{
    for (const struct list *at = s->sent.previous; at != &s->sent; at = at->previous) {
        const struct client_call *c = container_of(at, const struct client_call, link);
        if (!c->answered && !c->waits && !c->lacks_space)
            return false;
    }
    return true;
}

/* Waiters and resends that lack space can take every slot for ever. Then one more call goes out.
 * Its answer may displace that of a refused resend, which ends as if it had been passed over. */
static bool has_slot(const struct client_session *s)
{
    return s->sent_count < CLIENT_SENT_MAX ||
           (s->sent_count == CLIENT_SENT_MAX && only_waiters_are_sent(s));
}

static void send_urgent(struct client_session *s)
{
    for (struct client_call *c; (c = client_call_first(&s->urgent)) != NULL && has_slot(s);) {
        if (c->kind == CLIENT_CALL_END && campaign_is_being_cancelled(s))
            return;
        send_new(s, c);
    }
}

static void send_writes(struct client_session *s)
{
    for (struct client_call *c; s->sent_count < CLIENT_SENT_MAX - CLIENT_SENT_RESERVE &&
                                !client_is_held(s) && (c = client_call_first(&s->queue)) != NULL;)
        send_new(s, c);
}

/* Acquires that wait in line can fill the window for ever, and may wait for a lock of this very
 * session. So can resent writes that wait for space, which a delete of this session may free.
 * Then the other writes use the reserve, one at a time and in order. Further
 * waiters take all of it but the one slot that this needs. One that holds another lock cannot keep
 * that slot: it would exceed the session's limit of locks, and is refused. */
static void send_past_waiters(struct client_session *s)
{
    if (list_empty(&s->queue) || client_is_held(s) || !has_slot(s) || !only_waiters_are_sent(s))
        return;
    for (struct list *at = s->queue.next; at != &s->queue; at = at->next) {
        struct client_call *c = container_of(at, struct client_call, link);
        if (!c->waits || c->holds_another) {
            send_new(s, c);
            return;
        }
    }
    while (s->sent_count < CLIENT_SENT_MAX - 1 && !list_empty(&s->queue))
        send_new(s, client_call_first(&s->queue));
}

static uint32_t queued_releases(const struct client_session *s)
{
    uint32_t count = 0;
    for (const struct list *at = s->queue.next; at != &s->queue; at = at->next)
        count += container_of(at, const struct client_call, link)->kind == CLIENT_CALL_RELEASE;
    return count;
}

/* And ahead of the last of them what must not take effect behind it. */
static void send_releases(struct client_session *s)
{
    uint32_t left = queued_releases(s);
    for (struct list *at = s->queue.next, *next; left > 0 && has_slot(s); at = next) {
        next = at->next;
        struct client_call *c = container_of(at, struct client_call, link);
        left -= c->kind == CLIENT_CALL_RELEASE;
        if (c->in_order || c->kind == CLIENT_CALL_RELEASE)
            send_new(s, c);
    }
}

static bool has_bounced_release(const struct list *calls)
{
    for (const struct list *at = calls->next; at != calls; at = at->next) {
        const struct client_call *c = container_of(at, const struct client_call, link);
        if (c->bounced && !c->answered &&
            (c->kind == CLIENT_CALL_RELEASE || c->kind == CLIENT_CALL_CANCEL))
            return true;
    }
    return false;
}

bool client_release_bounced(const struct client_session *s)
{
    return has_bounced_release(&s->sent) || has_bounced_release(&s->urgent);
}

/* A listing of locks must not overtake a Release or Cancel: coord_lock_adopt trusts it. */
static bool is_behind_release(const struct client_session *s, const struct client_call *c)
{
    return c->lists_locks &&
           (!list_empty(&s->urgent) || queued_releases(s) > 0 || client_release_bounced(s));
}

static void send_reads(struct client_session *s)
{
    for (struct client_call *c;
         !client_is_held(s) && (c = client_call_first(&s->read_queue)) != NULL;) {
        if (is_behind_release(s, c))
            return;
        list_remove(&c->link);
        list_append(&s->reads, &c->link);
        c->seq = s->next_read_seq++;
        put(s, c);
    }
}

void client_calls_send(struct client_session *s)
{
    if (s->link != CLIENT_LINK_ATTACHED)
        return;
    if (s->resend)
        send_again(s);
    s->resend = false;
    send_retries(s);
    send_urgent(s);
    if (s->state != CLIENT_SESSION_SAFE) {
        send_releases(s);
        return;
    }
    send_writes(s);
    send_past_waiters(s);
    send_reads(s);
}

void client_calls_unlinked(struct client_session *s)
{
    s->resend = true;
    for (struct list *at = s->sent.next; at != &s->sent; at = at->next) {
        struct client_call *c = container_of(at, struct client_call, link);
        client_call_heard(s, c);
        c->retry_at_ns = 0;
    }
    struct list *last = &s->read_queue; /* before what was not sent yet, in order */
    for (struct list *at = s->reads.previous, *previous; at != &s->reads; at = previous) {
        previous = at->previous;
        struct client_call *c = container_of(at, struct client_call, link);
        if (c->answered)
            continue;
        client_call_heard(s, c);
        list_remove(at);
        list_prepend(last, at);
    }
    s->retry_min_ns = NEVER_NS;
}
