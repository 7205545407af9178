/* member.c - a model of how a server answers, redirects and forwards the streams of clients. */
#include "libcoord/base/check.h"
#include "tests/sim/scratch.h"
#include "tests/sim/search/fleet.h"

enum { HOLD_MS = 250 }; /* REDIRECT_WAIT_MS of coordd/service */

static bool leads(const struct model_member *m)
{
    return leader_of_term(m->term) == m->id;
}

/* NULL if it has none, or knows that its link to it is broken. */
static struct model_member *leader_known_to(const struct model_member *m)
{
    struct model_member *leader = &m->fleet->members[leader_of_term(m->term)];
    return m->term != 0 && leader->state != MEMBER_KILLED ? leader : NULL;
}

static struct blob *pack(const ProtobufCMessage *message)
{
    uint8_t bytes[512];
    CHECK(protobuf_c_message_get_packed_size(message) <= sizeof bytes);
    return blob_copy(slice_of(bytes, protobuf_c_message_pack(message, bytes)));
}

static char *address_of(uint32_t member)
{
    return (char *)(uintptr_t)(member != 0 ? fleet_addresses[member] : "");
}

/* ---- the leader ---- */

static struct blob *pack_item(const struct model_call *c, Coord__V1__Item item, uint64_t term)
{
    Coord__V1__SessionReply m = COORD__V1__SESSION_REPLY__INIT;
    m.items = (Coord__V1__Item *[]){&item};
    m.n_items = 1;
    m.term = term;
    if (term != 0 || item.kind_case == COORD__V1__ITEM__KIND_BEAT)
        m.sessions_count = c->line->fleet->sessions_count;
    return pack(&m.base);
}

static void reply(struct model_call *c, Coord__V1__Item item, uint64_t term)
{
    call_reply(c, 0, pack_item(c, item, term));
}

static void answer_begin(struct model_call *c, const Coord__V1__SessionRequest *request)
{
    static uint8_t secret[16];
    struct fleet *f = c->line->fleet;
    Coord__V1__Item item = COORD__V1__ITEM__INIT;
    Coord__V1__Answer answer = COORD__V1__ANSWER__INIT;
    Coord__V1__SessionOpened opened = COORD__V1__SESSION_OPENED__INIT;
    f->sessions_count += request->begin_case == COORD__V1__SESSION_REQUEST__BEGIN_OPEN;
    opened.session = c->line->holder->index + 1;
    opened.secret = (ProtobufCBinaryData){sizeof secret, secret};
    answer.body_case = COORD__V1__ANSWER__BODY_OPENED;
    answer.opened = &opened;
    item.kind_case = COORD__V1__ITEM__KIND_BEGUN;
    item.begun = &answer;
    c->term = f->term;
    reply(c, item, f->term);
}

static void answer_beat(struct model_call *c, const Coord__V1__Beat *beat)
{
    Coord__V1__Item item = COORD__V1__ITEM__INIT;
    Coord__V1__BeatAnswer answer = COORD__V1__BEAT_ANSWER__INIT;
    Coord__V1__KeepAliveReply m = COORD__V1__KEEP_ALIVE_REPLY__INIT;
    answer.session = beat->session;
    answer.stamp = beat->stamp;
    item.kind_case = COORD__V1__ITEM__KIND_BEAT;
    item.beat = &answer;
    m.answers = &item.beat;
    m.n_answers = 1;
    m.sessions_count = c->line->fleet->sessions_count;
    c->line->fleet->renewals_count++;
    call_reply_confirmed(c, c->kind == CALL_BEATS ? pack(&m.base) : pack_item(c, item, 0));
}

static void answer_read(struct model_call *c, uint64_t seq)
{
    Coord__V1__Item item = COORD__V1__ITEM__INIT;
    Coord__V1__Answered answered = COORD__V1__ANSWERED__INIT;
    Coord__V1__Answer answer = COORD__V1__ANSWER__INIT;
    answered.seq = seq;
    answered.read = true;
    answered.answer = &answer;
    item.kind_case = COORD__V1__ITEM__KIND_ANSWERED;
    item.answered = &answered;
    reply(c, item, 0);
}

/* The only write is an acquire that waits for ever. */
static void serve_session(struct model_call *c, const Coord__V1__SessionRequest *request)
{
    if (request->begin_case != COORD__V1__SESSION_REQUEST__BEGIN__NOT_SET)
        answer_begin(c, request);
    for (size_t i = 0; i < request->n_beats; i++)
        answer_beat(c, request->beats[i]);
    for (size_t i = 0; i < request->n_requests; i++)
        if (request->requests[i]->kind_case == COORD__V1__REQUEST__KIND_READ)
            answer_read(c, request->requests[i]->seq);
}

static void redirect(struct model_call *c, const struct model_member *leader)
{
    Coord__V1__Item item = COORD__V1__ITEM__INIT;
    Coord__V1__Redirect to = COORD__V1__REDIRECT__INIT;
    to.address = address_of(leader != NULL ? leader->id : c->line->fleet->heir);
    item.kind_case = COORD__V1__ITEM__KIND_REDIRECT;
    item.redirect = &to;
    if (c->kind == CALL_SESSION)
        reply(c, item, 0);
    call_end(c);
}

void member_receive(struct model_call *c, struct blob *bytes)
{
    struct model_member *m = c->line->member, *server = c->target != NULL ? c->target : m;
    struct scratch scratch;
    if (!members_are_linked(m, server) || (leads(server) && server != consensus_leader(m->fleet)))
        return;
    if (!leads(server)) {
        redirect(c, leader_known_to(server));
        return;
    }
    scratch_init(&scratch);
    ProtobufCAllocator *memory = scratch_allocator(&scratch);
    if (c->kind == CALL_SESSION)
        serve_session(c, coord__v1__session_request__unpack(memory, bytes->length, bytes->data));
    else
        answer_beat(
            c, coord__v1__keep_alive_request__unpack(memory, bytes->length, bytes->data)->beats[0]);
    scratch_release(&scratch);
}

/* ---- streams that wait ---- */

static bool has_carrier(struct model_member *m, struct model_member *to)
{
    struct line **carrier = &m->carriers[to->id];
    if (*carrier == NULL || (*carrier)->seen.state == DIAL_OVER)
        *carrier = line_dial_carrier(m, to);
    return (*carrier)->seen.state == DIAL_READY;
}

static void pass_unsent(struct model_call *c)
{
    struct blob *bytes = c->unsent;
    c->unsent = NULL;
    if (bytes != NULL)
        call_send(c, bytes);
}

static void review_lookout(struct model_member *m, struct model_call *c)
{
    int64_t patience_ns = ms_to_ns(MODEL_LEASE_MS + HOLD_MS);
    bool gives_up = m->term == 0 && m->fleet->now_ns >= c->held_until_ns &&
                    m->fleet->now_ns >= m->heard_ns + patience_ns;
    if (!leads(m) && m->term <= c->after_term && !gives_up)
        return;
    call_reply(c, m->term, NULL);
    call_end(c);
}

static void review_forwarded(struct model_member *m, struct model_call *c)
{
    struct model_member *target = c->target;
    bool has_changed = m->term != 0 && leader_of_term(m->term) != target->id;
    if (has_changed || target->state == MEMBER_KILLED) {
        call_end(c);
    } else if (c->term != 0 && c->term != target->term && members_are_linked(m, target)) {
        redirect(c, leader_known_to(target));
    } else if (c->unsent != NULL && has_carrier(m, target)) {
        call_greet(c);
        pass_unsent(c);
    }
}

static void review(struct model_member *m, struct model_call *c)
{
    if (c->kind == CALL_LOOKOUT)
        review_lookout(m, c);
    else if (c->target != NULL)
        review_forwarded(m, c);
    else if (leads(m) && (c->term == 0 || c->term == m->term))
        pass_unsent(c);
    else if (c->term != 0 || leader_known_to(m) != NULL || m->fleet->now_ns >= c->held_until_ns)
        redirect(c, leader_known_to(m));
}

void member_review(struct model_member *m)
{
    struct fleet *f = m->fleet;
    for (struct list *at = m->calls.next, *next; at != &m->calls; at = next) {
        next = at->next;
        review(m, container_of(at, struct model_call, at_member));
    }
    for (uint32_t id = 1; m->standbys_count > 0 && id <= f->plan.members_count; id++)
        if (id != m->id && members_are_linked(m, &f->members[id]))
            (void)has_carrier(m, &f->members[id]);
}

void member_accept(struct model_member *m, struct model_call *c)
{
    struct model_member *leader = leader_known_to(m);
    if (c->kind == CALL_PROBE) {
        call_reply(c, 0, NULL);
        return;
    }
    list_append(&m->calls, &c->at_member);
    m->standbys_count += c->is_standby;
    c->held_until_ns = m->fleet->now_ns + ms_to_ns(HOLD_MS);
    if (leader != NULL && leader != m && (c->forward == TO_LEADER || c->forward == (int)leader->id))
        c->target = leader;
    else
        call_greet(c);
    review(m, c);
}

void member_forget(struct model_call *c)
{
    if (!list_empty(&c->at_member))
        c->line->member->standbys_count -= c->is_standby;
    list_remove(&c->at_member);
}
