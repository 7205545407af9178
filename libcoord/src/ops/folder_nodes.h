/* folder_nodes.h - the nodes of a folder's copy, and how one event changes them. It does no I/O. */
#ifndef LIBCOORD_FOLDER_NODES_H
#define LIBCOORD_FOLDER_NODES_H

#include "libcoord/src/ops/ops.h"

/* One event of the folder or of a direct child. */
struct folder_change {
    struct list place;
    uint64_t revision;
    coord_event_kind kind;
    coord_child node;             /* owned; as in struct folder_nodes */
    Coord__V1__FolderStat folder; /* as in coord.v1.Event */
};

/* A folder and its children. A node's content is NULL if its event lacked the value, and its
 * stat.size is 0 if the event lacked the stat. A zeroed struct stands for a missing folder. */
struct folder_nodes {
    coord_child self;      /* owned; its name is "", or NULL if the folder is missing */
    coord_child *children; /* owned; sorted bytewise by name */
    size_t count, capacity;
    size_t no_content_count, no_stat_count;
    size_t children_bytes; /* about what a server counts against the limit of a listing */
    size_t prefix_length;  /* of a child's path before its name */
    uint64_t revision;
};

struct folder_change *folder_change_new(const char *name, const Coord__V1__Event *event);
/* Removes the change from its list, and frees it. */
void folder_change_free(struct folder_change *c);

/* Fills empty nodes from the result of op_children for `path`, and takes that result's children. */
void folder_nodes_load(struct folder_nodes *n, const char *path, coord_result *result);
/* Applies the change, and may move c->node into the nodes. Returns false if the change contradicts
 * them. */
bool folder_nodes_apply(struct folder_nodes *n, struct folder_change *c);
/* Estimates whether a server would refuse to list the nodes because of their number or size. */
bool folder_nodes_are_too_large(const struct folder_nodes *n);
void folder_nodes_release(struct folder_nodes *n);

#endif
