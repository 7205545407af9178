/* acl.h - access lists, and the right that they give a principal at a path
 * (docs/operate/security.md).
 *
 * A list belongs to a path, whether or not a node is there, so no decision depends on the nodes.
 * A change of a list takes a revision, whose only event is STATE_EVENT_ACL.
 *
 * Invariants: a list has 1 to ACL_ENTRIES_MAX entries with distinct patterns. Its revision is not
 * above the cell's. All lists together count for at most ACL_BYTES_MAX, besides the one of
 * acl_close_root. */
#ifndef COORD_STATE_ACL_H
#define COORD_STATE_ACL_H

#include "coordd/state/record.h"
#include "coordd/state/state.h"
#include "libcoord/base/avl.h"

/* Each right includes those before it. Up to ACL_ADMIN, the values equal
 * coord.v1.AclEntry.Right. */
enum acl_right {
    ACL_NONE,
    ACL_READ,
    ACL_LOCK,
    ACL_WRITE,
    ACL_ADMIN, /* everybody has it at a path that no list covers */
    /* Admin by an access list, or as an operator. SetAcl, SetQuota and the administration of the
     * cell ask for this right. */
    ACL_NAMED_ADMIN,
};

enum {
    ACL_ENTRIES_MAX = 256, /* entries of one list; more get TOO_LARGE */
    /* All lists together, so that they fit into one answer; more get QUOTA. */
    ACL_BYTES_MAX = 2 * 1024 * 1024,
    ACL_OVERHEAD_BYTES = 32, /* counted for each list and entry, besides its text */
    ACL_WHY_BYTES = STATE_PRINCIPAL_BYTES_MAX + LIMIT_PATH_BYTES + 128,
};

struct acl_entry {
    struct slice who; /* owned, with a NUL */
    enum acl_right right;
};

struct acl {
    struct record record;
    struct avl_node by_path;
    uint64_t revision;         /* the revision of its last change */
    struct acl_entry *entries; /* owned */
    uint32_t entries_count;
    struct slice path; /* points into `text` */
    char text[];       /* with a NUL */
};

struct acls {
    struct avl by_path; /* of struct acl, in the tree's order */
    size_t bytes;
};

/* ---- decisions (acl_right.c). Paths have passed path_check. ---- */

/* A principal's right at a path, and its source. The pointers are borrowed until the next apply. */
struct acl_verdict {
    enum acl_right right;
    const struct acl *list; /* the deciding list; NULL: an operator, or none covers the path */
    const struct acl_entry *entry; /* the deciding entry of `list`; NULL: there is none */
    bool byzantine;                /* the cell is Byzantine; only set if no list covers the path */
};

/* Gives "/" the list anyone=none, which admits only operators, unless it has a list. This is for
 * the first state of a cell or an epoch, so it takes no revision and causes no event. */
void acl_close_root(struct state *s);
/* True if the cell has any access list. Without one, a right at a path is needed only to set the
 * first list. */
bool acl_any(const struct state *s);
struct acl_verdict acl_judge(const struct state *s, const char *principal, struct slice path);
bool acl_allows(const struct state *s, const char *principal, struct slice path,
                enum acl_right needed);
/* Returns the list nearest to the root, at or above `path`, that makes the principal an admin; or
 * NULL. */
const struct acl *acl_top_of_admin(const struct state *s, const char *principal, struct slice path);
/* True if the principal may read `top` or any path below it. */
bool acl_reads_within(const struct state *s, const char *principal, struct slice top);
/* Returns a hash of the set of paths at or below `top` that the principal may read. */
uint64_t acl_hash_readable(const struct state *s, const char *principal, struct slice top);
/* Writes the message of a denial to `why`. It is stored with a session's answers, so its wording
 * must never change. */
void acl_explain(struct acl_verdict v, const char *principal, enum acl_right needed,
                 char why[ACL_WHY_BYTES]);
const char *acl_right_name(enum acl_right right);
/* True if the principal may attach the session. A session that was opened with a user's certificate
 * may be attached only by that user. */
bool acl_may_attach(const struct state *s, const char *principal, uint64_t session);
/* Returns SessionOpened.view for a principal that attaches the session: 0 if it is the opener or
 * both are operators, else a number that stands for the principal. */
uint64_t acl_view(const struct state *s, const char *principal, uint64_t session);

/* ---- lists and their records (acl.c) ---- */

struct acl *acl_find(const struct state *s, struct slice path);
/* Returns the first access list after `path` in the tree's order, or NULL. */
struct acl *acl_above(const struct state *s, struct slice path);
/* Returns the access list of `path`, or else that of the nearest ancestor that has one, or NULL. */
struct acl *acl_nearest(const struct state *s, struct slice path);
/* Returns the next access list at or below `top` after `previous`, or the first if that is NULL.
 * Returns NULL at the end. */
struct acl *acl_within(const struct state *s, struct slice top, const struct acl *previous);
/* Counts the access lists at and below `top`, by visiting each. */
uint64_t acl_count_within(const struct state *s, struct slice top);
/* Sums acl_bytes over the access lists at and below `top`, by visiting each. */
uint64_t acl_bytes_within(const struct state *s, struct slice top);

/* Validates the entry at index `count`. Returns NULL, or a constant that says why it is malformed
 * or repeats an earlier entry. */
const char *acl_check_entry(const struct acl_entry *entries, uint32_t count);
size_t acl_bytes(struct slice path, const struct acl_entry *entries, uint32_t count);
/* Adds or replaces the access list of `path`, and copies the entries. Like acl_free and
 * acl_free_all, it does not update the ledger. */
struct acl *acl_put(struct state *s, struct slice path, const struct acl_entry *entries,
                    uint32_t count, uint64_t revision);
void acl_free(struct state *s, struct acl *list);
void acl_free_all(struct state *s);

void acl_put_value(const struct acl *list, struct buffer *value);
/* Returns a reader of the entries in the value of a list's record, for acl_take_entry. */
struct reader acl_entries_of_value(struct slice value);
/* Reads the next entry, whose text it borrows. Returns false at the end, or if it is malformed. */
bool acl_take_entry(struct reader *r, struct acl_entry *ret_entry);
/* Loads an access list from its record; `key` lacks the kind. Returns NULL if the record is
 * invalid. */
struct record *acl_load(struct state *s, struct slice key, struct slice value);
/* Checks the sizes and revisions of all access lists. Returns what is wrong, or NULL. */
const char *acl_check_all(const struct state *s);

#endif
