/* prune.h - empties a node quickly, for `rm -r`: a transaction deletes many nodes with one sync. */
#ifndef COORDCTL_COMMANDS_NODE_PRUNE_H
#define COORDCTL_COMMANDS_NODE_PRUNE_H

#include "tools/coordctl/commands/node/stats.h"

/* Deletes the descendants that `s` lists in transactions, and stops silently at the first error:
 * single deletes find its node. Returns how many nodes it has deleted. It sets *leaves_max by what
 * it has achieved, so the whole tree is not read again after each change by others. */
size_t prune_listed(struct cell *cell, const char *path, const struct stats *s, size_t *leaves_max);
/* The same, but it first reads as much of the tree as *leaves_max allows. */
size_t prune_tree(struct cell *cell, const char *path, size_t *leaves_max);

#endif
