/* quota.h - limits on subtrees and on principals (docs/quotas.md).
 *
 * Only the limits are records. Usage is counted when a quota is set or loaded, and then kept up to
 * date. The content of a waiting Acquire counts already, so a grant never needs room.
 *
 * Invariants: a quota has at least one limit, and only limits of its scope. Usage equals a fresh
 * count. It may exceed a limit that was set later; no command then raises it. */
#ifndef COORD_STATE_QUOTA_H
#define COORD_STATE_QUOTA_H

#include "coord/v1/command.pb-c.h"
#include "coordd/state/record.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/err.h"

struct node;
struct step;

/* The numbers of coord.v1.QuotaLimit.Kind. */
enum quota_kind { QUOTA_NODES, QUOTA_BYTES, QUOTA_SESSIONS, QUOTA_WATCHES, QUOTA_RATE };
enum quota_scope { QUOTA_PATH, QUOTA_WHO };
enum {
    QUOTA_KINDS = QUOTA_RATE + 1,
    QUOTA_SCOPES = QUOTA_WHO + 1,
    QUOTAS_MAX = 2048, /* of each scope, so that all fit into one answer; beyond it QUOTA */
};
#define QUOTA_NONE UINT64_MAX

struct quota {
    struct record record;
    struct avl_node by_name;
    enum quota_scope scope;
    uint64_t limits[QUOTA_KINDS];
    uint64_t used[QUOTA_BYTES + 1]; /* of a path */
    struct slice name;              /* the path or pattern, in `text` */
    char text[];                    /* with a NUL */
};

struct quotas {
    struct avl of[QUOTA_SCOPES]; /* of struct quota, in the order of their records */
    struct avl tallies;          /* sessions by principal; empty without a quota of QUOTA_WHO */
};

/* ---- queries (quota.c); the service uses them too ---- */

const char *quota_kind_name(enum quota_kind kind);
enum quota_scope quota_scope_of(enum quota_kind kind);
struct quota *quota_find(const struct state *s, enum quota_scope scope, struct slice name);
struct quota *quota_first(const struct state *s, enum quota_scope scope);
struct quota *quota_next(const struct quota *q);
/* The next quota at or above `path` behind `previous`, from the root down. NULL: the first. */
struct quota *quota_along(const struct state *s, struct slice path, const struct quota *previous);
/* The best match (who.h). NULL for operators. */
const struct quota *quota_of_principal(const struct state *s, struct slice principal);
/* NULL, or a constant that says why a quota cannot have this name, or this limit. */
const char *quota_check_name(enum quota_scope scope, struct slice name);
const char *quota_check_limit(enum quota_scope scope, uint32_t kind, uint64_t limit);
bool quota_has_limit(const uint64_t limits[QUOTA_KINDS]);

/* ---- records (quota.c) ---- */

/* The caller sets the limits, and marks or loads the record. */
struct quota *quota_add(struct state *s, enum quota_scope scope, struct slice name);
/* Does not tell the ledger. */
void quota_free(struct state *s, struct quota *q);
void quota_free_all(struct state *s);
void quota_put_key(const struct quota *q, struct buffer *key);
void quota_put_value(const struct quota *q, struct buffer *value);
/* `key` is without the kind. NULL: the record is invalid. */
struct record *quota_load(struct state *s, struct slice key, struct slice value);

/* ---- usage (quota_usage.c) ---- */

/* The usage of a subtree, by a walk. */
void quota_count(const struct state *s, struct slice path, uint64_t ret[QUOTA_BYTES + 1]);
/* Adds to the usage of every quota at or above the node. */
void quota_charge(struct state *s, const struct node *node, enum quota_kind kind, int64_t by);
/* Builds or drops the tallies, after the first or last quota of QUOTA_WHO. */
void quota_count_sessions(struct state *s);
void quota_charge_session(struct state *s, const char *principal, int by);
uint64_t quota_sessions_of(const struct state *s, const char *principal);
const char *quota_check_usage(const struct state *s);

/* ---- decisions (command_quota.c) ---- */

MUST_USE enum err quota_check_command(const Coord__V1__Quota *c, const char **ret_why);
/* May the last `nodes` components of `path` be created, and its content grow by `bytes`? */
MUST_USE enum err quota_judge(struct step *step, const char *path, uint64_t nodes, int64_t bytes);
MUST_USE enum err quota_judge_session(struct step *step);

#endif
