/* clients.c - lies in reports, and in the answers to Beats and status requests. */
#include "coord/v1/coord.pb-c.h"
#include "libcoord/base/check.h"
#include "tests/system/liar/liar.h"

/* The result lives until the scratch arena is reset. NULL: the bytes are malformed. */
static void *unpack(struct liar *l, const ProtobufCMessageDescriptor *type, const uint8_t *data,
                    size_t length)
{
    ProtobufCAllocator allocator = arena_allocator(&l->scratch);
    return protobuf_c_message_unpack(type, &allocator, length, data);
}

static struct blob *pack(const ProtobufCMessage *m)
{
    struct blob *bytes = blob_new(protobuf_c_message_get_packed_size(m));
    protobuf_c_message_pack(m, bytes->data);
    return bytes;
}

static struct liar_stream *stream_of(struct liar *l, uint64_t id)
{
    struct liar_stream *s = &l->streams[id % LIAR_STREAMS_MAX];
    if (s->id != id) {
        blob_unref(s->last);
        *s = (struct liar_stream){.id = id, .kind = REPLICA_STREAM_KEEPALIVE};
    }
    return s;
}

/* ---- what clients send ---- */

static void hear_requests(struct liar *l, struct liar_stream *s)
{
    const struct slice bytes = l->event->bytes;
    const Coord__V1__SessionRequest *outer =
        unpack(l, &coord__v1__session_request__descriptor, bytes.data, bytes.length);
    for (size_t i = 0; outer != NULL && i < outer->n_linked; i++) {
        const ProtobufCBinaryData *request = &outer->linked[i]->request;
        liar_end_lease(l, outer->linked[i]->session);
        const Coord__V1__SessionRequest *m =
            unpack(l, &coord__v1__session_request__descriptor, request->data, request->len);
        for (size_t k = 0; m != NULL && k < m->n_requests; k++) {
            const Coord__V1__Request *q = m->requests[k];
            if (q->kind_case == COORD__V1__REQUEST__KIND_WRITE &&
                q->write->op_case == COORD__V1__WRITE__OP_ACQUIRE)
                s->acquire_seq = q->seq;
        }
    }
}

/* Two of the lies say OK at once, for any session. */
static void hear_beats(struct liar *l)
{
    const struct slice bytes = l->event->bytes;
    const Coord__V1__KeepAliveRequest *m =
        unpack(l, &coord__v1__keep_alive_request__descriptor, bytes.data, bytes.length);
    for (size_t i = 0; m != NULL && i < m->n_beats; i++) {
        Coord__V1__BeatAnswer answer = COORD__V1__BEAT_ANSWER__INIT, *list = &answer;
        Coord__V1__KeepAliveReply reply = COORD__V1__KEEP_ALIVE_REPLY__INIT;
        liar_end_lease(l, m->beats[i]->session);
        if (!liar_has(l, LIE_BEATS_ONLY) && !liar_has(l, LIE_OVER_NEVER))
            continue;
        answer.session = m->beats[i]->session;
        answer.stamp = m->beats[i]->stamp;
        reply.answers = &list;
        reply.n_answers = 1;
        liar_send_stream(l, l->event->stream, pack(&reply.base));
    }
}

void liar_hear_client(struct liar *l)
{
    if (l->event->kind != REPLICA_EVENT_STREAM_MESSAGE)
        return;
    struct liar_stream *s = stream_of(l, l->event->stream);
    s->kind = l->event->stream_kind;
    arena_reset(&l->scratch);
    if (s->kind == REPLICA_STREAM_SESSION)
        hear_requests(l, s);
    if (s->kind == REPLICA_STREAM_KEEPALIVE)
        hear_beats(l);
}

/* ---- what they are sent ---- */

static void falsify_item(Coord__V1__Item *item)
{
    static uint8_t text[] = "a lie";
    const ProtobufCBinaryData lie = {sizeof text - 1, text};
    if (item->kind_case == COORD__V1__ITEM__KIND_EVENT) {
        item->event->revision++;
        item->event->value = lie;
    } else if (item->kind_case == COORD__V1__ITEM__KIND_ANSWERED) {
        Coord__V1__Answer *a = item->answered->answer;
        a->status = COORD__V1__STATUS__OK;
        a->revision++;
        if (a->body_case == COORD__V1__ANSWER__BODY_CONTENT)
            a->content->data = lie;
    }
}

/* A client that has to wait for a lock is told that it has it. */
static void falsify_report(struct liar *l, struct liar_stream *s, Coord__V1__Report *report)
{
    Coord__V1__Sequencer granted = COORD__V1__SEQUENCER__INIT;
    Coord__V1__Answer answer = COORD__V1__ANSWER__INIT;
    Coord__V1__Answered answered = COORD__V1__ANSWERED__INIT;
    Coord__V1__Item item = COORD__V1__ITEM__INIT, *list = &item;
    Coord__V1__SessionReply *m =
        unpack(l, &coord__v1__session_reply__descriptor, report->reply.data, report->reply.len);
    CHECK(m != NULL);
    if (m->n_items == 0 && s->acquire_seq != 0) {
        granted.generation = report->slot;
        answer.body_case = COORD__V1__ANSWER__BODY_GRANTED;
        answer.granted = &granted;
        answered.seq = s->acquire_seq;
        answered.answer = &answer;
        item.kind_case = COORD__V1__ITEM__KIND_ANSWERED;
        item.answered = &answered;
        m->items = &list;
        m->n_items = 1;
    }
    for (size_t i = 0; i < m->n_items; i++)
        falsify_item(m->items[i]);
    report->reply.data = arena_take(&l->scratch, coord__v1__session_reply__get_packed_size(m) + 1);
    report->reply.len = coord__v1__session_reply__pack(m, report->reply.data);
    m->n_items = 0; /* `list` ends here */
}

static bool send_reports(struct liar *l, struct liar_stream *s, struct blob *bytes)
{
    Coord__V1__SessionReply *m =
        unpack(l, &coord__v1__session_reply__descriptor, bytes->data, bytes->length);
    if (m == NULL || m->n_reports == 0)
        return true;
    /* The first report is true, so that the client goes on listening. */
    bool is_first = s->replies_count++ == 0;
    struct blob *before = s->last;
    s->last = blob_ref(bytes);
    if (!is_first && liar_tells(l, LIE_STALE_REPORT)) {
        liar_send_stream(l, s->id, before);
        return false;
    }
    blob_unref(before);
    if (liar_tells(l, LIE_BEATS_ONLY) || liar_has(l, LIE_FLOOD) ||
        (s->replies_count % 2 == 0 && liar_tells(l, LIE_MISSING_REPORT)))
        return false;
    if (liar_tells(l, LIE_SURPLUS_REPORT))
        liar_send_stream(l, s->id, blob_ref(bytes));
    if (is_first || !liar_tells(l, LIE_FALSE_REPORT))
        return true;
    for (size_t i = 0; i < m->n_reports; i++)
        falsify_report(l, s, m->reports[i]);
    liar_send_stream(l, s->id, pack(&m->base));
    return false;
}

/* It leads, in a later epoch of another cell, and all others have lied. */
static bool send_answer(struct liar *l, uint64_t stream, const struct blob *bytes)
{
    static char leader[] = "leader", name[] = "another";
    uint32_t others[BFT_MEMBERS - 1];
    Coord__V1__Answer *a = unpack(l, &coord__v1__answer__descriptor, bytes->data, bytes->length);
    if (a == NULL || a->body_case != COORD__V1__ANSWER__BODY_MEMBER ||
        a->member->byzantine == NULL || !liar_tells(l, LIE_FALSE_STATUS))
        return true;
    for (uint32_t i = 0; i < BFT_MEMBERS - 1; i++)
        others[i] = (l->self + 1 + i) % BFT_MEMBERS + 1;
    a->epoch = a->member->epoch = 99;
    a->member->role = leader;
    a->member->leader = l->self + 1;
    a->member->cell_name = name;
    a->member->cell.data[0] ^= 1;
    a->member->byzantine->lied = others;
    a->member->byzantine->n_lied = BFT_MEMBERS - 1;
    liar_send_stream(l, stream, pack(&a->base));
    return false;
}

bool liar_reply(struct liar *l, uint64_t stream, struct blob *bytes)
{
    struct liar_stream *s = stream_of(l, stream);
    arena_reset(&l->scratch);
    if (s->kind == REPLICA_STREAM_SESSION)
        return send_reports(l, s, bytes);
    return s->kind != REPLICA_STREAM_EXECUTE || send_answer(l, stream, bytes);
}
