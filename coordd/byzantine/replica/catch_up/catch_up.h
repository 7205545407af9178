/* catch_up.h - how a server gets a state that its log cannot give it; private.
 *
 * Agreement runs ahead, and the state follows:
 *   1. A server whose next block three peers have cut skips to a block with a proof, and logs
 *      from there (skipping.c). Its state is now *lost*. So is a state whose root differs from
 *      three equal ones (roots.c).
 *   2. It fetches a checkpoint of a slot within its own log, whose root three peers have given
 *      (fetching.c).
 *   3. It applies its own log after that slot, and serves again (catch_up.c).
 *
 * Invariants: a stored state is never ahead of the stored record of votes. So a crash at any moment
 * leaves a state that the log continues, or a lost one. A server begins to serve only when it has
 * applied all that it has logged, which includes every renewal whose end it may have attested to.
 *
 * A server that needs a state does not vote. Except for a block that opens a view, the others vote
 * at most BFT_WINDOW slots ahead of their last decision, and LOG_KEPT_MIN exceeds that. This keeps
 * two servers from both falling behind the cut logs, which would leave too few honest ones to
 * confirm a root.
 *
 * Nothing here asks for a wake-up: the ALIVE of coordd/byzantine/agreement brings a step every 50
 * ms. */
#ifndef COORD_BFT_REPLICA_CATCH_UP_H
#define COORD_BFT_REPLICA_CATCH_UP_H

#include "coordd/byzantine/replica/bft_replica.h"
#include "coordd/byzantine/replica/catch_up/catch_up_codec.h"
#include "coordd/state/byzantine/root.h"

enum {
    CONFIRMATIONS_MIN = 3,         /* at least one of three servers is honest */
    ROOTS_KEPT = 65536,            /* the roots of at most this many latest slots are kept */
    LOG_KEPT_MIN = 2 * BFT_WINDOW, /* a cut behind a checkpoint keeps at least this many slots */
    /* Blocks kept in memory while the log is replayed; older ones are read from the log. */
    RECENT_BLOCKS_MAX = 32,
    /* The low bits of an EFFECT_READ_LOG's token are the member whose FETCH it answers, or one of
     * the TOKEN values. */
    TOKEN_KIND_BITS = 3,
    TOKEN_REPLAY = 5,
    TOKEN_TIP = 6,
};

/* The peers' answers to the question for a slot's root. */
struct root_poll {
    uint64_t slot; /* 0: there is no poll */
    uint32_t answered;
    struct lthash_digest said[BFT_MEMBERS];
    int64_t ask_at_ns;
};

struct roots {
    struct lthash_crypto crypto;
    struct lthash_digest *kept; /* owned; ROOTS_KEPT, by slot modulo that */
    /* Roots were remembered for the slots from `first` up to, but without, `end`. */
    uint64_t first, end;
    struct root_poll comparison;
    int64_t compare_at_ns;
};

/* A peer's answer about its log: the floor, and the last slot. */
struct tip {
    uint64_t floor, slot;
    struct blob *entry; /* owned, or NULL; the last entry. `slot` is 0 unless its proof holds */
};

struct skipping {
    struct tip tips[BFT_MEMBERS];
    /* Masks of the peers that have not answered our ASK_TIP, and of those whose ASK_TIP waits for a
     * log read. */
    uint32_t asked, reading;
    int64_t ask_at_ns;
};

struct fetching {
    uint64_t needs; /* the lowest slot of a state that this server asks for */
    struct root_poll poll;
    struct blob *first; /* owned; the first chunk's message while its root is polled, or NULL */
    struct lthash_digest root; /* the root that three peers have confirmed */
    struct lthash sum;         /* the hash of the records that have arrived */
    int64_t since_ns;          /* when the poll began, and later when the transfer began */
    uint32_t unconfirmed; /* a mask of the sources whose poll timed out since `needs` was set */
    uint32_t doublings;   /* how often the time allowed to a source has doubled */
    uint64_t installed_count;
};

struct recent_block {
    uint64_t slot, time_ms;
    struct blob *body; /* owned; or NULL */
};

struct catch_up {
    struct roots roots;
    struct skipping skipping;
    struct fetching fetching;
    bool is_useless; /* the state is wrong, or the log after it cannot be read */
    bool is_reading;
    struct recent_block recent[RECENT_BLOCKS_MAX]; /* indexed by slot modulo RECENT_BLOCKS_MAX */
};

/* catch_up.c */
void catch_up_init(struct bft_replica *r);
void catch_up_release(struct bft_replica *r);
/* Marks the state as lost, closes all streams, and prepares to fetch another state. It may be
 * called repeatedly. */
void catch_up_lose(struct bft_replica *r);
/* True if the state is lost and the server's own log cannot restore it. */
bool catch_up_needs_state(const struct bft_replica *r);
void catch_up_frame(struct bft_replica *r, uint32_t member, struct slice body);
/* Handles the result of a log read. Returns false if catch-up did not ask for it. */
bool catch_up_log_read(struct bft_replica *r, const struct replica_event *e);
void catch_up_decided(struct bft_replica *r, const struct bft_effect *e); /* only while r->lost */
void catch_up_step(struct bft_replica *r);
void catch_up_send(struct bft_replica *r, uint32_t members, const struct catch_up_message *m);

/* roots.c */
void roots_init(struct bft_replica *r);
void roots_remember(struct bft_replica *r); /* call it whenever `applied` has changed */
/* Returns the root of a slot, borrowed until the next roots_remember. Returns NULL if this server
 * has no root for that slot, or no longer trusts it. */
const struct lthash_digest *roots_at(const struct bft_replica *r, uint64_t slot);
void roots_answer(struct bft_replica *r, uint32_t member, uint64_t slot);
void roots_compare(struct bft_replica *r);
void root_poll_take(struct root_poll *p, uint32_t member, const struct catch_up_message *m);
/* Returns the root if three peers have given the same one. Otherwise it returns NULL, and every
 * ASK_AGAIN_MS it asks the peers that have not answered. */
const struct lthash_digest *root_poll_step(struct bft_replica *r, struct root_poll *p);

/* skipping.c */
void skipping_answer(struct bft_replica *r, uint32_t member, uint64_t decided);
void skipping_read(struct bft_replica *r, uint32_t member, const struct replica_event *e);
void skipping_take(struct bft_replica *r, uint32_t member, const struct catch_up_message *m);
void skipping_forget(struct bft_replica *r);
void skipping_step(struct bft_replica *r);

/* fetching.c */
void fetching_init(struct bft_replica *r);
void fetching_begin(struct bft_replica *r);
void fetching_take(struct bft_replica *r, uint32_t member, const struct catch_up_message *m);
/* Handles a storage event before storing_event does. Returns true if the event reports that a
 * fetched checkpoint is saved; storing_event must not get that one. */
bool fetching_event(struct bft_replica *r, const struct replica_event *e);
void fetching_step(struct bft_replica *r);

#endif
