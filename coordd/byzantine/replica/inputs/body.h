/* body.h - the body of a block: inputs, and the receipts that attest to them.
 *
 * An input is opaque here. It needs receipts of at least three members, so two liars cannot invent
 * one. */
#ifndef COORD_BFT_REPLICA_BODY_H
#define COORD_BFT_REPLICA_BODY_H

#include "coordd/byzantine/agreement/signed.h"
#include "libcoord/base/arena.h"

enum {
    INPUT_RECEIPTS_MIN = 3,
    /* Leaves room in a body for the input's receipts. */
    INPUT_BYTES_MAX = BFT_BODY_BYTES_MAX - 64 * 1024,
    RECEIPT_HASHES_MAX = 128,
    /* A bound on the size of an encoded receipt. */
    RECEIPT_BYTES_MAX = RECEIPT_HASHES_MAX * BFT_HASH_BYTES + 128,
    BODY_INPUTS_MAX = 1024, /* a body with more inputs, or more receipts, is malformed */
    BODY_RECEIPTS_MAX = 256,
    /* Once a block has done BLOCK_WORK_MAX units of work, its further inputs are skipped
     * (serving/apply.c). To make that rare, a leader closes its block once it has
     * BLOCK_REQUESTS_PLANNED inputs and requests. */
    BLOCK_WORK_MAX = 8192,
    BLOCK_REQUESTS_PLANNED = BLOCK_WORK_MAX / 4,
    INPUT_PARTIES = 1024, /* principals whose hashes collide are one party */
    PARTY_OF_SERVERS = 0, /* its inputs come first */
};

struct input_class {
    /* The input needs `receipts` receipts from the members in the mask `among`. */
    uint32_t receipts, among;
    uint64_t stream, number; /* a stream's inputs are applied in the order of their numbers */
    uint32_t party;          /* the party whose share of the blocks it uses; below INPUT_PARTIES */
    uint32_t requests;       /* an upper bound on the requests in the input */
    uint64_t view;           /* only a block of this view may contain the input; 0: any */
};

/* Classifies an input by its bytes alone, never by the state. Returns false if it is malformed. */
typedef bool input_classify(struct slice input, struct input_class *ret);

/* The resource that a member lacks when it signs a receipt. The numbers are stored and sent. */
enum shortage { SHORTAGE_NONE, SHORTAGE_DISK, SHORTAGE_MEMORY };

struct receipt {
    uint32_t member;
    enum shortage shortage;
    uint64_t applied, wall_ms;
    struct slice hashes; /* borrowed; the inputs' hashes, in ascending order */
    struct bft_signature signature;
};

void receipt_sign(const struct bft_key_set *t, struct receipt *w);
bool receipt_verify(const struct bft_key_set *t, const struct receipt *w);
bool receipt_names(const struct receipt *w, const struct bft_hash *input);

void input_hash(const struct bft_key_set *t, struct slice input, struct bft_hash *ret);

struct body {
    uint32_t inputs_count, receipts_count;
    struct slice *inputs;
    struct receipt *receipts;
    struct arena memory; /* in a decoded body, it holds all that the body points to */
};

struct blob *body_encode(const struct body *b);
/* Decodes a body. It checks bounds, but no signature. After a success, call body_release. */
bool body_decode(struct slice bytes, struct body *ret);
void body_release(struct body *b);
/* Returns SHORTAGE_NONE unless at least two of the input's signers report a shortage. Then it
 * returns the more frequent kind, or SHORTAGE_MEMORY at a tie. So one liar can neither cause a
 * shortage, nor hide one that all others have. */
enum shortage body_shortage(const struct body *b, const struct bft_hash *input);

/* For bft_functions.valid: every receipt is genuine and no later than the block, and every input
 * is well-formed and has its receipts. So no leader can date an input before its receipts.
 * The leader's own receipt needs no signature, because that of the block covers it. */
bool body_is_valid(const struct bft_key_set *t, input_classify *classify,
                   const struct bft_block *block);

#endif
