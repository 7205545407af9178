/* reconfiguration.h - how a server passes from one key set to the next; private.
 *
 * A server has three key sets, which differ only while it catches up:
 *   r->key_set   that of its votes. It changes when the last block is durable, or on the word of
 *                three peers.
 *   the state's  changes when that block is applied.
 *   `peers`      the machines that it links with. The replaced one stays among them while this
 *                server needs a state and could use that of the key set's last slot: the third root
 *                may have to come from there.
 *
 *   reconfiguration.c  the change of key set, and what is stored for it
 *   ending.c      keeps the end of the last key set, and serves members that are still in it
 *   hello.c       what members tell each other of their key sets and data directories
 *   replace.c     the operator's request
 *   asking.c      the receipts for it, and their expiry
 *
 * Invariants: the log has no block behind the end of its key set. The stored votes, blocks and
 * evidence are of the stored key set. */
#ifndef COORD_BFT_REPLICA_RECONFIGURATION_H
#define COORD_BFT_REPLICA_RECONFIGURATION_H

#include "coord/v1/coord.pb-c.h"
#include "coordd/byzantine/replica/members/key_set.h"
#include "coordd/state/byzantine/root.h"

enum {
    ENDING_ENTRIES_MAX = 2 * BFT_CHAIN_MAX, /* never exceeded: one write has no more decisions */
    TOKEN_ENDING = 7,                       /* see TOKEN_KIND_BITS */
};

/* Keys of stored items; inner.h has the others. */
enum {
    ITEM_KEY_SET = 2,
    ITEM_PEERS = 3,
    ITEM_FOUNDERS = 4, /* the first key set; members.pem changes with each new key */
    ITEM_ENDED_KEY_SET = 5,
    ITEM_ENDED_ROOT = 6,
    ITEM_ASKED_VIEW = 7,
    ITEM_ENDING = 256, /* plus the index of an entry */
};

struct ending_read {
    bool is_under_way, backwards;
    uint64_t key_set, first_slot, last_slot;
};

/* The last block of a key set, and the later ones that its proof needs. */
struct ending {
    struct key_set key_set;
    struct bft_key_set signing;
    struct key_set next;
    struct blob *entries[ENDING_ENTRIES_MAX]; /* owned; from next.slot on */
    uint32_t count;                           /* 0: this server has seen no key set end */
    struct ending_read reads[BFT_MEMBERS];
    uint64_t root_slot; /* 0: it never had the state of a key set's last slot */
    struct lthash_digest root;
};

/* What a peer said last. */
struct hello {
    uint64_t key_set;
    struct bft_hash digest; /* of that key set */
    bool is_impostor;       /* it has the member's key, but another data directory */
    bool refuses;           /* it says the same of this server */
};

/* An operator's last REPLACE of one member. */
struct asked {
    struct blob *input; /* owned; without a view. NULL: there is none */
    int64_t until_ns;
    struct bft_hash attested; /* the input of this server's latest receipt, ... */
    uint64_t view;            /* ... and its view */
};

struct asking {
    struct asked requests[BFT_MEMBERS];
    uint64_t stored_view, write; /* it is durable when so many writes are done */
    uint64_t void_view;          /* 0, or the latest with receipts that were given up ... */
    int64_t void_at_ns;          /* ... and when it must end */
};

struct reconfiguration {
    bool joins;           /* the directory was made by `coordd join` */
    struct key_set peers; /* with the founders' incarnations that this server has met */
    bool peers_stored;
    bool is_over; /* the last block of r->key_set is durable */
    struct asking asking;
    uint32_t withholding; /* a mask, while an operator's request is answered */
    struct ending ending;
    struct hello hellos[BFT_MEMBERS];
    int64_t hello_at_ns;
    uint64_t behind_slot; /* it has known of a later key set, and decided no more than this, ... */
    int64_t behind_ns;    /* ... since then; NEVER_NS: it knows of none */
};

/* reconfiguration.c */
/* Before the checkpoint is loaded. Takes its items out of r->items. */
void reconfiguration_init(struct bft_replica *r);
/* After the log. Sets r->key_set and r->signing. */
void reconfiguration_loaded(struct bft_replica *r);
void reconfiguration_release(struct bft_replica *r);
/* False for a machine that has been replaced, or has not learned its key set yet. */
bool reconfiguration_has_seat(const struct bft_replica *r);
bool reconfiguration_is_replaced(const struct bft_replica *r);
/* Begins agreement in a later key set. */
void reconfiguration_enter(struct bft_replica *r, const struct key_set *key_set);
/* After the inputs of a block. True: the state's key set has ended. */
bool reconfiguration_apply(struct bft_replica *r, const struct body *body);
void reconfiguration_step(struct bft_replica *r);
void key_set_store(struct bft_replica *r, uint64_t key, const struct key_set *key_set);
void key_set_signing(struct bft_replica *r, const struct key_set *key_set, struct bft_key_set *ret);

/* ending.c */
bool ending_load(struct bft_replica *r, const struct stored_item *item); /* false: damaged */
bool ending_loaded(struct bft_replica *r);
/* Sees every effect of coordd/byzantine/agreement first. True: it lies behind the end of the key
 * set, and is void. */
bool ending_takes(struct bft_replica *r, const struct bft_effect *e);
/* Stores the root if the state is that of a key set's last slot, whether applied or fetched. */
void ending_keep_root(struct bft_replica *r);
/* False: the frame is not about an end. */
bool ending_frame(struct bft_replica *r, uint32_t member, uint8_t kind, struct slice genesis,
                  struct slice body);
/* False: the read is somebody else's. */
bool ending_log_read(struct bft_replica *r, const struct replica_event *e);

/* hello.c */
void hello_send(struct bft_replica *r, uint32_t members);
void hello_take(struct bft_replica *r, uint32_t member, struct slice body);
void hello_step(struct bft_replica *r);

/* replace.c; within serving_enter */
void replace_request(struct bft_replica *r, uint64_t stream, const char *principal,
                     const Coord__V1__ReplaceKey *m);

/* asking.c */
bool asking_load(struct bft_replica *r, struct slice item); /* false: damaged */
void asking_release(struct bft_replica *r);
void asking_forget(struct bft_replica *r); /* when a key set begins */
/* An operator's REPLACE, without a view. False: it is a repetition. */
bool asking_take(struct bft_replica *r, const struct input *in);
/* Whether this server may propose or await this REPLACE now. */
bool asking_wants(const struct bft_replica *r, const struct input *in, struct slice bytes);
void asking_step(struct bft_replica *r);

#endif
