/* prune.h - empties a node of a ZooKeeper tree quickly, for `rm -r`.
 *
 * Such a tree may have millions of nodes after an import. None of them has a lock, so they can go
 * many at a time. */
#ifndef COORDCTL_COMMANDS_NODE_PRUNE_H
#define COORDCTL_COMMANDS_NODE_PRUNE_H

#include <coord/coord.h>

/* Deletes descendants in transactions, and stops silently at the first error: single deletes find
 * its node. True if it has deleted any. Outside a tree it does nothing. */
bool prune_tree(coord_session *session, const char *path, int64_t deadline_ms);

#endif
