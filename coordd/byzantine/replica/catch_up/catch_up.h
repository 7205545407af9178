/* catch_up.h - how a server gets a state that its log cannot give it; private.
 *
 * Agreement runs ahead, and the state follows:
 *   1. A server whose next block three peers have cut skips to a block with a proof, and logs
 *      from there (skipping.c). Its state is now *lost*. So is a state whose root differs from
 *      three equal ones (roots.c).
 *   2. It fetches a checkpoint of a slot within its own log, whose root three peers have given
 *      (fetching.c).
 *   3. It applies its own log behind that slot, and serves again (catch_up.c).
 *
 * Invariants: a stored state is never ahead of the stored record of votes. So a crash at any moment
 * leaves a state that the log continues, or a lost one. A server serves only when it has applied
 * all that it has logged, which includes every renewal whose end it may have attested to.
 *
 * A server without a state does not vote, and LOG_KEPT_MIN exceeds what a voter can lag. So the
 * cell does not run away from two servers, which would leave too few to confirm a root beside a
 * liar.
 *
 * Nothing here asks for a wake-up: the ALIVE of coordd/byzantine/agreement brings a step every 50
 * ms. */
#ifndef COORD_BFT_REPLICA_CATCH_UP_H
#define COORD_BFT_REPLICA_CATCH_UP_H

#include "coordd/byzantine/replica/bft_replica.h"
#include "coordd/byzantine/replica/catch_up/catch_up_codec.h"
#include "coordd/state/byzantine/root.h"

enum {
    CONFIRMATIONS_MIN = 3,         /* one of three servers is honest */
    ROOTS_KEPT = 65536,            /* of the last slots; older ones are forgotten */
    LOG_KEPT_MIN = 2 * BFT_WINDOW, /* slots before a checkpoint */
    RECENT_BLOCKS_MAX = 32,        /* decided while the log is read; older ones are read too */
    /* The low bits of an EFFECT_READ_LOG's token: a member whose FETCH it answers, or these. */
    TOKEN_KIND_BITS = 3,
    TOKEN_REPLAY = 5,
    TOKEN_TIP = 6,
};

/* What the peers say is the root of a slot. */
struct root_poll {
    uint64_t slot; /* 0: there is no poll */
    uint32_t answered;
    struct lthash_digest said[BFT_MEMBERS];
    int64_t ask_at_ns;
};

struct roots {
    struct lthash_crypto crypto;
    struct lthash_digest *kept; /* owned; ROOTS_KEPT, by slot modulo that */
    uint64_t first, end;        /* the slots that were remembered without a gap; `end` is not */
    struct root_poll comparison;
    int64_t compare_at_ns;
};

/* What a peer has said of its log. */
struct tip {
    uint64_t floor, slot;
    struct blob *entry; /* owned; of `slot`, with its proof; or NULL */
};

struct skipping {
    struct tip tips[BFT_MEMBERS];
    uint32_t asked, reading; /* masks: who owes an answer, and who is owed one */
    int64_t ask_at_ns;
};

struct fetching {
    uint64_t needs; /* the lowest slot that it asks for */
    struct root_poll poll;
    struct blob *first; /* owned; the first chunk's message while its root is polled, or NULL */
    struct lthash_digest root; /* confirmed */
    struct lthash sum;         /* of the records that have arrived */
    int64_t since_ns;          /* of the poll, and then of the transfer */
    uint32_t unconfirmed;      /* a mask of sources whose slot had no three roots */
    uint32_t doublings;        /* of the time that a source gets */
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
    bool is_useless; /* the state is wrong, or the log behind it cannot be read */
    bool is_reading;
    struct recent_block recent[RECENT_BLOCKS_MAX]; /* by slot modulo that */
};

/* catch_up.c */
void catch_up_init(struct bft_replica *r);
void catch_up_release(struct bft_replica *r);
/* The log does not continue the state. Closes all streams. May be repeated. */
void catch_up_lose(struct bft_replica *r);
/* Only another server's state can help. */
bool catch_up_needs_state(const struct bft_replica *r);
void catch_up_frame(struct bft_replica *r, uint32_t member, struct slice body);
/* False: the read is one of coordd/byzantine/agreement. */
bool catch_up_log_read(struct bft_replica *r, const struct replica_event *e);
void catch_up_decided(struct bft_replica *r, const struct bft_effect *e); /* while lost */
void catch_up_step(struct bft_replica *r);
void catch_up_send(struct bft_replica *r, uint32_t members, const struct catch_up_message *m);

/* roots.c */
void roots_init(struct bft_replica *r);
void roots_remember(struct bft_replica *r); /* whenever `applied` has changed */
/* Borrowed until the next roots_remember. NULL: not applied yet, or forgotten. */
const struct lthash_digest *roots_at(const struct bft_replica *r, uint64_t slot);
void roots_answer(struct bft_replica *r, uint32_t member, uint64_t slot);
void roots_compare(struct bft_replica *r);
void root_poll_take(struct root_poll *p, uint32_t member, const struct catch_up_message *m);
/* The root that three peers have given. Else it asks the others, and returns NULL. */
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
/* Before storing_event. True: the event was only about a transfer. */
bool fetching_event(struct bft_replica *r, const struct replica_event *e);
void fetching_step(struct bft_replica *r);

#endif
