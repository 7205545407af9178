/* fetch.h - reads the nodes that a command names. Each function opens the session, prints its
 * errors and returns an exit code. The caller releases the nodes in any case. */
#ifndef COORDCTL_DATA_FETCH_H
#define COORDCTL_DATA_FETCH_H

#include "tools/coordctl/command.h"
#include "tools/coordctl/data/nodes.h"
#include "tools/coordctl/walk.h"

struct snapshot_info {
    uint64_t revision;
    size_t unreadable; /* subtrees that are left out */
};

/* Checks the path and the right to read it. The stat is zeroed if the node is missing. */
int fetch_stat(struct cell *cell, const char *path, coord_stat *ret);
/* The same, but the node must exist. */
int fetch_existing(struct cell *cell, const char *path, coord_stat *ret);
/* Runs a walk; sets its session, deadline and progress. */
int fetch_walk(struct cell *cell, struct walk w, const struct source *sources, size_t count);
/* An existing node or subtree with generations, sorted. */
int fetch_nodes(struct cell *cell, struct source source, struct nodes *n);
/* An existing subtree at one revision, sorted. */
int fetch_snapshot(struct cell *cell, const char *path, struct nodes *n, struct snapshot_info *ret);

#endif
