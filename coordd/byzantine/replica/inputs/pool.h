/* pool.h - struct inputs, and the functions that its files share; private.
 *
 *   inputs.c      what the member receives, the step, and which inputs time the leader
 *   pool.c        the entries, and who holds them
 *   receipts.c    the member's receipts, and its peers'
 *   composing.c   bodies, and which inputs the leader proposes */
#ifndef COORD_BFT_REPLICA_POOL_H
#define COORD_BFT_REPLICA_POOL_H

#include "coordd/byzantine/replica/inputs/inputs.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/list.h"
#include "libcoord/base/units.h"

/* A receipt starts the leader's timer only if it is at most this far ahead. That is less than
 * RECEIPT_AHEAD_MS, so a leader whose wall time is slightly behind accepts it too. */
enum { TIMED_AHEAD_MS = 2000 };

/* A verified receipt, or one of this member. The inputs that it names share it. */
struct held_receipt {
    uint32_t references;
    /* An unsigned receipt is this member's, and counts only in blocks that this member proposes. */
    bool is_signed;
    struct receipt receipt;
    uint8_t hashes[];
};

struct hold {
    /* A node in the member's holdings; empty if the member does not hold the input. */
    struct list in_member;
    struct entry *entry;
    int64_t since_ns;
};

struct entry {
    struct bft_hash hash;
    struct avl_node by_hash, by_number; /* by_number is in inputs.proposed while `proposed` */
    struct avl_node by_offer;           /* while `offered` */
    struct list in_ready;
    struct avl_node by_turn; /* in inputs.turns while the entry is in inputs.ready */
    struct blob *bytes;      /* owned; NULL: only its hash is known */
    struct input_class class;
    struct held_receipt *held_receipts[BFT_MEMBERS]; /* references, or NULL */
    struct hold holds[BFT_MEMBERS];
    int64_t relay_at_ns, relay_pause_ms;
    uint64_t key;             /* its key in bft_await; 0: not awaited */
    uint64_t start, ticket;   /* its place in the leader's queue; ticket 0: it has none yet */
    struct avl_node by_place; /* during inputs_compose */
    bool proposed;
    bool decided;  /* its block waits to be applied */
    uint64_t rank; /* while `offered`: the distance of its hash from turn_start */
    /* A peer has sent its bytes since this member last attested to it without a place. */
    bool asked;
    bool offered; /* this member holds it through inputs_offer */
};

struct holdings {
    struct list list;
    size_t count, bytes;
};

/* A body under construction. It borrows from the entries. */
struct draft {
    struct body body;
    size_t bytes, requests; /* an input counts as a request too */
    struct slice inputs[BODY_INPUTS_MAX];
    struct receipt receipts[BODY_RECEIPTS_MAX];
};

struct inputs {
    const struct bft_key_set *key_set;
    struct bft *bft;
    struct inputs_host host;
    uint32_t self;
    int64_t now_ns, tick_at_ns, sweep_at_ns, attest_at_ns, attested_ns, compose_at_ns;
    uint64_t applied, swept, last_key; /* swept: `applied` at the last search for spent inputs */
    enum shortage shortage;
    struct avl entries;
    /* Entries with bytes and enough receipts, in the order in which they became ready. */
    struct list ready;
    struct avl turns; /* the entries of `ready`, by stream, number and hash */
    struct holdings held[BFT_MEMBERS];
    struct avl offers; /* by rank and hash */
    size_t offers_max;
    uint64_t turn_start;       /* the hash value at which the current turn of offers begins */
    int64_t turn_ends_ns;      /* NEVER_NS: every offer has found a place */
    bool to_await, to_compose; /* inputs_step, or inputs_compose, must search `ready` again */
    uint64_t view;             /* the view in which the entries of `proposed` were proposed */
    struct avl proposed;
    uint64_t tickets_count, served;   /* served: the highest `start` that was applied */
    uint64_t finishes[INPUT_PARTIES]; /* the earliest `start` of a party's next input */
    /* The hashes for this member's next receipt, ascending. */
    struct bft_hash batch[RECEIPT_HASHES_MAX];
    uint32_t batch_count;
    bool batch_is_for_all;
    struct draft draft;
};

/* pool.c */
avl_compare entry_by_number; /* the key is a struct input_class */
bool entry_is_held(const struct entry *e, uint32_t member);
/* Returns the mask of the members in class.among whose receipt for the input has an `applied` of at
 * least `applied_min`, and a `wall_ms` of at most `until_ms`. */
uint32_t entry_receipts(const struct entry *e, uint64_t applied_min, uint64_t until_ms);
/* Like entry_receipts, but without this member's unsigned receipt, which counts only in its own
 * blocks. */
uint32_t pool_portable_receipts(const struct inputs *p, const struct entry *e, uint64_t applied_min,
                                uint64_t until_ms);
/* Returns the latest time that a usable receipt may have. A block with a later one might get no
 * votes. Such a receipt exists only if bft_wall_ms has gone back since it was stored. */
uint64_t pool_usable_until_ms(const struct inputs *p);
void held_receipt_unref(struct held_receipt *t);
struct entry *pool_find(const struct inputs *p, const void *hash);
struct entry *pool_find_or_add(struct inputs *p, const void *hash);
void pool_hold(struct inputs *p, struct entry *e, uint32_t member);
void pool_let_go(struct inputs *p, struct entry *e, uint32_t member); /* may free the entry */
void pool_drop(struct inputs *p, struct entry *e);
void pool_fill(struct inputs *p, struct entry *e, struct slice input,
               const struct input_class *class);
void pool_judge(struct inputs *p, struct entry *e); /* call it after a receipt was added */
bool pool_is_spent(const struct inputs *p, struct slice input, const struct input_class *class);
struct input_turn pool_turn_of(const struct inputs *p, const struct entry *e);
/* Returns the pause for receipts, relays and blocks under load, so that each signature covers more
 * inputs. It is 0 while this member holds few inputs of clients. */
int64_t pool_pause_ns(const struct inputs *p);
void pool_enforce_bounds(struct inputs *p);
void pool_expire(struct inputs *p);

/* receipts.c */
void receipts_add(struct inputs *p, const struct bft_hash *hash); /* adds to p->batch */
void receipts_tell_leader(struct inputs *p);
void receipts_relay(struct inputs *p);

/* composing.c */
void draft_begin(struct draft *d);
/* Adds the input, and as many receipts of `members` as it needs, beginning with `first`. */
void draft_add(struct draft *d, const struct entry *e, uint32_t members, uint32_t first);

#endif
