/* stats.h - reads the names and stats below a node, for `ls`, `tree` and `rm -r`. */
#ifndef COORDCTL_COMMANDS_NODE_STATS_H
#define COORDCTL_COMMANDS_NODE_STATS_H

#include "tools/common/walk.h"
#include "tools/coordctl/cli/command.h"

/* A zeroed struct is empty. It has no node below an unreadable one. */
struct stats {
    struct tree nodes;      /* relative to the node that was read; see stats_of */
    struct tree unreadable; /* for unreadable_finish; the caller releases both */
    uint64_t revision;      /* who watches from there misses nothing */
    size_t leaves_max;      /* as in struct walk; the caller may set it */
    bool is_partial;        /* likewise; a result */
};

/* Reads the node and its descendants. If the node is missing, s->nodes does not exist. */
coord_error stats_read(struct cell *cell, const char *path, coord_freshness freshness,
                       struct stats *s, struct problem *why);
/* The same for an existing node. It prints its errors, and returns an exit code. */
int stats_fetch(struct cell *cell, const char *path, coord_freshness freshness, struct stats *s);
void stats_add(struct stats *s, const char *path, const coord_stat *stat);
coord_stat stats_of(const struct tree *node);
/* Visits `node`, which is at `path`, after its descendants. It stops, and returns false, when a
 * visit does. */
bool stats_visit(const struct tree *node, const char *path,
                 bool (*visit)(void *context, const char *path, const coord_stat *stat),
                 void *context);

#endif
