/* keys.c - see keys.h. */
#include "tests/sim/byzantine/keys.h"

#include "libcoord/base/hash.h"
#include "libcoord/base/prng.h"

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

void keys_begin_key_set(struct keys *k, const struct bft_origin *origin)
{
    bft_key_set_init(&k->key_set, &(struct bft_functions){k, hash, sign, verify, valid}, origin);
}

void keys_init(struct keys *k, uint32_t member)
{
    k->own = member;
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        k->members[m] = m;
    keys_begin_key_set(k, &(struct bft_origin){.epoch = 1, .key_set = 1});
}

static bool verify_by_key(void *context, const struct bft_key *key, struct slice text,
                          const struct bft_signature *signature)
{
    struct reader number = reader_of(slice_of(key->bytes, sizeof key->bytes));
    struct bft_signature right;

    (void)context;
    sign_with(reader_u64(&number), text, &right);
    return memcmp(&right, signature, sizeof right) == 0;
}

static void expand(void *context, const struct bft_hash *seed, uint8_t *ret, size_t bytes)
{
    struct prng stream;

    (void)context;
    prng_init(&stream, hash_bytes(0, slice_of(seed, sizeof *seed)));
    prng_fill(&stream, ret, bytes);
}

struct bft_replica_config keys_replica_config(struct keys *k)
{
    struct bft_replica_config c = {.crypto = {k, hash, sign, verify_by_key, expand}};

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        for (uint32_t i = 0; i < 8; i++)
            c.founders[m].bytes[i] = (uint8_t)(k->members[m] >> (8 * i));
    return c;
}

struct blob *keys_body(uint64_t value)
{
    struct blob *body = blob_new(8);

    for (int i = 0; i < 8; i++)
        body->data[i] = (uint8_t)(value >> (8 * i));
    return body;
}
