/* session.h - who may hold what, and what each was answered.
 *
 * Exactly once: a session's writes carry rising sequence numbers. One above the
 * highest is new and is applied; any other is a repetition, and is answered from
 * what was kept, or waits, or is refused. So a number that was skipped, or whose
 * answer is forgotten, is never applied.
 *
 * Answers are kept in the order in which they were given, the newest
 * limits.session_window of them: an acquire may wait for long while the session
 * goes on writing. `lowest` tells what it will not ask for again; that is dropped
 * at once.
 *
 * The client has at most as many writes outstanding. It hears answers in the order
 * in which they were given, but after a lost link in that of their numbers, for so it
 * asks again. What it has not heard may therefore be older than a window of answers,
 * but a window of answers that are newer and of higher numbers as well was given only
 * after it heard it. Until then an answer that left the window is `late`: still told,
 * but no part of the replicated state, whose records and hash must be what every
 * released program makes of the same log. A state that was loaded has none.
 *
 * Invariants: kept seqs are in [lowest, highest], none twice; their orders rise
 * and the last is kept_order. The late are likewise in that range, none of them kept,
 * and at most a window of them. Claims are linked both by seq and by handle, none
 * twice: a handle holds or waits for one lock. */
#ifndef COORD_STATE_SESSION_H
#define COORD_STATE_SESSION_H

#include "coordd/state/machine.h"
#include "libcoord/base/list.h"
#include "libcoord/base/tally.h"

struct session {
    struct record record;
    struct avl_node by_id, by_nonce;
    uint64_t id;
    uint8_t nonce[STATE_NONCE_BYTES], secret[STATE_SECRET_BYTES];
    uint32_t ttl_ms, pid;
    uint64_t opened_ms;
    uint64_t lowest, highest; /* of the client's numbers: not asked below; applied up to */
    uint64_t kept_order;
    struct run run;              /* of its requests, for the history */
    struct avl kept;             /* of struct kept, by seq */
    struct list kept_in_order;   /* the same, oldest first */
    struct list late;            /* of struct kept, oldest first; in neither of these two */
    struct avl claims_by_seq;    /* of struct claim, held and waiting */
    struct avl claims_by_handle; /* the same */
    uint32_t locks_count, waits_count;
    uint32_t revoked_count;      /* of the locks: taken by force, and not let go yet */
    uint32_t acknowledged_count; /* of those: its client counts them as lost */
    bool killed;                 /* by force: it holds on only until it or its lease ends */
    bool caches;            /* it may keep answers to its reads: a new leader reckons with that */
    bool witnessed;         /* a witness may report the death of the process that opened it */
    bool zookeeper;         /* only ZooKeeper's protocol can use it */
    struct avl ephemerals;  /* of struct ephemeral, by instance, then by path */
    uint64_t znodes_weight; /* zk_path_weight of those among them that are in trees */
    char *host, *principal; /* owned, with a NUL */
    struct tally *tally;    /* of its principal; borrowed */
    struct keep *keep;      /* owned; not NULL: it has no client, and is not linked by nonce */
};

/* One kept answer. */
struct kept {
    struct record record;
    struct avl_node by_seq;
    struct list in_order;
    struct session *session;
    uint64_t seq, order;
    uint32_t length;
    uint32_t late_left; /* late: so many answers to higher numbers, and it is forgotten */
    uint8_t data[];     /* in release builds room for KEPT_USUAL_BYTES at least */
};

struct session_terms {
    const uint8_t *nonce, *secret;
    uint32_t ttl_ms, pid;
    struct slice host, principal;
    bool keeps; /* keep.h */
    bool zookeeper;
};

struct session *sessions_find(const struct state *s, uint64_t id);
struct session *sessions_find_nonce(const struct state *s, const uint8_t nonce[STATE_NONCE_BYTES]);
/* The session above this id, or NULL. */
struct session *sessions_above(const struct state *s, uint64_t id);
/* NULL if the id or nonce is there already. The caller marks or loads its record. */
struct session *sessions_add(struct state *s, uint64_t id, const struct session_terms *terms);
/* With its kept answers. It must hold and own nothing any more. */
void sessions_remove(struct state *s, struct session *session);
/* Frees every session without a word to the ledger. */
void sessions_free_all(struct state *s);

/* Compared in constant time. */
bool session_has_secret(const struct session *session, struct slice secret);
/* May its KeepAlives be answered? */
enum state_hold session_hold(const struct session *session);

/* Also one that is late. */
struct kept *kept_find(const struct session *session, uint64_t seq);
struct slice kept_answer(const struct kept *kept);
/* Keep the answer to seq, which must not have one; the oldest leaves the window if there
 * are too many. Numbers below `lowest` are not kept. */
void kept_add(struct state *s, struct session *session, uint64_t seq, struct slice answer);
/* Nothing below `lowest` will be asked again. */
void kept_trim(struct state *s, struct session *session, uint64_t lowest);
/* Nor anything between these two. */
void kept_trim_between(struct state *s, struct session *session, uint64_t above, uint64_t below);
/* For loading; NULL if seq is there already. */
struct kept *kept_attach(struct state *s, struct session *session, uint64_t seq, uint64_t order,
                         struct slice answer);

#endif
