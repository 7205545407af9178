/* acl.h - access lists, and the right that they give a principal at a path
 * (docs/operate/security.md).
 *
 * A list belongs to a path, whether or not a node is there, so no decision depends on the nodes.
 * A change of a list takes a revision, whose only event is STATE_EVENT_ACL.
 *
 * Invariants: a list has 1 to ACL_ENTRIES_MAX entries with distinct patterns. Its revision is not
 * above the cell's. All lists together count for at most ACL_BYTES_MAX. */
#ifndef COORD_STATE_ACL_H
#define COORD_STATE_ACL_H

#include "coordd/state/record.h"
#include "coordd/state/state.h"
#include "libcoord/base/avl.h"

/* Each includes those before it. Up to ACL_ADMIN, the numbers of coord.v1.AclEntry.Right. */
enum acl_right {
    ACL_NONE,
    ACL_READ,
    ACL_LOCK,
    ACL_WRITE,
    ACL_ADMIN, /* everybody has it at a path that no list covers */
    /* Admin by a list, or as an operator. Whatever can affect other paths needs it. */
    ACL_NAMED_ADMIN,
};

enum {
    ACL_ENTRIES_MAX = 256,           /* of one list; beyond it TOO_LARGE */
    ACL_BYTES_MAX = 2 * 1024 * 1024, /* of all, so that they fit into one answer; beyond it QUOTA */
    ACL_OVERHEAD_BYTES = 32,         /* counted for each list and entry, besides its text */
    ACL_WHY_BYTES = STATE_PRINCIPAL_BYTES_MAX + LIMIT_PATH_BYTES + 128,
};

struct acl_entry {
    struct slice who; /* owned, with a NUL */
    enum acl_right right;
};

struct acl {
    struct record record;
    struct avl_node by_path;
    uint64_t revision;         /* of its last change */
    struct acl_entry *entries; /* owned */
    uint32_t entries_count;
    struct slice path; /* in `text` */
    char text[];       /* with a NUL */
};

struct acls {
    struct avl by_path; /* of struct acl, in the tree's order */
    size_t bytes;
};

/* ---- decisions (acl_right.c). Paths have passed path_check. ---- */

/* Pointers are borrowed until the next apply. */
struct acl_verdict {
    enum acl_right right;
    const struct acl *list;        /* that decides; NULL: an operator, or no list covers the path */
    const struct acl_entry *entry; /* that decides; NULL: the principal is not in the list */
    bool byzantine;                /* of the cell; only set if no list covers the path */
};

/* Without a list nothing is judged, except the command that sets the first. */
bool acl_any(const struct state *s);
struct acl_verdict acl_judge(const struct state *s, const char *principal, struct slice path);
bool acl_allows(const struct state *s, const char *principal, struct slice path,
                enum acl_right needed);
/* The highest list at or above the path that makes it an admin, or NULL. */
const struct acl *acl_top_of_admin(const struct state *s, const char *principal, struct slice path);
/* Whether it may read `top` or any path below it. */
bool acl_reads_within(const struct state *s, const char *principal, struct slice top);
/* Changes when the set of paths at or below `top` that it may read does. */
uint64_t acl_hash_readable(const struct state *s, const char *principal, struct slice top);
/* The message of a denial. It is stored with a session's answers, so it must never change. */
void acl_explain(struct acl_verdict v, const char *principal, enum acl_right needed,
                 char why[ACL_WHY_BYTES]);
const char *acl_right_name(enum acl_right right);
/* A session that a user's certificate opened is attached only by that name. */
bool acl_may_attach(const struct state *s, const char *principal, uint64_t session);
/* SessionOpened.view of a connection that has attached the session. */
uint64_t acl_view(const struct state *s, const char *principal, uint64_t session);

/* ---- lists and their records (acl.c) ---- */

struct acl *acl_find(const struct state *s, struct slice path);
/* The next list in the tree's order, or NULL. */
struct acl *acl_above(const struct state *s, struct slice path);
/* The nearest list at or above the path, or NULL. */
struct acl *acl_nearest(const struct state *s, struct slice path);
/* The next list at or below `top` behind `previous`. NULL: the first. */
struct acl *acl_within(const struct state *s, struct slice top, const struct acl *previous);
/* These two walk the lists at and below `top`. */
uint64_t acl_count_within(const struct state *s, struct slice top);
uint64_t acl_bytes_within(const struct state *s, struct slice top);

/* NULL, or a constant that says why the entry cannot follow the `count` before it. */
const char *acl_check_entry(const struct acl_entry *entries, uint32_t count);
size_t acl_bytes(struct slice path, const struct acl_entry *entries, uint32_t count);
/* Adds or replaces a list, and copies the entries. These three do not tell the ledger. */
struct acl *acl_put(struct state *s, struct slice path, const struct acl_entry *entries,
                    uint32_t count, uint64_t revision);
void acl_free(struct state *s, struct acl *list);
void acl_free_all(struct state *s);

void acl_put_value(const struct acl *list, struct buffer *value);
/* `key` is without the kind. NULL: the record is invalid. */
struct record *acl_load(struct state *s, struct slice key, struct slice value);
/* NULL, or the invariant that is broken. */
const char *acl_check_all(const struct state *s);

#endif
