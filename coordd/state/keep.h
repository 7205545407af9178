/* keep.h - locks that outlive the session that acquired them (docs/internals/decisions/0040).
 *
 * A kept lock belongs to a session of its own that has no client, no nonce and no lease. The
 * session ends when the lock is released or forced, or when the leader finds its time over.
 *
 * Invariants:
 *   KP1  such a session holds exactly one lock, and has nothing else.
 *   KP2  no other holder of the lock has its generation, so its sequencer names only it.
 *   KP3  its end is at most its duration ahead of the clock. */
#ifndef COORD_STATE_KEEP_H
#define COORD_STATE_KEEP_H

#include "coordd/state/record.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/err.h"

struct claim;
struct lock;
struct session;

#define KEEP_MS_MAX       (UINT64_C(30) * 24 * 60 * 60 * 1000) /* a longer duration gets INVALID */
#define KEEP_CLOCK_MS_MAX (UINT64_C(1) << 60)
enum {
    KEEP_NOTE_BYTES_MAX = 256, /* a longer note gets TOO_LARGE */
    KEEPS_MAX = 10000,         /* kept locks in a cell; more get QUOTA */
    KEEPS_PER_LOCK_MAX = 256,  /* more get QUOTA, so that a page of a listing stays below 4 MiB */
};

struct keep_end {
    uint64_t ends_ms; /* by the keep clock */
    uint64_t session;
};

/* A kept lock. It is stored in the record of its session, whose ttl_ms is the duration. */
struct keep {
    struct avl_node by_end;
    struct keep_end end;
    uint64_t until_ms; /* Unix time, only for display */
    char note[KEEP_NOTE_BYTES_MAX + 1];
};

/* As in coord.v1.KeepClock. */
struct keep_clock {
    uint64_t clock_ms, wall_ms;
};

struct keeps {
    struct record record; /* the clock's record, which exists once `has_clock` is set */
    bool has_clock;
    struct keep_clock clock;
    struct avl by_end;
};

/* ---- for the service ---- */

/* Returns the last applied reading of the clock of kept locks. */
struct keep_clock state_keep_clock(const struct state *s);
size_t state_keeps_count(const struct state *s);
/* Returns the next expiry of a kept lock after `after`, or NULL. The result is borrowed until the
 * next apply. */
const struct keep_end *state_keep_after(const struct state *s, struct keep_end after);
/* Returns the expiry of the session's kept lock, or NULL. It is borrowed until the next apply. */
const struct keep_end *state_keep_of(const struct state *s, uint64_t session);

/* ---- for this folder ---- */

void keep_attach(struct state *s, struct session *session);
void keep_set_end(struct state *s, struct keep *keep, uint64_t ends_ms);
/* Replaces the note of the kept lock, unless `note` is empty. */
void keep_set_note(struct keep *keep, struct slice note);
uint32_t keeps_of_lock(const struct lock *lock); /* accepts NULL */

void keep_put_value(const struct keep *keep, struct buffer *value);
MUST_USE bool keep_load(struct state *s, struct keep *keep, struct reader *r);
struct record *keep_load_clock(struct state *s, struct slice key, struct slice value);
/* Checks the invariants of kept locks. Returns the one that is broken, or NULL. */
const char *keep_check(const struct state *s);

#endif
