/* reconfiguration.h - how a server passes from one key set to the next; private.
 *
 * A server has three key sets, which can differ while it catches up or once it is replaced:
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
 * Invariants: the log has no block after the end of its key set. The stored votes, blocks and
 * evidence are of the stored key set. */
#ifndef COORD_BFT_REPLICA_RECONFIGURATION_H
#define COORD_BFT_REPLICA_RECONFIGURATION_H

#include "coord/v1/coord.pb-c.h"
#include "coordd/byzantine/replica/members/key_set.h"
#include "coordd/state/byzantine/root.h"

enum {
    /* The entries of a struct ending come from one write, and no write has more decisions. */
    ENDING_ENTRIES_MAX = 2 * BFT_CHAIN_MAX,
    TOKEN_ENDING = 7, /* see TOKEN_KIND_BITS */
};

/* Keys of stored items; inner.h has the others. */
enum {
    ITEM_KEY_SET = 2,
    ITEM_PEERS = 3,
    /* The founders' keys; they are stored because members.pem changes with each new key. */
    ITEM_FOUNDERS = 4,
    ITEM_ENDED_KEY_SET = 5,
    ITEM_ENDED_ROOT = 6,
    ITEM_ASKED_VIEW = 7,
    ITEM_ENDING = 256, /* plus the index of an entry */
};

struct ending_read {
    bool is_under_way, backwards;
    uint64_t key_set, first_slot, last_slot;
};

/* The last block of a key set, and the later ones decided with it, which its proof may need. */
struct ending {
    struct key_set key_set;
    struct bft_key_set signing;
    struct key_set next;
    struct blob *entries[ENDING_ENTRIES_MAX]; /* owned; the entries from next.slot on */
    uint32_t count;                           /* 0: no key set's last block is stored here */
    struct ending_read reads[BFT_MEMBERS];
    /* The slot of `root`; 0: the server never had the state of a key set's last slot. */
    uint64_t root_slot;
    struct lthash_digest root;
};

/* The content of a peer's last HELLO. */
struct hello {
    uint64_t key_set;
    struct bft_hash digest; /* the hash of that key set */
    bool is_impostor;       /* the peer has the member's key, but another data directory */
    bool refuses;           /* the peer knows this server's key with another data directory */
};

/* An operator's last REPLACE of one member. */
struct asked {
    struct blob *input; /* owned; without a view. NULL: there is none */
    int64_t until_ns;
    struct bft_hash attested; /* the hash of the input in this server's latest receipt */
    uint64_t view;            /* the view that the attested input names, or 0 */
};

struct asking {
    struct asked requests[BFT_MEMBERS];
    /* stored_view is durable when storing.written_count reaches `write` */
    uint64_t stored_view, write;
    uint64_t void_view; /* the latest view with receipts for an abandoned request, or 0 */
    int64_t void_at_ns; /* when to suspect the leader of void_view */
};

struct reconfiguration {
    bool joins; /* `coordd join` created the data directory */
    /* The machines to link with, and the founders' incarnations that this server has met. */
    struct key_set peers;
    bool peers_stored;
    bool is_over; /* the last block of r->key_set is durable */
    struct asking asking;
    /* While a request is answered: the mask of members whose receipt is missing. */
    uint32_t withholding;
    struct ending ending;
    struct hello hellos[BFT_MEMBERS];
    int64_t hello_at_ns;
    uint64_t behind_slot; /* the decided slot at behind_ns */
    /* Since when the server has known of a later key set without deciding anything; NEVER_NS: it
     * knows of none. */
    int64_t behind_ns;
};

/* reconfiguration.c */
/* Loads the items about key sets, and removes them from r->items. Call it before the checkpoint is
 * loaded. */
void reconfiguration_init(struct bft_replica *r);
/* Sets r->key_set and r->signing. Call it after the log is loaded. */
void reconfiguration_loaded(struct bft_replica *r);
void reconfiguration_release(struct bft_replica *r);
/* False for a machine that has been replaced, or has not learned its key set yet. */
bool reconfiguration_has_seat(const struct bft_replica *r);
bool reconfiguration_is_replaced(const struct bft_replica *r);
/* Begins agreement in a later key set. */
void reconfiguration_enter(struct bft_replica *r, const struct key_set *key_set);
/* Changes the state's key set, and returns true, if the block ends it. Call it after the block's
 * inputs are applied. */
bool reconfiguration_apply(struct bft_replica *r, const struct body *body);
void reconfiguration_step(struct bft_replica *r);
void key_set_store(struct bft_replica *r, uint64_t key, const struct key_set *key_set);
void key_set_signing(struct bft_replica *r, const struct key_set *key_set, struct bft_key_set *ret);

/* ending.c */
/* Loads a stored item about the end of a key set. Returns false if the item is damaged. */
bool ending_load(struct bft_replica *r, const struct stored_item *item);
bool ending_loaded(struct bft_replica *r);
/* Sees each effect of coordd/byzantine/agreement before it is executed. Returns true if the effect
 * comes after the end of the key set, and must be dropped. */
bool ending_takes(struct bft_replica *r, const struct bft_effect *e);
/* Stores the root if the state is that of a key set's last slot, whether applied or fetched. It
 * does not replace the root of a later slot. */
void ending_keep_root(struct bft_replica *r);
/* Handles a BFT_FRAME_ENDING of the current key set, and any frame of the ended one. Returns false
 * for other frames. */
bool ending_frame(struct bft_replica *r, uint32_t member, uint8_t kind, struct slice genesis,
                  struct slice body);
/* Handles the result of a log read. Returns false if ending.c did not ask for it. */
bool ending_log_read(struct bft_replica *r, const struct replica_event *e);

/* hello.c */
void hello_send(struct bft_replica *r, uint32_t members);
void hello_take(struct bft_replica *r, uint32_t member, struct slice body);
void hello_step(struct bft_replica *r);

/* replace.c; call it after serving_enter */
void replace_request(struct bft_replica *r, uint64_t stream, const char *principal,
                     const Coord__V1__ReplaceKey *m);

/* asking.c */
bool asking_load(struct bft_replica *r, struct slice item); /* returns false if it is damaged */
void asking_release(struct bft_replica *r);
void asking_forget(struct bft_replica *r); /* call it when a key set begins */
/* Takes an operator's REPLACE, which has no view yet. Returns false if it repeats a pending
 * request. */
bool asking_take(struct bft_replica *r, const struct input *in);
/* Whether this server may propose or await this REPLACE now. */
bool asking_wants(const struct bft_replica *r, const struct input *in, struct slice bytes);
void asking_step(struct bft_replica *r);

#endif
