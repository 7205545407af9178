/* liar.c - the step of a lying member, and the lies that need not understand a message. */
#include "tests/system/liar/liar.h"

#include "coordd/host/exit_codes.h"
#include "libcoord/base/units.h"

const char *const lie_names[LIES_COUNT] = {
#define X(id, name) name,
    LIES(X)
#undef X
};

uint32_t liar_plan[BFT_MEMBERS + 1];
static struct liar liar; /* a Byzantine cell has a process of its own */

bool liar_tells(struct liar *l, enum lie lie)
{
    if (liar_has(l, lie) && (l->told >> lie & 1) == 0)
        LOG_WARNING("lie", log_text("kind", lie_names[lie]));
    l->told |= l->lies & 1u << lie;
    return liar_has(l, lie);
}

uint32_t liar_rank(const struct liar *l, uint32_t peer)
{
    return (peer + BFT_MEMBERS - 2 - l->self) % BFT_MEMBERS;
}

static void emit(struct liar *l, uint32_t peer, struct blob *frame)
{
    struct effect *e = effects_add(l->out, EFFECT_SEND_PEER);
    e->peer = peer;
    e->bytes = frame;
}

/* ---- delays: each a little below one of the timeouts ---- */

static void delay(struct liar *l, uint32_t peer, struct blob *frame)
{
    static const int64_t delays_ms[] = {BFT_FORWARD_MS - 5, BFT_RESEND_MS - 5, BFT_FORWARD_MS - 5,
                                        BFT_TIMEOUT_MS - 2 * BFT_FORWARD_MS};
    int64_t now_ns = l->event->now_ns, ms = delays_ms[now_ns / ms_to_ns(1000) % 4];
    if (l->late_count == LIAR_LATE_MAX)
        blob_unref(frame);
    else
        l->late[(l->late_first + l->late_count++) % LIAR_LATE_MAX] =
            (struct late_frame){now_ns + ms_to_ns(ms), peer, frame};
}

static void send_due(struct liar *l)
{
    for (; l->late_count > 0; l->late_count--) {
        const struct late_frame *first = &l->late[l->late_first];
        if (first->at_ns > l->event->now_ns) {
            l->out->wake_at_ns = ns_min(l->out->wake_at_ns, first->at_ns);
            return;
        }
        emit(l, first->peer, first->bytes);
        l->late_first = (l->late_first + 1) % LIAR_LATE_MAX;
    }
}

/* ---- sending ---- */

static struct blob *garble(struct liar *l, const struct blob *bytes)
{
    struct blob *bad = blob_copy(blob_slice(bytes));
    for (uint64_t left = prng_between(&l->random, 1, 3); left > 0; left--)
        bad->data[prng_below(&l->random, bad->length)] ^= (uint8_t)(1 << prng_below(&l->random, 8));
    if (prng_chance(&l->random, 1, 5))
        bad->length = prng_between(&l->random, 1, bad->length);
    return bad;
}

static void remember(struct liar *l, struct slice frame)
{
    struct blob **place = &l->heard[prng_below(&l->random, LIAR_HEARD_MAX)];
    if (!liar_has(l, LIE_REPLAY) || (*place != NULL && !prng_chance(&l->random, 1, 8)))
        return;
    blob_unref(*place);
    *place = blob_copy(frame);
}

static void transmit(struct liar *l, uint32_t peer, struct blob *frame)
{
    struct blob *old = l->heard[prng_below(&l->random, LIAR_HEARD_MAX)];
    if (old != NULL && liar_tells(l, LIE_REPLAY))
        emit(l, peer, blob_ref(old));
    remember(l, blob_slice(frame));
    if (liar_tells(l, LIE_GARBAGE))
        emit(l, peer, garble(l, frame));
    /* One peer hears nothing, and another nothing in every second second. */
    uint32_t deaf_count = 1 + (uint32_t)(l->event->now_ns / ms_to_ns(1000) % 2);
    if (liar_rank(l, peer) < deaf_count && liar_tells(l, LIE_SILENCE))
        blob_unref(frame);
    else if (liar_tells(l, LIE_DELAY))
        delay(l, peer, frame);
    else
        emit(l, peer, frame);
}

void liar_send_frame(struct liar *l, uint32_t peer, enum bft_frame_kind kind, struct blob *bytes)
{
    struct blob *frame = blob_new(sizeof l->header + bytes->length);
    memcpy(frame->data, l->header, sizeof l->header);
    frame->data[0] = (uint8_t)kind;
    memcpy(frame->data + sizeof l->header, bytes->data, bytes->length);
    blob_unref(bytes);
    transmit(l, peer, frame);
}

void liar_send_stream(struct liar *l, uint64_t stream, struct blob *bytes)
{
    struct effect *e = effects_add(l->out, EFFECT_SEND_STREAM);
    e->stream = stream;
    e->bytes = bytes;
    if (bytes->length > 0 && prng_chance(&l->random, 1, 4) && liar_tells(l, LIE_GARBAGE)) {
        e->bytes = garble(l, bytes);
        blob_unref(bytes);
    }
}

static bool is_sent_unchanged(struct liar *l, uint32_t peer, const struct blob *frame)
{
    struct slice body = slice_of(frame->data + sizeof l->header, frame->length - sizeof l->header);
    if (l->twin != NULL && liar_rank(l, peer) % 2 == 1)
        return false; /* the twin speaks to that one */
    if (frame->data[0] > BFT_FRAME_CATCH_UP)
        return true;
    memcpy(l->header, frame->data, sizeof l->header);
    if (frame->data[0] == BFT_FRAME_CATCH_UP)
        return liar_of_state(l, peer, body);
    return frame->data[0] == BFT_FRAME_AGREEMENT ? liar_agree(l, peer, body) : liar_receipt(l);
}

static void pass_on(struct liar *l, struct effect *e)
{
    if (e->kind == EFFECT_SEND_PEER) {
        if (is_sent_unchanged(l, e->peer, e->bytes))
            transmit(l, e->peer, blob_ref(e->bytes));
    } else if (e->kind == EFFECT_SEND_STREAM) {
        if (liar_reply(l, e->stream, e->bytes))
            liar_send_stream(l, e->stream, blob_ref(e->bytes));
    } else {
        liar_saves(l, e);
        *effects_add(l->out, e->kind) = *e;
        *e = (struct effect){.kind = EFFECT_NOTE}; /* its references have moved */
    }
}

/* ---- the engine ---- */

static void step(struct engine *e, const struct replica_event *event, struct effects *out)
{
    struct liar *l = &liar;
    l->event = event;
    l->out = out;
    l->honest.step(e, event, &l->asked);
    effects_clear(out);
    out->wake_at_ns = l->asked.wake_at_ns;
    out->work = l->asked.work;
    if (event->kind == REPLICA_EVENT_PEER_MESSAGE)
        remember(l, event->bytes);
    liar_hear_client(l);
    for (uint32_t i = 0; i < l->asked.count; i++)
        pass_on(l, &l->asked.list[i]);
    liar_forge(l);
    if (l->twin != NULL)
        twin_step(l);
    send_due(l);
}

static int loaded(struct engine *e, int64_t now_ns)
{
    int status = liar.honest.loaded(e, now_ns);
    return status == COORDD_EXIT_OK && liar.twin != NULL ? liar.twin->loaded(liar.twin, now_ns)
                                                         : status;
}

int liar_new(const struct engine_start *start, struct engine **ret)
{
    struct liar *l = &liar;
    int status = byzantine_server_new(start, ret);
    if (status != COORDD_EXIT_OK || liar_plan[start->config->self] == 0)
        return status;
    l->honest = **ret;
    l->replica = bft_replica_of(*ret);
    l->self = start->config->self - 1;
    l->lies = liar_plan[start->config->self];
    prng_init(&l->random, start->config->seed);
    arena_init(&l->scratch, BFT_ARENA_BYTES_MAX);
    effects_init(&l->asked);
    effects_init(&l->twin_asked);
    (*ret)->step = step;
    (*ret)->loaded = loaded;
    /* The twin has no disk, so it lives only in a member's first process. */
    return liar_has(l, LIE_TWINS) && start->durable->used == 0
               ? byzantine_server_new(start, &l->twin)
               : status;
}
