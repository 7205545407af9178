/* signed.h - blocks, and what members sign about them.
 *
 * Every check here rests on the signed data and the key set alone, so all honest members judge
 * alike. The host passes in hashing and signing as functions. */
#ifndef COORD_BFT_SIGNED_H
#define COORD_BFT_SIGNED_H

#include <string.h>

#include "libcoord/base/bytes.h"

enum {
    BFT_MEMBERS = 5, /* numbered from 0; masks have one bit for each */
    BFT_ALL = (1 << BFT_MEMBERS) - 1,
    BFT_QUORUM = 4,   /* two quorums share three members, so one honest one */
    BFT_TAIL_MAX = 4, /* the most voted blocks after `high` that a record or CHANGE lists */
    BFT_BODY_BYTES_MAX = 2 * 1024 * 1024,
    BFT_HASH_BYTES = 32,
    BFT_SIGNATURE_BYTES = 64,
};

/* Views, slots and times are below this, so sums of them do not overflow. */
#define BFT_NUMBER_MAX (UINT64_C(1) << 62)

struct bft_hash {
    uint8_t bytes[BFT_HASH_BYTES];
};

struct bft_signature {
    uint8_t bytes[BFT_SIGNATURE_BYTES];
};

struct bft_ref {
    uint64_t view, slot; /* blocks rank by view, then by slot */
    bool opening;        /* the first block of its view; it has an empty body */
    struct bft_hash block;
};

struct bft_block {
    struct bft_ref ref; /* ref.block is the hash of all but the signature */
    struct bft_hash parent, body_hash;
    uint64_t time_ms; /* may be earlier than the parent's */
    struct bft_signature signature;
    struct blob *body; /* NULL: left out; a decoded or pooled block owns one reference */
};

/* The host's functions for hashes, signatures and bodies. They must be deterministic in what they
 * accept, and must not call bft_step. */
struct bft_functions {
    void *context; /* borrowed while the key set is in use */
    void (*hash)(void *context, struct slice text, struct bft_hash *ret); /* collision resistant */
    void (*sign)(void *context, struct slice text, struct bft_signature *ret);
    bool (*verify)(void *context, uint32_t member, struct slice text,
                   const struct bft_signature *signature);
    /* Judges a body by the block alone, never by the state or a clock: a refusal is evidence
     * against the leader. Not called for opening blocks. */
    bool (*valid)(void *context, const struct bft_block *block);
};

/* The origin of a key set. A key set lasts until one of the five keys is replaced. */
struct bft_origin {
    uint8_t cell[16];
    uint64_t epoch, key_set;
    uint64_t slot;         /* the last slot before the key set */
    struct bft_hash start; /* a hash that covers at least the five keys */
};

struct bft_key_set {
    struct bft_functions functions;
    struct bft_ref genesis; /* the only block of view 0; every signature covers it */
};

/* These numbers are stored, sent and signed. */
enum bft_statement_kind { BFT_PROPOSE = 1, BFT_VOTE = 2, BFT_COMMIT = 3, BFT_CHANGE = 4 };

struct bft_statement {
    enum bft_statement_kind kind;
    uint32_t member;
    struct bft_ref ref;
    uint64_t next_view; /* only in a BFT_CHANGE; otherwise 0 */
    /* Only in a BFT_CHANGE: the hash of its line's last block; otherwise zeros. */
    struct bft_hash end;
    struct bft_signature signature;
};

/* Every signed text starts with BFT_DOMAIN and a tag, which is a statement's kind or one of the
 * BFT_TAG values. So does the text from which a block's hash is computed. */
#define BFT_DOMAIN "coord-bft"
enum { BFT_TAG_BLOCK = 16, BFT_TAG_GENESIS = 17, BFT_TAG_RECEIPT = 18 };

/* Four or five votes for one block. The genesis block needs none. */
struct bft_certificate {
    struct bft_ref ref;
    uint32_t voters;
    struct bft_signature signatures[BFT_MEMBERS];
};

struct bft_proof {
    struct bft_certificate certificate;
    uint32_t commits_count;
    struct bft_statement commits[BFT_QUORUM];
};

/* A member's CHANGE for `view`. Its line is the certified block `high`, followed by the blocks of
 * `tail` that it voted for. */
struct bft_change {
    uint32_t member;
    uint64_t view;
    struct bft_certificate high;
    uint32_t tail_count;
    struct bft_block tail[BFT_TAIL_MAX];
    struct bft_signature signature;
};

/* Evidence of a lie: an invalid block if block.body is set, and otherwise two contradictory
 * statements. */
struct bft_evidence {
    struct bft_statement first, second;
    struct bft_block block;
};

static inline uint32_t bft_leader_of(uint64_t view)
{
    return (uint32_t)(view % BFT_MEMBERS);
}

static inline uint32_t bft_count(uint32_t members)
{
    return (members & 1) + (members >> 1 & 1) + (members >> 2 & 1) + (members >> 3 & 1) +
           (members >> 4 & 1);
}

static inline bool bft_same_hash(const struct bft_hash *a, const struct bft_hash *b)
{
    return memcmp(a->bytes, b->bytes, BFT_HASH_BYTES) == 0;
}

static inline bool bft_same_ref(const struct bft_ref *a, const struct bft_ref *b)
{
    return a->slot == b->slot && a->view == b->view && a->opening == b->opening &&
           bft_same_hash(&a->block, &b->block);
}

static inline bool bft_outranks(const struct bft_ref *a, const struct bft_ref *b)
{
    return a->view != b->view ? a->view > b->view : a->slot > b->slot;
}

static inline bool bft_is_child(const struct bft_block *child, const struct bft_ref *parent)
{
    return child->ref.slot == parent->slot + 1 && bft_same_hash(&child->parent, &parent->block) &&
           (child->ref.opening ? child->ref.view > parent->view : child->ref.view == parent->view);
}

void bft_key_set_init(struct bft_key_set *t, const struct bft_functions *functions,
                      const struct bft_origin *origin);

void bft_statement_sign(const struct bft_key_set *t, struct bft_statement *s);
bool bft_statement_verify(const struct bft_key_set *t, const struct bft_statement *s);

/* Computes ref.block, and body_hash if there is a body. */
void bft_block_hash(const struct bft_key_set *t, struct bft_block *block);
/* Computes the block's hashes, and then signs it. */
void bft_block_sign(const struct bft_key_set *t, struct bft_block *block);
struct bft_statement bft_block_statement(const struct bft_block *block);
bool bft_block_verify(const struct bft_key_set *t,
                      const struct bft_block *block); /* checks the signature */
/* Checks the body. */
bool bft_block_is_valid(const struct bft_key_set *t, const struct bft_block *block);

struct bft_statement bft_certificate_vote(const struct bft_certificate *c, uint32_t member);
bool bft_certificate_verify(const struct bft_key_set *t, const struct bft_certificate *c);

/* Whether the votes decide their block without COMMITs. */
bool bft_decides_alone(const struct bft_certificate *c);
/* A COMMIT also counts for the earlier certified blocks of its view. */
bool bft_commit_covers(const struct bft_statement *commit, const struct bft_ref *certified);
bool bft_proof_verify(const struct bft_key_set *t, const struct bft_proof *p);

struct bft_statement bft_change_statement(const struct bft_change *c);
void bft_change_sign(const struct bft_key_set *t, struct bft_change *c);
/* Checks all signatures, and that the tail continues `high`. Ignores bodies. */
bool bft_change_verify(const struct bft_key_set *t, const struct bft_change *c);

/* Returns true only if no honest member would sign both statements. A COMMIT and a CHANGE must be
 * passed in that order. It does not check the signatures. */
bool bft_contradict(const struct bft_statement *first, const struct bft_statement *second);
uint32_t bft_evidence_accused(const struct bft_evidence *e);
bool bft_evidence_verify(const struct bft_key_set *t, const struct bft_evidence *e);

#endif
