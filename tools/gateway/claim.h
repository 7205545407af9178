/* claim.h - what claim.c shares with resume.c, which carries claims through a restart. */
#ifndef GATEWAY_CLAIM_H
#define GATEWAY_CLAIM_H

#include "tools/gateway/gateway.h"

struct http_claim {
    struct avl_node by_key; /* unless it is a spare */
    uint64_t key;
    struct list link; /* of a spare */
    char id[CLAIM_ID_DIGITS + 1];
    char *path; /* owned; for the log */
    int64_t ttl_ms, delay_ms;
    size_t reserved_bytes;    /* of the buffers, for its value */
    coord_session *session;   /* owned; NULL while it opens, or if it could not be attached */
    coord_election *election; /* owned */
    coord_lock *lock;         /* owned, unless it is the election's */
    coord_node *node;         /* owned; only of a resumed claim */

    /* For the state file. */
    uint32_t slot;
    uint64_t session_id;
    uint8_t secret[COORD_SECRET_BYTES];
    char *resumed_sequencer; /* owned; NULL unless the last gateway made the claim */

    struct exchange *x; /* the one request that waits, or NULL */
    struct wakeup wakeup;
    /* Times of loop_now_ms. */
    int64_t created_ms;
    int64_t answer_ms;   /* the end of the request's wait */
    int64_t expiry_ms;   /* without a further request, the claim is lost then */
    int64_t promised_ms; /* the end of the highest promise; 0 if none binds us */
    int64_t release_ms;  /* of a lost claim */
    struct loss loss;
    bool is_lost, is_closing;
    bool was_brief;
    bool is_unawaited; /* its DELETE was answered before the release */
    bool is_try;       /* it never waits in the queue */
    bool is_waiting;   /* it was reported as waiting, and is not granted */
    bool is_resuming;  /* its lock is being adopted */
    bool is_spare;     /* the claim has ended, and only its session is left */
};

/* ---- claim.c ---- */

/* False if its id is taken. */
bool claim_add(struct http_claim *c);
/* The options that make a session report to the claim, and let go late. */
coord_session_options claim_session_options(struct http_claim *c);
/* Records the fact. The claim's wakeup acts on it. */
void claim_lose(struct http_claim *c, enum loss_reason reason, int64_t release_ms);
/* Closes the claim's session if it has one, and then frees the claim. */
void claim_close(struct http_claim *c);

/* ---- resume.c ---- */

/* Writes the claim to the state file. Call it before anybody can rely on the change. */
void claim_save(struct http_claim *c);
/* Ends the session of a resumed claim that has not attached it, and then frees the claim. */
void claim_close_unattached(struct http_claim *c);
/* The claim is being freed. */
void claim_forget(struct http_claim *c);

#endif
