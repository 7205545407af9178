/* network.c - connections and streams, with the timeouts of libcoord/src/io/channel.c.
 *
 * A server does its handshakes one after the other, and skips those that were given up. */
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "tests/sim/search/fleet.h"

enum {
    SYN_MS = 1000,
    CONNECT_TIMEOUT_MS = 4000,
    HANDSHAKE_TIMEOUT_MS = 4000,
    PING_MS = 27000, /* of silence, with the timeout of the PING that follows */
    /* Of the network thread's time. */
    STREAM_US = 100,
    MESSAGE_US = 20,
};

const char *const fleet_addresses[ADDRESSES_COUNT] = {"balancer:1", "m1:1", "m2:1",
                                                      "m3:1",       "m4:1", "m5:1"};

static int64_t delay_ns(const struct fleet *f)
{
    return (int64_t)f->plan.delay_us * NS_PER_US;
}

bool members_are_linked(const struct model_member *a, const struct model_member *b)
{
    const struct fleet *f = a->fleet;
    return a->state == MEMBER_RUNS && b->state == MEMBER_RUNS &&
           !f->is_cut[f->plan.sites[a->id]][f->plan.sites[b->id]];
}

/* The balancer stands at the client's site. */
bool holder_reaches(const struct holder *h, const struct model_member *m)
{
    return m->state != MEMBER_SILENT && !h->fleet->is_cut[h->site][h->fleet->plan.sites[m->id]];
}

static bool carries(struct line *l)
{
    if (l->member != NULL)
        l->is_stuck |= l->holder != NULL ? !holder_reaches(l->holder, l->member)
                                         : !members_are_linked(l->dialler, l->member);
    return l->member != NULL && !l->is_stuck && l->seen.state != DIAL_OVER;
}

/* ---- connections ---- */

static void on_ended(void *object, const struct queue_item *item)
{
    (void)item;
    struct model_call *c = object;
    if (!c->is_over)
        holder_call_ended(c);
}

void line_close(struct line *l)
{
    l->seen.state = DIAL_OVER;
    for (struct list *at = l->calls.next; at != &l->calls; at = at->next) {
        struct model_call *c = container_of(at, struct model_call, on_line);
        member_forget(c);
        fleet_after(l->fleet, delay_ns(l->fleet), on_ended, c, 0, NULL);
    }
}

void line_release(struct line *l)
{
    if (l == NULL)
        return;
    l->is_released = true;
    if (list_empty(&l->calls))
        line_close(l);
}

static void on_ping(void *object, const struct queue_item *item)
{
    (void)item;
    struct line *l = object;
    int64_t left_ns = l->seen.heard_ns + ms_to_ns(PING_MS) - l->fleet->now_ns;
    if (l->seen.state == DIAL_OVER)
        return;
    if (left_ns > 0 || carries(l))
        fleet_after(l->fleet, left_ns > 0 ? left_ns : ms_to_ns(PING_MS), on_ping, l, 0, NULL);
    else
        line_close(l);
}

/* a: how many of its steps were done. The first is to connect, and the second is TLS. */
static void on_timeout(void *object, const struct queue_item *item)
{
    struct line *l = object;
    uint64_t steps_count = (l->member != NULL) + l->has_tls;
    if (l->seen.state == DIAL_CONNECTING && steps_count == item->a)
        line_close(l);
}

static void begin_call(struct model_call *c);

static void on_settings(void *object, const struct queue_item *item)
{
    (void)item;
    struct line *l = object;
    if (!carries(l))
        return;
    l->seen.state = DIAL_READY;
    l->seen.ready_ns = l->seen.heard_ns = l->fleet->now_ns;
    if (l->holder == NULL) {
        member_review(l->dialler);
        return;
    }
    fleet_after(l->fleet, ms_to_ns(PING_MS), on_ping, l, 0, NULL);
    for (struct list *at = l->calls.next; at != &l->calls; at = at->next)
        begin_call(container_of(at, struct model_call, on_line));
    holder_line_has_advanced(l->holder);
}

static void answer_handshake(struct line *l)
{
    struct fleet *f = l->fleet;
    l->has_tls = true;
    fleet_after(f, 2 * delay_ns(f), on_settings, l, 0, NULL);
    fleet_after(f, ms_to_ns(HANDSHAKE_TIMEOUT_MS), on_timeout, l, 2, NULL);
}

static void on_handshake(void *object, const struct queue_item *item);

static void next_handshake(struct model_member *m)
{
    for (struct list *first; !m->shakes_hands && (first = list_first(&m->handshakes)) != NULL;) {
        struct line *l = container_of(first, struct line, queued);
        list_remove(first);
        m->shakes_hands = l->seen.state == DIAL_CONNECTING;
        if (m->shakes_hands)
            fleet_after(m->fleet, (int64_t)m->fleet->plan.handshake_us * NS_PER_US, on_handshake, l,
                        0, NULL);
    }
}

static void on_handshake(void *object, const struct queue_item *item)
{
    (void)item;
    struct line *l = object;
    l->fleet->tallies[TALLY_HANDSHAKES]++;
    l->member->shakes_hands = false;
    if (carries(l))
        answer_handshake(l);
    next_handshake(l->member);
}

static void on_syn(void *object, const struct queue_item *item)
{
    (void)item;
    struct line *l = object;
    struct fleet *f = l->fleet;
    if (l->seen.state != DIAL_CONNECTING)
        return;
    bool is_balanced = l->address == BALANCER;
    struct model_member *m =
        is_balanced ? balancer_choose(f, l->holder->site) : &f->members[l->address];
    bool arrives = l->holder == NULL ? members_are_linked(l->dialler, m)
                                     : !f->plan.hides_members && holder_reaches(l->holder, m);
    if (!arrives && !is_balanced) {
        fleet_after(f, ms_to_ns(SYN_MS), on_syn, l, 0, NULL);
    } else if (m->state == MEMBER_KILLED) {
        line_close(l);
    } else {
        l->member = m;
        l->seen.heard_ns = f->now_ns;
        fleet_after(f, ms_to_ns(HANDSHAKE_TIMEOUT_MS), on_timeout, l, 1, NULL);
        if (carries(l))
            list_append(&m->handshakes, &l->queued);
        next_handshake(m);
    }
}

static struct line *dial(struct fleet *f, uint32_t address)
{
    struct line *l = check_calloc(1, sizeof *l);
    l->fleet = f;
    l->address = address;
    l->seen.state = DIAL_CONNECTING;
    list_init(&l->calls);
    list_init(&l->queued);
    list_append(&f->lines, &l->all);
    fleet_after(f, 4 * delay_ns(f), on_syn, l, 0, NULL); /* TCP and TLS take a round trip each */
    fleet_after(f, ms_to_ns(CONNECT_TIMEOUT_MS), on_timeout, l, 0, NULL);
    return l;
}

struct line *line_dial(struct holder *h, uint32_t address)
{
    struct line *l = dial(h->fleet, address);
    l->holder = h;
    return l;
}

struct line *line_dial_carrier(struct model_member *from, struct model_member *to)
{
    struct line *l = dial(from->fleet, to->id);
    l->dialler = from;
    return l;
}

void network_forget(struct fleet *f)
{
    for (struct list *at = f->lines.next; at != &f->lines; at = at->next) {
        struct line *l = container_of(at, struct line, all);
        l->is_stuck |= l->holder != NULL && l->member != NULL;
    }
}

/* ---- streams ---- */

/* Returns how long it takes until the member has done the work. */
static int64_t spend(struct model_member *m, int64_t us)
{
    m->busy_until_ns = ns_max(m->busy_until_ns, m->fleet->now_ns) + us * NS_PER_US;
    return m->busy_until_ns - m->fleet->now_ns;
}

static void on_opened(void *object, const struct queue_item *item)
{
    (void)item;
    struct model_call *c = object;
    if (!c->is_over && carries(c->line))
        member_accept(c->line->member, c);
}

static void begin_call(struct model_call *c)
{
    struct fleet *f = c->line->fleet;
    if (carries(c->line))
        fleet_after(f, delay_ns(f) + spend(c->line->member, STREAM_US), on_opened, c, 0, NULL);
}

struct model_call *call_open(struct line *l, enum call_kind kind, int forward)
{
    struct model_call *c = check_calloc(1, sizeof *c);
    c->line = l;
    c->kind = kind;
    c->forward = forward;
    list_init(&c->at_member);
    list_append(&l->fleet->calls, &c->all);
    list_append(&l->calls, &c->on_line);
    if (l->seen.state == DIAL_READY)
        begin_call(c);
    else if (l->seen.state == DIAL_OVER)
        fleet_after(l->fleet, 0, on_ended, c, 0, NULL);
    return c;
}

static void on_received(void *object, const struct queue_item *item)
{
    struct model_call *c = object;
    if (!list_empty(&c->at_member) && carries(c->line))
        member_receive(c, item->bytes);
}

/* Its first message opens a stream at the leader. */
static void on_forwarded(void *object, const struct queue_item *item)
{
    struct model_call *c = object;
    struct fleet *f = c->line->fleet;
    fleet_after(f, delay_ns(f) + spend(c->target, c->term == 0 ? STREAM_US : MESSAGE_US),
                on_received, c, 0, blob_ref(item->bytes));
}

/* A stream that the server has not taken yet keeps only its last message. */
void call_send(struct model_call *c, struct blob *bytes)
{
    struct fleet *f = c->line->fleet;
    if (list_empty(&c->at_member) || c->unsent != NULL) {
        blob_unref(c->unsent);
        c->unsent = bytes;
        return;
    }
    int64_t wait_ns = delay_ns(f) + spend(c->line->member, MESSAGE_US);
    fleet_after(f, wait_ns, c->target != NULL ? on_forwarded : on_received, c, 0, bytes);
}

enum { DOWN_GREETING = 0, DOWN_END = 1, DOWN_MESSAGE = 2 }; /* the last plus a term */

static void on_down(void *object, const struct queue_item *item)
{
    struct model_call *c = object;
    if (c->is_over || !carries(c->line))
        return;
    c->line->seen.heard_ns = c->line->fleet->now_ns;
    if (item->a == DOWN_END)
        holder_call_ended(c);
    else if (item->a >= DOWN_MESSAGE)
        holder_message(c, item->a - DOWN_MESSAGE,
                       item->bytes != NULL ? blob_slice(item->bytes) : slice_of(NULL, 0));
}

static void send_down(struct model_call *c, uint64_t what, struct blob *bytes)
{
    struct fleet *f = c->line->fleet;
    fleet_after(f, (c->target != NULL ? 2 : 1) * delay_ns(f), on_down, c, what, bytes);
}

void call_greet(struct model_call *c)
{
    send_down(c, DOWN_GREETING, NULL);
}

void call_reply(struct model_call *c, uint64_t term, struct blob *bytes)
{
    send_down(c, DOWN_MESSAGE + term, bytes);
}

void call_reply_confirmed(struct model_call *c, struct blob *bytes)
{
    enum { HEARTBEAT_MS = 100 }; /* of a quiet cell */
    struct fleet *f = c->line->fleet;
    int64_t wait_ns = ms_to_ns(HEARTBEAT_MS) - f->now_ns % ms_to_ns(HEARTBEAT_MS);
    fleet_after(f, wait_ns + (c->target != NULL ? 4 : 3) * delay_ns(f), on_down, c, DOWN_MESSAGE,
                bytes);
}

void call_end(struct model_call *c)
{
    send_down(c, DOWN_END, NULL);
    member_forget(c);
}

void call_drop(struct model_call *c)
{
    if (c == NULL)
        return;
    c->is_over = true;
    member_forget(c);
    list_remove(&c->on_line);
    if (c->line->is_released)
        line_release(c->line);
}

void network_release(struct fleet *f)
{
    for (struct list *at = f->calls.next, *next; at != &f->calls; at = next) {
        next = at->next;
        blob_unref(container_of(at, struct model_call, all)->unsent);
        free(container_of(at, struct model_call, all));
    }
    for (struct list *at = f->lines.next, *next; at != &f->lines; at = next) {
        next = at->next;
        free(container_of(at, struct line, all));
    }
}
