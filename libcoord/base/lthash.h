/* lthash.h - a collision-resistant hash of a set of records, which follows single changes.
 *
 * LtHash16 (Lewi, Kim, Maykov, Weis 2019): each record's SHA-256 is expanded to 1,024 numbers of 16
 * bits, and the set is their sum, lane by lane. The caller must not add one record twice: 65,536
 * copies sum to zero.
 *
 * Pure: the caller passes in the two primitives. */
#ifndef COORD_BASE_LTHASH_H
#define COORD_BASE_LTHASH_H

#include "libcoord/base/bytes.h"

enum { LTHASH_LANES = 1024, LTHASH_DIGEST_BYTES = 32 };

struct lthash_crypto {
    void *context;                                                /* borrowed */
    void (*hash)(void *context, struct slice text, uint8_t *ret); /* SHA-256 */
    /* The key stream of AES-256-CTR with `seed` as key and a counter from 0. */
    void (*expand)(void *context, const uint8_t *seed, uint8_t *ret, size_t bytes);
};

/* Stands for one record, or as the root for a whole set. */
struct lthash_digest {
    uint8_t hash[LTHASH_DIGEST_BYTES];
    uint64_t bytes; /* of keys and values */
};

/* Zeros are the empty set. */
struct lthash {
    uint16_t lanes[LTHASH_LANES];
    uint64_t bytes;
};

/* Overwrites `scratch`. */
struct lthash_digest lthash_of_record(const struct lthash_crypto *c, struct slice key,
                                      struct slice value, struct buffer *scratch);
void lthash_add(struct lthash *set, const struct lthash_crypto *c, const struct lthash_digest *d);
void lthash_remove(struct lthash *set, const struct lthash_crypto *c,
                   const struct lthash_digest *d);
struct lthash_digest lthash_root(const struct lthash *set, const struct lthash_crypto *c);
bool lthash_equal(const struct lthash_digest *a, const struct lthash_digest *b);

#endif
