/* tree.h - a copy of some nodes in memory. Pure.
 *
 * Each path is set and removed on its own, so changes of different paths commute. An ancestor that
 * was not set is a placeholder. A zeroed struct is an empty tree. */
#ifndef COMMON_TREE_H
#define COMMON_TREE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* What a node's stat says about its lock. */
enum tree_lock {
    TREE_FREE,
    TREE_LOCKED,   /* held, waited for or delayed, and nobody leads */
    TREE_MAY_LEAD, /* only coord_leader can say whether the holder was elected */
    TREE_LEADS,
};

struct tree {
    char *name;  /* owned; NULL at the root */
    bool exists; /* false: a placeholder */
    bool ephemeral;
    bool transient; /* walk_is_only_a_lock */
    bool is_marked; /* for the tree's owner */
    enum tree_lock lock;
    char *value; /* owned, with a NUL after it; NULL if it is unknown */
    size_t length;
    uint64_t left_out;     /* without a value: the generation of a large one to fetch, or 0 */
    struct tree *children; /* owned; sorted bytewise by name */
    size_t count;
    size_t hidden; /* further children, which access lists hide */
};

/* A path to copy, alone or with its descendants. */
struct source {
    const char *path;
    bool subtree;
};

void tree_release(struct tree *t);
/* Paths are relative to `t`; a leading slash is ignored. `value` is NULL if it is unknown. */
struct tree *tree_set(struct tree *t, const char *path, const void *value, size_t length);
void tree_remove(struct tree *t, const char *path);
/* Sets `hidden`. A missing node becomes a placeholder. */
void tree_set_hidden(struct tree *t, const char *path, size_t count);
/* NULL if the node does not exist. Valid until the next change. */
const struct tree *tree_find(const struct tree *t, const char *path);
bool tree_has_unknown(const struct tree *t);
/* The sum of `hidden`. */
size_t tree_hidden(const struct tree *t);
/* The path of a node of `t`, or NULL. It searches the whole tree. The caller frees it. */
char *tree_locate(const struct tree *t, const struct tree *node);
size_t tree_bytes(const struct tree *t);
/* The path of a child of `parent`, which may be "" or "/". The caller frees it. */
char *tree_path(const char *parent, const char *name);

#endif
