/* term.h - the five machines that agree on a part of the log, and the input that replaces one.
 *
 * The next term follows from a term and one block alone. So a server without a state knows it too.
 *
 *   number (8), slot (8), start (32), and for each member: key (65), incarnation (8), address
 *
 * Little-endian; an address has its length (4) in front. Pure. */
#ifndef COORD_BFT_REPLICA_TERM_H
#define COORD_BFT_REPLICA_TERM_H

#include "coordd/byzantine/replica/bft_replica.h"
#include "coordd/byzantine/replica/body.h"

struct input;

struct term {
    uint64_t number;       /* from 1; 0: a new machine has not learned its term yet */
    uint64_t slot;         /* the last one before it */
    struct bft_hash start; /* covers the keys, and all earlier terms */
    struct bft_key keys[BFT_MEMBERS];
    /* 0 and "" for a founder. */
    uint64_t incarnations[BFT_MEMBERS];
    char addresses[BFT_MEMBERS][CELL_ADDRESS_BYTES_MAX + 1];
};

void term_encode(const struct term *term, struct buffer *bytes);
/* Reads a liar's bytes. */
bool term_decode(struct slice bytes, struct term *ret);

/* NULL, or why the text cannot be a member's address. */
const char *term_check_address(struct slice text);
/* NULL if this INPUT_REPLACE ends the term; else why not. */
const char *term_refusal(const struct term *term, const struct input *in);
/* Whether the block of `slot` ends the term, by the first input that does. *ret is the next. */
bool term_after(const struct term *term, const struct bft_crypto *crypto, uint64_t slot,
                const struct body *body, struct term *ret);

#endif
