/* bft_replica.h - one server of a Byzantine cell, with the interface of coordd/contract.
 *
 * The functions are those of coordd/replica/replica.h, are called in the same order, and mean the
 * same. Only the differences are described here. Member ids are 1 to 5.
 *
 * Stored:
 *   the log       decided blocks with their proofs (EFFECT_PERSIST_ENTRY, EFFECT_PERSIST_FLOOR)
 *   items         votes, undecided blocks, evidence, key sets and more (EFFECT_PERSIST_ITEM)
 *   checkpoints   as in a Paxos cell
 * A server that has lost a part of its log or items may vote twice, so the host must not repair
 * them.
 *
 * Messages between members are opaque to the host, and have at most BFT_REPLICA_MESSAGE_BYTES_MAX.
 * They may be lost. The host authenticates peers and the principals of streams.
 *
 * Pure: no clock, randomness, threads, I/O or logging. */
#ifndef COORD_BFT_REPLICA_BFT_REPLICA_H
#define COORD_BFT_REPLICA_BFT_REPLICA_H

#include "coordd/byzantine/agreement/bft.h"
#include "coordd/contract/config.h"
#include "coordd/contract/durable.h"
#include "coordd/contract/effects.h"
#include "coordd/contract/event.h"
#include "coordd/contract/view.h"

enum {
    BFT_KEY_BYTES = 65, /* an uncompressed P-256 point */
    /* A message between members is a frame: its kind, 8 bytes for the key set, and the body. */
    BFT_FRAME_HEADER_BYTES = 9,
    BFT_REPLICA_MESSAGE_BYTES_MAX = BFT_FRAME_HEADER_BYTES + BFT_MESSAGE_BYTES_MAX,
};

/* These numbers are sent in frames. */
enum bft_frame_kind {
    BFT_FRAME_AGREEMENT = 1, /* coordd/byzantine/agreement/codec.h */
    BFT_FRAME_INPUTS = 2,    /* body.h */
    BFT_FRAME_CATCH_UP = 3,  /* catch_up_codec.h */
    BFT_FRAME_HELLO = 9,     /* hello.c */
    BFT_FRAME_ENDING = 10,   /* like AGREEMENT, but its proof is passed on (ending.c) */
    BFT_FRAME_LEVEL = 11,    /* upgrade.c */
};

struct bft_key {
    uint8_t bytes[BFT_KEY_BYTES];
};

/* The host's cryptography. Keys are passed as arguments because they change with the key set. A key
 * may be malformed. */
struct bft_crypto {
    void *context; /* borrowed until bft_replica_free */
    void (*hash)(void *context, struct slice text, struct bft_hash *ret); /* SHA-256 */
    void (*sign)(void *context, struct slice text, struct bft_signature *ret);
    bool (*verify)(void *context, const struct bft_key *key, struct slice text,
                   const struct bft_signature *signature);
    /* Writes the key stream of AES-256-CTR, with `seed` as the key and a counter from 0. State
     * roots use it. */
    void (*expand)(void *context, const struct bft_hash *seed, uint8_t *ret, size_t bytes);
};

struct bft_replica_config {
    struct bft_crypto crypto;
    struct bft_key founders[BFT_MEMBERS]; /* the keys of the first key set, member 1 first */
};

struct engine;
struct bft_replica;

/* The engine (coordd/replica/engine.h) is the first field of a replica, so a cast converts between
 * them. */
static inline struct engine *bft_replica_engine(struct bft_replica *r)
{
    return (struct engine *)r;
}

static inline struct bft_replica *bft_replica_of(const struct engine *e)
{
    return (struct bft_replica *)(uintptr_t)e;
}

/* config->members must be the five members. durable->items are copied. A machine that replaces
 * another has a `joined_slot` in the list of durable->record, and its own key among the founders.
 * The list of a founder names the feature level at which its cell begins. */
MUST_USE enum err bft_replica_new(const struct replica_config *config,
                                  const struct bft_replica_config *bft_config,
                                  const struct replica_durable *durable, struct bft_replica **ret,
                                  const char **ret_why);
void bft_replica_free(struct bft_replica *r);

MUST_USE enum err bft_replica_load_checkpoint(struct engine *e, uint64_t slot, struct slice about,
                                              const char **ret_why);
MUST_USE enum err bft_replica_load_record(struct engine *e, struct slice key, struct slice value);
MUST_USE enum err bft_replica_load_checkpoint_end(struct engine *e);
MUST_USE enum err bft_replica_load_entry(struct engine *e, const struct log_entry *entry);
/* If the stored items are damaged, the first step has an EFFECT_HALT. */
void bft_replica_loaded(struct bft_replica *r, int64_t now_ns);

void bft_replica_step(struct bft_replica *r, const struct replica_event *event,
                      struct effects *out);

/* In *ret, `ballot` is the view. `led` means that the server serves links, its view is open, and it
 * hears a quorum. `serving` means that it also leads that view. */
void bft_replica_view(const struct bft_replica *r, int64_t now_ns, struct replica_view *ret);
struct replica_stats;
void bft_replica_stats(const struct engine *e, struct replica_stats *ret);

void bft_replica_want_checkpoint(struct engine *e);

struct revocations;
/* Adds a revocation list on this server only, because a liar must not revoke certificates at the
 * others. */
bool bft_replica_add_revocations(struct engine *e, struct slice entry);
const struct revocations *bft_replica_revocations(struct engine *e);

/* These results are only for inspection, and are borrowed until the next step. */
struct state;
const struct state *bft_replica_state(const struct bft_replica *r);
const struct cell_config *bft_replica_members(const struct bft_replica *r);
/* Returns the five members' keys. The host must link only with their owners. They change with
 * EFFECT_MEMBERS. */
const struct bft_key *bft_replica_peers(const struct bft_replica *r);
const struct bft_key_set *bft_replica_key_set(const struct bft_replica *r);
struct bft_status bft_replica_agreement(const struct bft_replica *r); /* members count from 0 */

#endif
