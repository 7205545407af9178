/* body.h - the body of a block: inputs, and the receipts that attest to them.
 *
 * An input is opaque here. It needs three members' receipts, so two liars cannot invent one. */
#ifndef COORD_BFT_REPLICA_BODY_H
#define COORD_BFT_REPLICA_BODY_H

#include "coordd/byzantine/agreement/signed.h"
#include "libcoord/base/arena.h"

enum {
    INPUT_RECEIPTS_MIN = 3,
    INPUT_BYTES_MAX = BFT_BODY_BYTES_MAX - 64 * 1024, /* its receipts fit beside it */
    RECEIPT_HASHES_MAX = 128,
    RECEIPT_BYTES_MAX = RECEIPT_HASHES_MAX * BFT_HASH_BYTES + 128, /* encoded */
    BODY_INPUTS_MAX = 1024, /* a body with more, or more receipts, is malformed */
    BODY_RECEIPTS_MAX = 256,
    /* A block's further inputs are skipped once it has done so much work (apply.c). A leader closes
     * its block at so many inputs and requests, which usually do less. */
    BLOCK_WORK_MAX = 8192,
    BLOCK_REQUESTS_PLANNED = BLOCK_WORK_MAX / 4,
    INPUT_PARTIES = 1024, /* principals whose hashes collide are one party */
    PARTY_OF_SERVERS = 0, /* its inputs come first */
};

struct input_class {
    uint32_t receipts, among; /* it needs so many of the members in this mask */
    uint64_t stream, number;  /* a stream's inputs are applied in the order of their numbers */
    uint32_t party;           /* below INPUT_PARTIES: whose share of the blocks it uses */
    uint32_t requests;        /* at most so many are in it */
    uint64_t view;            /* only a block of this view may have it; 0: any */
};

/* Reads the input alone, never the state. False: it is malformed. */
typedef bool input_classify(struct slice input, struct input_class *ret);

/* What a member lacks when it signs. Stored and sent. */
enum shortage { SHORTAGE_NONE, SHORTAGE_DISK, SHORTAGE_MEMORY };

struct receipt {
    uint32_t member;
    enum shortage shortage;
    uint64_t applied, wall_ms;
    struct slice hashes; /* borrowed; rising */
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
    struct arena memory; /* of a decoded body; holds all that it points to */
};

struct blob *body_encode(const struct body *b);
/* Checks bounds and no signature. If true, body_release must follow. */
bool body_decode(struct slice bytes, struct body *ret);
void body_release(struct body *b);
/* What at least two of the input's signers lack. So one liar can neither cause a shortage, nor
 * hide one that all others have. */
enum shortage body_shortage(const struct body *b, const struct bft_hash *input);

/* For bft_functions.valid: every receipt is genuine and no later than the block, and every input
 * is well-formed and has its receipts. So no leader can set the cell's time back for an input.
 * The leader's own receipt needs no signature, because that of the block covers it. */
bool body_is_valid(const struct bft_key_set *t, input_classify *classify,
                   const struct bft_block *block);

#endif
