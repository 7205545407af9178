/* prune.h - empties a node quickly, for `rm -r`: a transaction deletes many nodes with one sync. */
#ifndef COORDCTL_COMMANDS_NODE_PRUNE_H
#define COORDCTL_COMMANDS_NODE_PRUNE_H

#include "tools/coordctl/cli/command.h"

/* Deletes descendants in transactions, and stops silently at the first error: single deletes find
 * its node. Returns how many nodes it has deleted.
 *
 * *leaves_max limits how much of the tree is read, and is 0 for the first call. Each call sets it
 * by what it has achieved, so the whole tree is not read again after each change by others. */
size_t prune_tree(struct cell *cell, const char *path, size_t *leaves_max);

#endif
