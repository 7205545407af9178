/* body.c - see body.h. */
#include "coordd/byzantine/replica/inputs/body.h"

#include <stdlib.h>

#include "coord/v1/bft.pb-c.h"
#include "coordd/byzantine/agreement/codec.h"
#include "libcoord/base/check.h"
#include "libcoord/base/unpack.h"

enum {
    MEMORY_BYTES_MAX = 2 * BFT_BODY_BYTES_MAX, /* for decoding one body */
    SHORTAGE_RECEIPTS = 2,
};

/* ---- receipts ---- */

static struct slice text_of(const struct bft_key_set *t, const struct receipt *w,
                            struct buffer *text)
{
    buffer_put(text, BFT_DOMAIN, sizeof BFT_DOMAIN - 1);
    buffer_put_u8(text, BFT_TAG_RECEIPT);
    buffer_put(text, &t->genesis.block, BFT_HASH_BYTES);
    buffer_put_u8(text, (uint8_t)w->member);
    buffer_put_u8(text, (uint8_t)w->shortage);
    buffer_put_u64(text, w->applied);
    buffer_put_u64(text, w->wall_ms);
    buffer_put_slice(text, w->hashes);
    return buffer_slice(text);
}

void receipt_sign(const struct bft_key_set *t, struct receipt *w)
{
    struct buffer text = BUFFER_INIT;

    t->functions.sign(t->functions.context, text_of(t, w, &text), &w->signature);
    buffer_release(&text);
}

bool receipt_verify(const struct bft_key_set *t, const struct receipt *w)
{
    struct buffer text = BUFFER_INIT;
    bool genuine =
        t->functions.verify(t->functions.context, w->member, text_of(t, w, &text), &w->signature);

    buffer_release(&text);
    return genuine;
}

bool receipt_names(const struct receipt *w, const struct bft_hash *input)
{
    size_t low = 0, high = w->hashes.length / BFT_HASH_BYTES;

    while (low < high) {
        size_t middle = (low + high) / 2;
        int order = memcmp(input, w->hashes.data + middle * BFT_HASH_BYTES, BFT_HASH_BYTES);

        if (order == 0)
            return true;
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return false;
}

void input_hash(const struct bft_key_set *t, struct slice input, struct bft_hash *ret)
{
    t->functions.hash(t->functions.context, input, ret);
}

/* ---- the encoding ---- */

struct blob *body_encode(const struct body *b)
{
    Coord__V1__Bft__Inputs p = COORD__V1__BFT__INPUTS__INIT;
    Coord__V1__Bft__Witness *receipts = check_calloc(b->receipts_count, sizeof *receipts);
    struct blob *bytes;

    p.inputs = check_calloc(b->inputs_count, sizeof *p.inputs);
    p.witnesses = (Coord__V1__Bft__Witness **)check_calloc(b->receipts_count, sizeof(void *));
    for (; p.n_inputs < b->inputs_count; p.n_inputs++)
        p.inputs[p.n_inputs] = bft_binary(b->inputs[p.n_inputs].data, b->inputs[p.n_inputs].length);
    for (; p.n_witnesses < b->receipts_count; p.n_witnesses++) {
        const struct receipt *from = &b->receipts[p.n_witnesses];
        Coord__V1__Bft__Witness *to = p.witnesses[p.n_witnesses] = &receipts[p.n_witnesses];

        coord__v1__bft__witness__init(to);
        to->member = from->member;
        to->shortage = from->shortage;
        to->applied = from->applied;
        to->wall_ms = from->wall_ms;
        to->hashes = bft_binary(from->hashes.data, from->hashes.length);
        to->signature = bft_binary(&from->signature, BFT_SIGNATURE_BYTES);
    }
    bytes = blob_new(coord__v1__bft__inputs__get_packed_size(&p));
    CHECK(coord__v1__bft__inputs__pack(&p, bytes->data) == bytes->length);
    free(p.inputs);
    free((void *)p.witnesses);
    free(receipts);
    return bytes;
}

static bool take_receipt(struct receipt *w, const Coord__V1__Bft__Witness *p)
{
    const uint8_t *hashes = p->hashes.data;

    if (p->member >= BFT_MEMBERS || p->shortage > SHORTAGE_MEMORY ||
        (p->applied | p->wall_ms) >= BFT_NUMBER_MAX || p->signature.len != BFT_SIGNATURE_BYTES ||
        p->hashes.len == 0 || p->hashes.len % BFT_HASH_BYTES != 0 ||
        p->hashes.len / BFT_HASH_BYTES > RECEIPT_HASHES_MAX)
        return false;
    for (size_t at = BFT_HASH_BYTES; at < p->hashes.len; at += BFT_HASH_BYTES)
        if (memcmp(hashes + at - BFT_HASH_BYTES, hashes + at, BFT_HASH_BYTES) >= 0)
            return false;
    *w = (struct receipt){.member = p->member,
                          .shortage = (enum shortage)p->shortage,
                          .applied = p->applied,
                          .wall_ms = p->wall_ms,
                          .hashes = slice_of(hashes, p->hashes.len)};
    memcpy(&w->signature, p->signature.data, BFT_SIGNATURE_BYTES);
    return true;
}

static bool take_body(struct body *b, const Coord__V1__Bft__Inputs *p)
{
    if (p == NULL || p->n_inputs > BODY_INPUTS_MAX || p->n_witnesses > BODY_RECEIPTS_MAX)
        return false;
    b->inputs = arena_try(&b->memory, (p->n_inputs + 1) * sizeof *b->inputs);
    b->receipts = arena_try(&b->memory, (p->n_witnesses + 1) * sizeof *b->receipts);
    if (b->inputs == NULL || b->receipts == NULL)
        return false;
    for (size_t i = 0; i < p->n_inputs; i++) {
        if (p->inputs[i].len > INPUT_BYTES_MAX)
            return false;
        b->inputs[b->inputs_count++] = slice_of(p->inputs[i].data, p->inputs[i].len);
    }
    for (size_t i = 0; i < p->n_witnesses; i++)
        if (!take_receipt(&b->receipts[b->receipts_count++], p->witnesses[i]))
            return false;
    return true;
}

bool body_decode(struct slice bytes, struct body *ret)
{
    struct body b = {0};

    arena_init(&b.memory, MEMORY_BYTES_MAX);
    if (bytes.length > BFT_BODY_BYTES_MAX ||
        !take_body(&b, unpack_message(&b.memory, &coord__v1__bft__inputs__descriptor, bytes))) {
        body_release(&b);
        return false;
    }
    *ret = b;
    return true;
}

void body_release(struct body *b)
{
    arena_release(&b->memory);
}

/* Only receipts that name this input count, because a leader can add any other old receipt to a
 * block. */
enum shortage body_shortage(const struct body *b, const struct bft_hash *input)
{
    uint32_t members[SHORTAGE_MEMORY + 1] = {0};

    for (const struct receipt *w = b->receipts; w < b->receipts + b->receipts_count; w++)
        if (w->shortage != SHORTAGE_NONE && receipt_names(w, input))
            members[w->shortage] |= 1u << w->member;
    if (bft_count(members[SHORTAGE_DISK] | members[SHORTAGE_MEMORY]) < SHORTAGE_RECEIPTS)
        return SHORTAGE_NONE;
    return bft_count(members[SHORTAGE_DISK]) > bft_count(members[SHORTAGE_MEMORY])
               ? SHORTAGE_DISK
               : SHORTAGE_MEMORY;
}

/* ---- validity ---- */

static bool has_receipts(const struct bft_key_set *t, input_classify *classify,
                         const struct body *b, struct slice input, uint64_t view)
{
    struct input_class class;
    struct bft_hash hash;
    uint32_t members = 0;

    if (!classify(input, &class) || (class.view != 0 && class.view != view))
        return false;
    CHECK(class.receipts >= INPUT_RECEIPTS_MIN);
    input_hash(t, input, &hash);
    for (uint32_t i = 0; i < b->receipts_count; i++)
        if (receipt_names(&b->receipts[i], &hash))
            members |= 1u << b->receipts[i].member;
    return bft_count(members & class.among) >= class.receipts;
}

bool body_is_valid(const struct bft_key_set *t, input_classify *classify,
                   const struct bft_block *block)
{
    struct body b;
    bool valid = true;

    if (!body_decode(blob_slice(block->body), &b))
        return false;
    for (uint32_t i = 0; valid && i < b.inputs_count; i++)
        valid = has_receipts(t, classify, &b, b.inputs[i], block->ref.view);
    for (uint32_t i = 0; valid && i < b.receipts_count; i++)
        valid = b.receipts[i].wall_ms <= block->time_ms &&
                (b.receipts[i].member == bft_leader_of(block->ref.view) ||
                 receipt_verify(t, &b.receipts[i]));
    body_release(&b);
    return valid;
}
