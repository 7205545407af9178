/* key_set.h - the five machines that agree on a part of the log, and the input that replaces one.
 *
 * The next key set follows from this one and one block, so a server without a state knows it too.
 *
 *   number (8), slot (8), start (32), and for each member: key (65), incarnation (8), address
 *
 * Little-endian; an address has its length (4) in front. Pure. */
#ifndef COORD_BFT_REPLICA_KEY_SET_H
#define COORD_BFT_REPLICA_KEY_SET_H

#include "coordd/byzantine/replica/bft_replica.h"
#include "coordd/byzantine/replica/inputs/body.h"

struct input;

struct key_set {
    uint64_t number;       /* from 1; 0: a new machine has not learned its key set yet */
    uint64_t slot;         /* the last slot before this key set */
    struct bft_hash start; /* a hash of the keys and of all earlier key sets */
    struct bft_key keys[BFT_MEMBERS];
    /* A founder's address is "". Its incarnation is 0, except in reconfiguration.peers. */
    uint64_t incarnations[BFT_MEMBERS];
    char addresses[BFT_MEMBERS][CELL_ADDRESS_BYTES_MAX + 1];
};

void key_set_encode(const struct key_set *key_set, struct buffer *bytes);
/* Decodes a key set. It validates the bytes, which may come from a liar. */
bool key_set_decode(struct slice bytes, struct key_set *ret);

/* Returns NULL, or the reason why the text cannot be a member's address. */
const char *key_set_check_address(struct slice text);
/* Returns NULL if this INPUT_REPLACE ends the key set, and otherwise the reason why not. */
const char *key_set_refusal(const struct key_set *key_set, const struct input *in);
/* Returns true if an input in the block of `slot` ends the key set. *ret is then the next key set,
 * as the first such input defines it. */
bool key_set_after(const struct key_set *key_set, const struct bft_crypto *crypto, uint64_t slot,
                   const struct body *body, struct key_set *ret);

#endif
