/* nodes.h - a flat list of nodes, from a cell or from a file. Pure. A zeroed struct is empty. */
#ifndef COORDCTL_COMMANDS_DATA_NODES_H
#define COORDCTL_COMMANDS_DATA_NODES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "tools/common/tree.h"

/* The cell refuses a larger write. A client of ZooKeeper may have stored more. */
enum { NODES_CONTENT_BYTES_MAX = 256 << 10 };

struct item {
    char *path, *value; /* owned; a NUL follows the value */
    size_t length;
    size_t line;         /* in the file; 0 if it has none */
    uint64_t generation; /* in the cell; 0 if it is unknown */
    bool ephemeral;
    bool transient; /* in the cell it exists only for a lock */
    bool implied;   /* the file says that it exists, but gives no content */
    bool hollow; /* a directory without any file, as git leaves a submodule that it has skipped */
    bool kept;   /* a directory whose .gitkeep says that it may be empty */
    bool only_if_needed;    /* it is created only as the parent of a new node, and never pinned */
    bool may_lack_children; /* the list may lack some, so none of its children is deleted */
    bool zookeeper;         /* in a ZooKeeper tree; false if that is unknown */
    bool unwanted;          /* nodes_drop_unwanted removes it */
    enum tree_lock lock;
};

struct nodes {
    struct item *items; /* owned */
    size_t count;
};

void nodes_release(struct nodes *n);
/* Copies path and value. The item is valid until the next change. */
struct item *nodes_add(struct nodes *n, const char *path, const void *value, size_t length);
/* Tree order: a node, its descendants, then its next sibling. */
int nodes_compare(const char *a, const char *b);
void nodes_sort(struct nodes *n);
/* Whether `path` is `top` or lies below it. */
bool nodes_within(const char *path, const char *top);
void nodes_drop_unwanted(struct nodes *n);
/* Returns how many there were. */
size_t nodes_drop_ephemerals(struct nodes *n);
/* The same for transient nodes with nothing else below them. The top of the sorted list stays. */
size_t nodes_drop_transients(struct nodes *n);
bool item_has_value(const struct item *item, const void *value, size_t length);
/* The root stays as it is. */
void nodes_cut_to_parent(char *path);
/* The new path of a node when its ancestor `from` becomes `to`. The caller frees it. */
char *nodes_moved_path(const char *path, const char *from, const char *to);

/* Needs a sorted list. NULL if there is none. */
struct item *nodes_find(const struct nodes *n, const char *path);

/* These need a sorted list that is not empty. */

bool nodes_is_parent(const struct nodes *n, size_t index);
/* Adds implied nodes until the list is one subtree. Its top is then the first item. */
void nodes_connect(struct nodes *n);
/* Gives the top of a subtree a new path. */
void nodes_move(struct nodes *n, const char *to);

#endif
