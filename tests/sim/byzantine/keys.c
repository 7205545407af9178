/* keys.c - see keys.h. */
#include "tests/sim/byzantine/keys.h"

#include "libcoord/base/hash.h"

static void hash(void *context, struct slice text, struct bft_hash *ret)
{
    uint64_t sum = hash_bytes(0, text);

    (void)context;
    *ret = (struct bft_hash){0};
    memcpy(ret->bytes, &sum, sizeof sum);
}

static void sign_with(uint64_t key, struct slice text, struct bft_signature *ret)
{
    uint64_t sum = hash_bytes(key + 1, text);

    *ret = (struct bft_signature){0};
    memcpy(ret->bytes, &sum, sizeof sum);
}

static void sign(void *context, struct slice text, struct bft_signature *ret)
{
    sign_with(((const struct keys *)context)->own, text, ret);
}

static bool verify(void *context, uint32_t member, struct slice text,
                   const struct bft_signature *signature)
{
    struct bft_signature right;

    sign_with(((const struct keys *)context)->members[member], text, &right);
    return memcmp(&right, signature, sizeof right) == 0;
}

static bool valid(void *context, const struct bft_block *block)
{
    struct reader r = reader_of(blob_slice(block->body));

    (void)context;
    while (r.left > 0)
        if (reader_u64(&r) == 0)
            return false;
    return true;
}

void keys_begin_term(struct keys *k, const struct bft_origin *origin)
{
    bft_term_init(&k->term, &(struct bft_functions){k, hash, sign, verify, valid}, origin);
}

void keys_init(struct keys *k, uint32_t member)
{
    k->own = member;
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        k->members[m] = m;
    keys_begin_term(k, &(struct bft_origin){.epoch = 1, .term = 1});
}

struct blob *keys_body(uint64_t value)
{
    struct blob *body = blob_new(8);

    for (int i = 0; i < 8; i++)
        body->data[i] = (uint8_t)(value >> (8 * i));
    return body;
}
