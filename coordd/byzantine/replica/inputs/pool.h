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

/* The leader is timed only by receipts that it accepts although its wall time differs. */
enum { TIMED_AHEAD_MS = 2000 };

/* A verified or own receipt, shared by the inputs that it names. */
struct held_receipt {
    uint32_t references;
    bool is_signed; /* else it is the own, and counts only in an own block */
    struct receipt receipt;
    uint8_t hashes[];
};

struct hold {
    struct list in_member; /* the oldest first; points to itself if there is no hold */
    struct entry *entry;
    int64_t since_ns;
};

struct entry {
    struct bft_hash hash;
    struct avl_node by_hash, by_number; /* by_number: while `proposed` */
    struct avl_node by_offer;           /* while `offered` */
    struct list in_ready;
    struct avl_node by_turn; /* likewise in `ready` */
    struct blob *bytes;      /* owned; NULL: only its hash is known */
    struct input_class class;
    struct held_receipt *held_receipts[BFT_MEMBERS]; /* references, or NULL */
    struct hold holds[BFT_MEMBERS];
    int64_t relay_at_ns, relay_pause_ms;
    uint64_t key;             /* for bft_await; 0: not awaited */
    uint64_t start, ticket;   /* its place in the leader's queue; ticket 0: it has none yet */
    struct avl_node by_place; /* during inputs_compose */
    bool proposed;
    bool decided;  /* its block waits to be applied */
    uint64_t rank; /* while `offered`: how far its hash lies behind the start of the turn */
    bool asked;    /* a peer has sent its bytes since the last own offer */
    bool offered;  /* the own holding is of inputs_offer */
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
    struct list ready; /* with bytes and enough receipts, in the order in which they got them */
    struct avl turns;  /* the same, by stream, number and hash */
    struct holdings held[BFT_MEMBERS];
    struct avl offers; /* by rank and hash */
    size_t offers_max;
    uint64_t turn_start;       /* among the hashes */
    int64_t turn_ends_ns;      /* NEVER_NS: every offer has found a place */
    bool to_await, to_compose; /* something has changed since the last search of `ready` */
    uint64_t view;             /* of `proposed` */
    struct avl proposed;
    uint64_t tickets_count, served;            /* served: the highest `start` that was applied */
    uint64_t finishes[INPUT_PARTIES];          /* the earliest `start` of a party's next input */
    struct bft_hash batch[RECEIPT_HASHES_MAX]; /* for the next own receipt; rising */
    uint32_t batch_count;
    bool batch_is_for_all;
    struct draft draft;
};

/* pool.c */
avl_compare entry_by_number; /* the key is a struct input_class */
bool entry_is_held(const struct entry *e, uint32_t member);
/* The members whose receipt counts for the input, and is no later than this time. */
uint32_t entry_receipts(const struct entry *e, uint64_t applied_min, uint64_t until_ms);
/* The same, of the receipts that count in any leader's block. */
uint32_t pool_portable_receipts(const struct inputs *p, const struct entry *e, uint64_t applied_min,
                                uint64_t until_ms);
/* A block with a later receipt might get no votes. Clocks were set back since it was filed. */
uint64_t pool_usable_until_ms(const struct inputs *p);
void held_receipt_unref(struct held_receipt *t);
struct entry *pool_find(const struct inputs *p, const void *hash);
struct entry *pool_find_or_add(struct inputs *p, const void *hash);
void pool_hold(struct inputs *p, struct entry *e, uint32_t member);
void pool_let_go(struct inputs *p, struct entry *e, uint32_t member); /* may drop it */
void pool_drop(struct inputs *p, struct entry *e);
void pool_fill(struct inputs *p, struct entry *e, struct slice input,
               const struct input_class *class);
void pool_judge(struct inputs *p, struct entry *e); /* after it has got a receipt */
bool pool_is_spent(const struct inputs *p, struct slice input, const struct input_class *class);
struct input_turn pool_turn_of(const struct inputs *p, const struct entry *e);
/* Between two receipts, relays or blocks. Each costs every member signatures, so a crowd in a slow
 * cell gets fewer and larger ones. It is 0 while few inputs wait. */
int64_t pool_pause_ns(const struct inputs *p);
void pool_enforce_bounds(struct inputs *p);
void pool_expire(struct inputs *p);

/* receipts.c */
void receipts_add(struct inputs *p, const struct bft_hash *hash); /* to the batch */
void receipts_tell_leader(struct inputs *p);
void receipts_relay(struct inputs *p);

/* composing.c */
void draft_begin(struct draft *d);
/* Adds the input, and as many receipts of `members` as it needs, beginning with `first`. */
void draft_add(struct draft *d, const struct entry *e, uint32_t members, uint32_t first);

#endif
