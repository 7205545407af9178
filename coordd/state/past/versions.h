/* versions.h - what the cell remembers: earlier values, who changed them, and who held locks.
 *
 * An entry describes one change, and holds what that change replaced. A node knows the revision of
 * its content, so a missing entry for a write is noticed without any mark. Only a missing deletion
 * needs one: the `hole` of its folder. recording.c decides which changes get an entry, and
 * retention.c which entries go. Design:
 * docs/internals/decisions/0076-the-history-is-part-of-the-state.md.
 *
 * Invariants, between batches:
 *   HI1  The entries weigh at most the ceiling, and their weights bound their memory. The ceiling
 *        is the budget, except while it sinks to a lowered one, or while the disks are full.
 *   HI2  Serials rise with revisions and times, and none lies in the future.
 *   HI3  Each branch of trails.h has its true weights, count and oldest entry.
 *   HI4  Each deletion after `since` has an entry, or lies in the hole of its folder, or its
 *        folder's deletion has no entry either.
 *   HI5  No entry outlives a later entry for an access list at or above its path.
 *   HI6  A refused transaction leaves no entry and no hole.
 *   HI7  A reloaded state applies the same log to the same hash. */
#ifndef COORD_STATE_VERSIONS_H
#define COORD_STATE_VERSIONS_H

#include "coord/v1/command.pb-c.h"
#include "coordd/state/record.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/bytes.h"

struct acl;
struct branch;
struct claim;
struct node;
struct session;
struct staged;
struct step;
struct trail;

enum {
    VERSIONS_LEVEL = 8,
    VERSIONS_DAYS = 30,
    VERSIONS_DAYS_MAX = 3650, /* more is INVALID */
    VERSIONS_BUDGET_BYTES = 16 << 20,
    VERSIONS_GUEST_BUDGET_BYTES = 4 << 20,
    VERSIONS_BUDGET_BYTES_MAX = 1 << 30, /* more is INVALID */
    VERSIONS_ENTRY_BYTES = 384,          /* counted for an entry besides its texts */
    /* A batch removes entries of about this weight, besides those that its own entries displace. */
    VERSIONS_TRIM_BYTES = 256 * 1024,
    VERSIONS_SHORT_SHARE = 16, /* while the disks are full, it shrinks to this part of its budget */
    VERSIONS_RUN_MAX = 100,
    VERSIONS_PAUSE_MS = 60 * 1000,
    VERSIONS_SETTLED_MS = 10 * 60 * 1000,
    VERSIONS_LONG_GRANT_MS = 10 * 1000, /* waited and held together */
    VERSIONS_SKEW_MS = 10 * 1000,       /* the state's time may be ahead of a leader's by so much */
    VERSIONS_LAPSES_MAX = 8,            /* beyond that, the two oldest are merged */
};

#define VERSIONS_DAY_MS UINT64_C(86400000)

/* The values equal coord.v1.PastChange.Kind. */
enum version_kind {
    VERSION_CREATED = 1,
    VERSION_WRITTEN,
    VERSION_DELETED,
    VERSION_LIST, /* its value is the record of the earlier access list, or empty */
    VERSION_FORGOT,
    VERSION_REVOKED,
    VERSION_GRANT,
};

enum version_flag {
    VERSION_OF_LEADER = 1,   /* its value was that of a leader */
    VERSION_BY_ELECTION = 2, /* a leadership that began or ended made the write */
    VERSION_SHARED = 4,
    VERSION_SUBTREE = 8, /* of VERSION_FORGOT */
    VERSION_BLANKED = 16,
};

/* The children that are missing from the past lived within the revisions [from, to). If `to` is 0,
 * none is missing. */
struct hole {
    uint64_t from, to;
};

/* A series of requests without a pause of VERSIONS_PAUSE_MS. */
struct run {
    uint32_t last_s, count;
};

/* Revisions and times about which nothing is known, bounds included. After a restore these are the
 * ones that the backup lacks. While the state's time is ahead of the clock, only times are lost,
 * and both revisions are 0. */
struct lapse {
    uint64_t from, to, from_ms, to_ms;
};

struct version_facts {
    uint64_t revision, time_ms; /* of the change */
    /* Since when the old value was there; from_ms may be too late, but never too early. For a
     * grant and its revocation, these are the token and the time of the grant. */
    uint64_t from, from_ms;
    union {
        struct {
            uint64_t instance, created_ms;
            struct hole hole; /* of a deleted folder */
        } node;
        struct {
            uint64_t holder, waited_ms;
        } grant;
        uint64_t numbers[4];
    };
    uint64_t session;
    uint32_t pid;
    uint8_t kind, flags;
    uint8_t run; /* of a write: its place among the writes that its node got without a pause */
    uint8_t end; /* of a grant and its revocation: a coord.v1.PastChange.End */
};

struct version {
    struct record record;
    struct avl_node by_serial;
    struct version *older, *newer; /* of the same path */
    union {
        struct version *newer_list; /* of VERSION_LIST: the path's next entry of that kind */
        uint64_t revocation;        /* of other kinds: the trail's `revocation` before this entry */
    };
    struct trail *trail;
    uint64_t serial;
    struct version_facts facts;
    uint32_t value_length;
    uint16_t principal_length, host_length;
    uint8_t data[]; /* principal, host and value */
};

struct versions {
    bool started;

    /* These change with each batch, and are part of the META record. */
    uint64_t serials_given;
    uint64_t aged;      /* the entries up to this serial may be displaced; see retention.c */
    uint64_t wall_ms;   /* of the last batch; unlike the state's time, it may fall */
    uint64_t cutoff_ms; /* earlier entries go */
    struct run run;     /* of the writes without a session */

    /* These seldom change, and are the VERSION record without a serial. */
    struct record record;
    uint64_t days, budget, ceiling;
    uint64_t since, since_ms; /* 0 while the history is off */
    uint64_t purged; /* the entries up to this serial are never shown, and are being removed */
    /* `settled` is a revision that is older than VERSIONS_SETTLED_MS, and `settling` the next. */
    uint64_t settled, settling, settling_ms;
    uint32_t lapses_count;
    struct lapse lapses[VERSIONS_LAPSES_MAX]; /* oldest first */

    struct avl by_serial; /* of struct version, owned */
    struct branch *top;   /* owned; NULL: there is no entry */

    /* Within a batch. */
    uint64_t bytes_before, young_bytes_before; /* at its start */
    bool is_short_of_space;

    /* Within a command. */
    const struct step *step;      /* borrowed */
    const struct session *leader; /* borrowed; not NULL: a write is made for this leader */
    struct staged *staged, **staged_end;
};

static inline void run_extend(struct run *r, uint64_t wall_ms)
{
    uint32_t now_s = (uint32_t)(wall_ms / 1000);
    if (now_s - r->last_s >= VERSIONS_PAUSE_MS / 1000)
        r->count = 0;
    r->last_s = now_s;
    r->count += r->count <= VERSIONS_RUN_MAX;
}

static inline bool versions_are_on(const struct versions *v)
{
    return v->since != 0;
}

/* ---- recording.c. Call each of these before the change, except versions_created. ---- */

/* Counts a command into the run of its session, and makes it the author of what follows. */
void versions_begin_command(struct state *s, const struct step *step);
void versions_created(struct state *s, const struct node *node);
void versions_writing(struct state *s, const struct node *node, uint64_t revision);
void versions_deleting(struct state *s, struct node *node, uint64_t revision);
void versions_grant_ends(struct state *s, const struct claim *holder, uint64_t revision);
/* Records who kills the holder's session, or forces its lock with all holders. */
void versions_revoking(struct state *s, const struct claim *holder);
/* Records a change of the access list `old`, which is NULL if the path has none. */
void versions_listing(struct state *s, struct slice path, const struct acl *old);
void versions_forgetting(struct state *s, struct slice path, bool subtree);
/* The changes of a transaction wait for one of these two. */
void versions_keep_staged(struct state *s);
void versions_drop_staged(struct state *s);

/* ---- retention.c ---- */

void versions_begin_batch(struct state *s, const Coord__V1__Batch *batch);
void versions_end_batch(struct state *s);
/* Starts the history with VERSIONS_DAYS, unless it has been started before. */
void versions_start(struct state *s, uint64_t budget);
void versions_set_limits(struct state *s, uint64_t days, uint64_t budget);
/* Drops all that is recorded, and goes on from the present revision. */
void versions_restart(struct state *s);
/* Notes that all between the present and the revision `first` of a new epoch is lost. */
void versions_begin_epoch(struct state *s, uint64_t first);
/* Notes that the deletion of `path`, which `f` describes, has no entry. */
void versions_leave_hole(struct state *s, struct slice path, const struct version_facts *f);
void versions_widen_hole(struct state *s, struct node *folder, uint64_t from, uint64_t to);

/* ---- entries and their records (versions.c) ---- */

struct version_texts {
    struct slice path, principal, host, value;
};

/* Adds the newest entry, and copies its texts. */
void version_add(struct state *s, const struct version_facts *f, const struct version_texts *t);
/* Removes an entry that is the oldest of its path. */
void version_remove(struct state *s, struct version *v);
void version_blank(struct state *s, struct version *v);

uint64_t version_weight(const struct version *v);
struct slice version_principal(const struct version *v);
struct slice version_host(const struct version *v);
struct slice version_value(const struct version *v);
/* True if the entry's value is a former content of its node. */
bool version_replaced_content(const struct version *v);

static inline struct version *version_of(const struct avl_node *by_serial)
{
    return container_of_or_null(by_serial, struct version, by_serial);
}

/* Each returns the oldest entry whose serial, revision or time is above the given one, or NULL. */
struct version *version_above_serial(const struct versions *all, uint64_t serial);
struct version *version_above_revision(const struct versions *all, uint64_t revision);
struct version *version_above_time(const struct versions *all, uint64_t time_ms);
/* Returns the entry before `v`, or the newest one if `v` is NULL. Returns NULL if there is none. */
struct version *version_before(const struct versions *all, const struct version *v);

/* Each appends a part of a VERSION record, which is an entry or the history's own record. */
void version_put_key(const struct state *s, const struct record *r, struct buffer *key);
void version_put_value(const struct state *s, const struct record *r, struct buffer *value);
/* Loads such a record; `key` lacks the kind. Returns NULL if the record is invalid. */
struct record *version_load(struct state *s, struct slice key, struct slice value);
void versions_put_meta(const struct versions *v, struct buffer *value);
void versions_load_meta(struct versions *v, struct reader *r);

/* Checks the invariants HI1 to HI3. Returns what is wrong, or NULL. */
const char *versions_check(const struct state *s);
/* Frees every entry, and does not update the ledger. */
void versions_free_all(struct state *s);

#endif
