/* keys.h - a fast stand-in for SHA-256 and P-256, and the simulator's opaque values.
 *
 * A signature is a 64-bit checksum seeded with the key's number. That resists no attacker, but a
 * simulated liar signs only with its own keys. A body is a row of 8-byte values; 0 is invalid. */
#ifndef TESTS_SIM_BYZANTINE_KEYS_H
#define TESTS_SIM_BYZANTINE_KEYS_H

#include "coordd/byzantine/replica/bft_replica.h"

struct keys {
    uint64_t own;                  /* the number of the key that signs */
    uint64_t members[BFT_MEMBERS]; /* the keys of the key set */
    struct bft_key_set key_set;    /* points to this struct, which must not move */
};

/* Term 1 from slot 0, in which member m has key m. */
void keys_init(struct keys *k, uint32_t member);
/* With k->own and k->members set. */
void keys_begin_key_set(struct keys *k, const struct bft_origin *origin);

/* For a whole replica that signs with k->own. A public key holds its number. */
struct bft_replica_config keys_replica_config(struct keys *k);

struct blob *keys_body(uint64_t value);

#endif
