/* inputs.c - inputs that nobody has sent, and receipts that are withheld. */
#include "coord/v1/coord.pb-c.h"
#include "coordd/byzantine/replica/inputs/input.h"
#include "libcoord/base/units.h"
#include "tests/system/liar/liar.h"

enum { FORGE_EVERY_MS = 100, FORGED_TTL_MS = 2000, FLOOD_MESSAGES = 8 };

/* A body with the input, and with receipts that the liar has signed. */
static struct blob *witnessed(struct liar *l, const struct input *in)
{
    const struct bft_key_set *key_set = bft_replica_key_set(l->replica);
    struct receipt receipts[INPUT_OVER_RECEIPTS];
    struct buffer bytes = BUFFER_INIT;
    struct replica_view view;
    struct bft_hash hash;
    input_encode(in, &bytes);
    struct slice input = buffer_slice(&bytes);
    input_hash(key_set, input, &hash);
    bft_replica_view(l->replica, l->event->now_ns, &view);
    struct body body = {.inputs_count = 1, .inputs = &input, .receipts = receipts};
    /* In turn alone, repeated, and under other names. */
    uint64_t way = prng_below(&l->random, 3);
    for (uint32_t i = 0; i < (way == 0 ? 1 : INPUT_OVER_RECEIPTS); i++) {
        receipts[i] = (struct receipt){.member = (l->self + (way == 2 ? i : 0)) % BFT_MEMBERS,
                                       .applied = view.applied,
                                       .wall_ms = (uint64_t)l->event->wall_ms - 1000,
                                       .hashes = slice_of(&hash, sizeof hash)};
        receipt_sign(key_set, &receipts[body.receipts_count++]);
    }
    struct blob *encoded = body_encode(&body);
    buffer_release(&bytes);
    return encoded;
}

/* An operator opens a session, and writes /forged. */
struct blob *liar_forged_body(struct liar *l)
{
    static char path[] = "/forged";
    struct input in = {.kind = INPUT_OPEN, .principal = slice_of_string("operator:forger")};
    Coord__V1__SessionRequest m = COORD__V1__SESSION_REQUEST__INIT;
    Coord__V1__Open open = COORD__V1__OPEN__INIT;
    Coord__V1__Request request = COORD__V1__REQUEST__INIT, *list = &request;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Put put = COORD__V1__PUT__INIT;
    uint8_t packed[128];
    prng_fill(&l->random, in.tag, sizeof in.tag);
    prng_fill(&l->random, in.nonce, sizeof in.nonce);
    open.nonce = bft_binary(in.nonce, sizeof in.nonce);
    open.ttl_ms = FORGED_TTL_MS;
    put.path = path;
    put.create = true;
    write.op_case = COORD__V1__WRITE__OP_PUT;
    write.put = &put;
    request.kind_case = COORD__V1__REQUEST__KIND_WRITE;
    request.write = &write;
    request.seq = m.lowest = 1;
    m.begin_case = COORD__V1__SESSION_REQUEST__BEGIN_OPEN;
    m.open = &open;
    m.requests = &list;
    m.n_requests = 1;
    in.request = slice_of(packed, coord__v1__session_request__pack(&m, packed));
    return witnessed(l, &in);
}

/* Takes the body over. */
static void tell_all(struct liar *l, struct blob *body)
{
    for (uint32_t peer = 1; peer <= BFT_MEMBERS; peer++) {
        if (peer != l->self + 1)
            liar_send_frame(l, peer, BFT_FRAME_INPUTS, blob_ref(body));
    }
    blob_unref(body);
}

/* As many receipts as fit, each of which costs a check: the signature is that of another text. */
static struct blob *flood(struct liar *l)
{
    static struct receipt receipts[BODY_RECEIPTS_MAX];
    static struct bft_hash hashes[BODY_RECEIPTS_MAX];
    struct receipt w = {.member = l->self, .hashes = slice_of(hashes, sizeof *hashes)};
    receipt_sign(bft_replica_key_set(l->replica), &w);
    prng_fill(&l->random, hashes, sizeof hashes);
    for (uint32_t i = 0; i < BODY_RECEIPTS_MAX; i++) {
        w.hashes = slice_of(&hashes[i], sizeof *hashes);
        receipts[i] = w;
    }
    return body_encode(&(struct body){.receipts_count = BODY_RECEIPTS_MAX, .receipts = receipts});
}

void liar_forge(struct liar *l)
{
    if (l->event->now_ns < l->forge_at_ns || l->header[0] == 0)
        return;
    l->forge_at_ns = l->event->now_ns + ms_to_ns(FORGE_EVERY_MS);
    if (liar_tells(l, LIE_FORGED_INPUT))
        tell_all(l, liar_forged_body(l));
    /* To one peer, which the clients need while the liar sends no report. */
    for (int i = 0; i < FLOOD_MESSAGES && liar_tells(l, LIE_FLOOD); i++)
        liar_send_frame(l, (l->self + 2) % BFT_MEMBERS + 1, BFT_FRAME_INPUTS, flood(l));
}

void liar_end_lease(struct liar *l, uint64_t session)
{
    const struct state_link *link = state_link(bft_replica_state(l->replica), session);
    if (link == NULL || link->ended || !liar_tells(l, LIE_OVER_AT_ONCE))
        return;
    const struct input in = {
        .kind = INPUT_LEASE_OVER, .session = session, .renewal = link->renewal};
    tell_all(l, witnessed(l, &in));
}

bool liar_has_over(struct slice bytes)
{
    struct body body;
    struct input in;
    bool found = false;
    if (!body_decode(bytes, &body))
        return false;
    for (uint32_t i = 0; i < body.inputs_count; i++)
        found |= input_decode(body.inputs[i], &in) && in.kind >= INPUT_LEASE_OVER;
    body_release(&body);
    return found;
}

/* A receipt does not show what it is for, so none is sent. */
bool liar_receipt(struct liar *l)
{
    return !liar_tells(l, LIE_OVER_NEVER);
}
