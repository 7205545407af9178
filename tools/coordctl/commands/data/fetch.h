/* fetch.h - reads the nodes that a command names. Each function opens the session, prints its
 * errors and returns an exit code. The caller releases the nodes in any case.
 * Unreadable nodes are no error here: they are counted in `unreadable`, for unreadable_finish. */
#ifndef COORDCTL_COMMANDS_DATA_FETCH_H
#define COORDCTL_COMMANDS_DATA_FETCH_H

#include "libcoord/progress/progress.h"
#include "tools/common/unreadable.h"
#include "tools/common/walk.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/commands/data/nodes.h"

/* Checks the path and the right to read it. The stat is zeroed if the node is missing. */
int fetch_stat(struct cell *cell, const char *path, coord_stat *ret);
/* The same, but the node must exist. */
int fetch_existing(struct cell *cell, const char *path, coord_stat *ret);
/* Runs a walk; sets its session, deadline and progress. */
int fetch_walk(struct cell *cell, struct walk w, const struct source *sources, size_t count);
/* An existing node or subtree with generations, sorted. Only a subtree needs `unreadable`. */
int fetch_nodes(struct cell *cell, struct source source, struct nodes *n, struct tree *unreadable);
/* An existing subtree at one revision, sorted. */
int fetch_snapshot(struct cell *cell, const char *path, struct nodes *n, struct tree *unreadable,
                   uint64_t *ret_revision);

#endif
