/* links.h - what only the state of a Byzantine cell has: its key set, its level, and each session's
 * link (coordd/byzantine/replica/README.md).
 *
 * Servers that loaded such a state at different times must give equal answers, so the answers may
 * depend only on its records. It therefore has a longer window of answers instead of late ones
 * (state/session.h), has no timeline, and stores the flags of past events.
 *
 * The functions that change the state are called between two state_apply.
 *
 * Invariants: there are links only if there is a key set. No two have one nonce. A link that is not
 * ended belongs to the session with its nonce; an ended one has no session. */
#ifndef COORD_STATE_LINKS_H
#define COORD_STATE_LINKS_H

#include "coordd/state/record.h"
#include "coordd/state/state.h"
#include "libcoord/base/avl.h"

enum {
    LINK_TAG_BYTES = 16,
    /* Beyond this many ended links, the lowest id is forgotten, and the floor rises. */
    LINKS_ENDED_MAX = 16384,
    KEY_SET_BYTES_MAX = 4096,
    LINKS_LEVEL_FIRST = 4, /* the feature level of a state that names none */
    LINKS_LEVEL_MAX = 8,   /* a state of a higher level is not loaded */
};

/* The latest link of a session. Link ids rise. */
struct state_link {
    uint64_t session, id;
    uint64_t number;  /* the number of its last applied message */
    uint64_t renewal; /* the link that last restarted the lease */
    uint8_t tag[LINK_TAG_BYTES], nonce[STATE_NONCE_BYTES];
    bool ended; /* the session has ended */
};

struct session_links {
    /* The record of the key set and the floor; it exists once there is a key set. */
    struct record record;
    struct buffer key_set;
    uint64_t floor;
    struct record level_record;             /* exists once the level has risen */
    uint32_t level;                         /* 0 until the level has risen */
    struct avl by_session, by_nonce, ended; /* `ended` is ordered by link id */
};

/* ---- for the replica; results are borrowed until the next change ---- */

/* Stores a copy of the key set, which is opaque here and must not be empty. The first call makes a
 * new state Byzantine. */
void state_set_key_set(struct state *s, struct slice key_set);
/* Returns the stored key set, which is empty in a Paxos cell. */
struct slice state_key_set(const struct state *s);

uint32_t state_level(const struct state *s);
/* Raises the feature level of a Byzantine state. `level` must be above the current one. */
void state_set_level(struct state *s, uint32_t level);

/* Returns the session's latest link, or NULL. */
const struct state_link *state_link(const struct state *s, uint64_t session);
/* Returns the latest link of the session with this nonce, or NULL. */
const struct state_link *state_link_of_nonce(const struct state *s, const uint8_t *nonce);
/* Returns the highest id of the links that were dropped for LINKS_ENDED_MAX in this epoch, or 0. */
uint64_t state_links_floor(const struct state *s);
/* Returns the principal that opened the session, or NULL if there is no such session. */
const char *state_session_principal(const struct state *s, uint64_t session);

/* Records `id` as the latest link of the session, which must exist and have a client. The link
 * counts as a renewal unless the session is being killed or has not acknowledged a revoked lock. */
void state_link_begin(struct state *s, uint64_t session, uint64_t id, const uint8_t *tag);
void state_link_advance(struct state *s, uint64_t session);
/* Marks the session's link, if it has one, as ended. Call it when the session has just ended. */
void state_link_end(struct state *s, uint64_t session);

/* ---- for this folder ---- */

void links_walk(const struct state *s, void (*see)(void *context, const struct record *r),
                void *context);
void links_put_key(const struct state *s, const struct record *r, struct buffer *key);
void links_put_value(const struct state *s, const struct record *r, struct buffer *value);
/* Loads a link, the key set or the level from its record; `key` lacks the kind. Returns NULL if the
 * record is invalid. */
struct record *links_load(struct state *s, struct slice key, struct slice value);
/* Checks the invariants of the links. Returns the one that is broken, or NULL. */
const char *links_check(const struct state *s);
/* Removes all links and resets the floor, for a new epoch. The key set stays. */
void links_forget_all(struct state *s);
void links_free_all(struct state *s);

#endif
