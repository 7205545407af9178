/* quota.h - limits on subtrees and on principals (docs/operate/quotas.md).
 *
 * Only the limits are records. Usage is counted when a quota is set or loaded, and then kept up to
 * date. The content of a waiting Acquire counts already, so it needs no more room when it is
 * granted.
 *
 * With or without a quota, most principals get only a share (tally.h) of what the whole cell has.
 *
 * Invariants: a quota has at least one limit, and only limits of its scope. Usage equals a fresh
 * count. It may exceed a limit, for example one that was set later. */
#ifndef COORD_STATE_QUOTA_H
#define COORD_STATE_QUOTA_H

#include "coord/v1/command.pb-c.h"
#include "coordd/state/record.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/err.h"

struct node;
struct session;
struct step;

/* The numbers of coord.v1.QuotaLimit.Kind. */
enum quota_kind {
    QUOTA_NODES,
    QUOTA_BYTES,
    QUOTA_SESSIONS,
    QUOTA_WATCHES,
    QUOTA_RATE,
    QUOTA_CONNECTIONS,
    QUOTA_WAITS,
    QUOTA_MEMORY,
    QUOTA_LISTS,
};
enum quota_scope { QUOTA_PATH, QUOTA_WHO };
enum {
    QUOTA_KINDS = QUOTA_LISTS + 1,
    QUOTA_FIRST_KINDS = QUOTA_RATE + 1, /* the kinds of feature level 3 */
    QUOTA_SHARES_LEVEL = 4,             /* adds the other kinds, and quota_judge.c's shares */
    QUOTA_SCOPES = QUOTA_WHO + 1,
    QUOTAS_MAX = 2048, /* quotas of each scope, so that all fit into one answer; more get QUOTA */
};
#define QUOTA_NONE UINT64_MAX

/* The counts of a principal's tally. Memory is record_bytes, which may differ between members, so
 * only the leader judges it. */
enum usage { USAGE_SESSIONS, USAGE_KEEPS, USAGE_WAITS, USAGE_MEMORY };

struct quota {
    struct record record;
    struct avl_node by_name;
    enum quota_scope scope;
    uint64_t limits[QUOTA_KINDS];
    uint64_t used[QUOTA_BYTES + 1]; /* only for a quota on a path */
    uint64_t lists_count; /* the access lists in its subtree; only for a quota on a path */
    struct slice name;    /* the path or pattern, in `text` */
    char text[];          /* with a NUL */
};

struct quotas {
    struct avl of[QUOTA_SCOPES]; /* of struct quota, in the order of their records */
    struct avl tallies;          /* the tallies of the principals that have a session */
};

/* ---- queries (quota.c); the service uses them too ---- */

const char *quota_kind_name(enum quota_kind kind);
enum quota_scope quota_scope_of(enum quota_kind kind);
struct quota *quota_find(const struct state *s, enum quota_scope scope, struct slice name);
struct quota *quota_first(const struct state *s, enum quota_scope scope);
struct quota *quota_next(const struct quota *q);
/* Returns the next quota on the way from the root down to `path`: the one after `previous`, or the
 * first if that is NULL. Returns NULL at the end. */
struct quota *quota_along(const struct state *s, struct slice path, const struct quota *previous);
/* Returns the quota whose pattern best matches the principal (who.h). Returns NULL if none matches,
 * and for operators. */
const struct quota *quota_of_principal(const struct state *s, struct slice principal);
/* Returns the number of quotas at and below `top`. */
uint64_t quotas_within(const struct state *s, struct slice top);
/* Validates a quota's path or pattern. Returns NULL, or a constant that says why it is invalid. */
const char *quota_check_name(enum quota_scope scope, struct slice name);
/* Returns why a quota of this scope cannot have this limit, as a constant, or NULL if it can. */
const char *quota_check_limit(enum quota_scope scope, uint32_t kind, uint64_t limit);
bool quota_has_limit(const uint64_t limits[QUOTA_KINDS]);

/* ---- records (quota.c) ---- */

/* Adds a quota, and counts the usage of a path. The caller sets the limits, and marks or loads the
 * record. */
struct quota *quota_add(struct state *s, enum quota_scope scope, struct slice name);
/* Removes the quota from the state and frees it, without updating the ledger. */
void quota_free(struct state *s, struct quota *q);
void quota_free_all(struct state *s);
void quota_put_key(const struct quota *q, struct buffer *key);
void quota_put_value(const struct quota *q, struct buffer *value);
/* Loads a quota from its record; `key` lacks the kind. Returns NULL if the record is invalid. */
struct record *quota_load(struct state *s, struct slice key, struct slice value);

/* ---- usage (quota_usage.c) ---- */

/* Returns the bytes that quotas count for the node, without its descendants. */
uint64_t quota_bytes_of(const struct node *node);
/* Writes the nodes and bytes used at and below `path` to `ret`, from the sums of subtree.h. */
void quota_count(const struct state *s, struct slice path, uint64_t ret[QUOTA_BYTES + 1]);
/* Computes the sums of all subtrees, and the usage of the quotas on paths. Call it once all records
 * are loaded. */
void quota_count_loaded(struct state *s);
/* Adds `by` to the usage of every quota at or above the node. */
void quota_charge(struct state *s, const struct node *node, enum quota_kind kind, int64_t by);
/* Adds `by` to the count of access lists of every quota at or above `path`. */
void quota_charge_list(struct state *s, struct slice path, int by);
/* Adds `by` to the principal's count of sessions, and of kept locks if the session keeps one. Sets
 * session->tally. */
void quota_charge_session(struct state *s, struct session *session, int by);
/* Adds `bytes` to the memory usage of the principal that owns a session, claim or answer record.
 * The ledger calls it when it adds or subtracts a record. */
void quota_charge_record(const struct record *r, int64_t bytes);
uint64_t quota_usage_of(const struct state *s, const char *principal, enum usage usage);
const char *quota_check_usage(const struct state *s);

/* ---- commands/quota.c ---- */

/* ---- decisions (quota_judge.c) ---- */

/* True if the principal is limited to a share of the cell. Operators are not. Nor is `anonymous` in
 * a cell without access lists, where it stands for everybody. */
bool quota_has_share(const struct state *s, const char *principal);
/* True if this kind of command is checked against a share when it is applied. That happens only if
 * the leader has set Command.level. */
bool quota_needs_level(const Coord__V1__Command *c);
/* Returns ERR_QUOTA if creating the last `nodes` components of `path`, and growing its content by
 * `bytes`, would exceed a quota. */
MUST_USE enum err quota_judge(struct step *step, const char *path, uint64_t nodes, int64_t bytes);
/* Checks the quotas on `path` as quota_judge does, but also counts `node_bytes` for each new
 * node. */
MUST_USE enum err quota_judge_each(struct step *step, const char *path, uint64_t nodes,
                                   int64_t bytes, uint64_t node_bytes);
/* Returns ERR_QUOTA if a new or larger access list at `path` would exceed a quota or a share. */
MUST_USE enum err quota_judge_list(struct step *step, struct slice path, bool is_new,
                                   uint64_t more_bytes);
/* Returns ERR_QUOTA if a new quota on `path` would exceed a share. */
MUST_USE enum err quota_judge_path_quota(struct step *step, struct slice path);
/* Returns ERR_QUOTA if another session would exceed the principal's quota or share. */
MUST_USE enum err quota_judge_session(struct step *step);
/* Returns ERR_QUOTA if another kept lock would exceed the principal's quota or share. */
MUST_USE enum err quota_judge_keep(struct step *step);
/* Returns ERR_QUOTA if another waiting Acquire would exceed the principal's quota. */
MUST_USE enum err quota_judge_wait(struct step *step);

#endif
