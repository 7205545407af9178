/* bft_codec.c - messages of Byzantine agreement. What is accepted is within bounds, can be
 * verified without harm, and survives re-encoding. */
#include <stdlib.h>

#include "coord/v1/bft.pb-c.h"
#include "libcoord/base/hash.h"
#include "tests/fuzz/fuzz.h"
#include "tests/sim/byzantine/keys.h"

const ProtobufCMessageDescriptor *fuzz_type(uint8_t op)
{
    (void)op;
    return &coord__v1__bft__message__descriptor;
}

/* No input has the signatures that these need. */
static void demand_forged(const struct bft_key_set *t, const struct bft_message *m)
{
    if (m->kind == BFT_MESSAGE_PROPOSE)
        DEMAND(m->propose.body->length <= BFT_BODY_BYTES_MAX && !bft_block_verify(t, &m->propose));
    else if (m->kind == BFT_MESSAGE_CERTIFICATE)
        DEMAND(m->certificate.ref.view == 0 || !bft_certificate_verify(t, &m->certificate));
    else if (m->kind == BFT_MESSAGE_CHANGE)
        DEMAND(!bft_change_verify(t, &m->change));
    else if (m->kind == BFT_MESSAGE_FETCHED)
        DEMAND(!m->fetched.has_proof || !bft_proof_verify(t, &m->fetched.proof));
    else if (m->kind == BFT_MESSAGE_EVIDENCE)
        DEMAND(!bft_evidence_verify(t, &m->evidence));
}

static void decode(const struct bft_key_set *t, struct arena *scratch, struct slice bytes)
{
    struct bft_message m, again;
    struct blob *first, *second;

    if (!bft_decode(t, scratch, bytes, &m))
        return;
    demand_forged(t, &m);
    first = bft_encode(scratch, &m);
    DEMAND(first->length <= bytes.length && bft_decode(t, scratch, blob_slice(first), &again));
    second = bft_encode(scratch, &again);
    DEMAND(slice_equal(blob_slice(first), blob_slice(second)));
    blob_unref(first);
    blob_unref(second);
    bft_message_release(&again);
    bft_message_release(&m);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice rest = slice_of(data, size);
    struct fuzz_part part;
    struct arena scratch;
    struct keys keys;

    keys_init(&keys, 0);
    /* The fuzzer learns compared values. It cannot follow a key that changes with its input. */
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        keys.members[m] = hash_bytes(m, rest);
    arena_init(&scratch, BFT_ARENA_BYTES_MAX);
    while (fuzz_next(&rest, &part)) {
        uint8_t *bytes = fuzz_copy(part.bytes);

        decode(&keys.key_set, &scratch, slice_of(bytes, part.bytes.length));
        free(bytes);
    }
    arena_release(&scratch);
    return 0;
}
