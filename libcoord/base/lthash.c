/* lthash.c - see lthash.h. Lanes are little-endian wherever they are bytes. */
#include "libcoord/base/lthash.h"

#include <string.h>

struct lthash_digest lthash_of_record(const struct lthash_crypto *c, struct slice key,
                                      struct slice value, struct buffer *scratch)
{
    struct lthash_digest d = {.bytes = key.length + value.length};

    buffer_clear(scratch);
    buffer_put(scratch, "coord-record", strlen("coord-record"));
    buffer_put_slice(scratch, key);
    buffer_put(scratch, value.data, value.length);
    c->hash(c->context, buffer_slice(scratch), d.hash);
    return d;
}

static void add_times(struct lthash *restrict set, const struct lthash_crypto *c,
                      const uint8_t *seed, uint16_t times)
{
    uint8_t stream[2 * LTHASH_LANES];

    c->expand(c->context, seed, stream, sizeof stream);
    for (size_t i = 0; i < LTHASH_LANES; i++)
        set->lanes[i] =
            (uint16_t)(set->lanes[i] + (uint32_t)(stream[2 * i] | stream[2 * i + 1] << 8) * times);
}

void lthash_add(struct lthash *set, const struct lthash_crypto *c, const struct lthash_digest *d)
{
    add_times(set, c, d->hash, 1);
    set->bytes += d->bytes;
}

void lthash_remove(struct lthash *set, const struct lthash_crypto *c, const struct lthash_digest *d)
{
    add_times(set, c, d->hash, UINT16_MAX);
    set->bytes -= d->bytes;
}

struct lthash_digest lthash_root(const struct lthash *set, const struct lthash_crypto *c)
{
    struct lthash_digest root = {.bytes = set->bytes};
    uint8_t text[2 * LTHASH_LANES];

    for (size_t i = 0; i < LTHASH_LANES; i++) {
        text[2 * i] = (uint8_t)set->lanes[i];
        text[2 * i + 1] = (uint8_t)(set->lanes[i] >> 8);
    }
    c->hash(c->context, slice_of(text, sizeof text), root.hash);
    return root;
}

bool lthash_equal(const struct lthash_digest *a, const struct lthash_digest *b)
{
    return a->bytes == b->bytes && memcmp(a->hash, b->hash, sizeof a->hash) == 0;
}
