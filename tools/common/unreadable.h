/* unreadable.h - reports the nodes that access lists hid from a command.
 *
 * A listing omits unreadable children, but their parent's stat counts them. So a command knows the
 * parents and the numbers, not the names. They are kept as `hidden` in a tree of paths. */
#ifndef COMMON_UNREADABLE_H
#define COMMON_UNREADABLE_H

#include <coord/coord.h>

#include "tools/common/problem.h"
#include "tools/common/tree.h"

enum { UNREADABLE_SHOWN_MAX = 5 }; /* parents; the others are counted */

/* The children that a listing of `listed` names omitted, by the parent's stats before and after it.
 * If children came or went meanwhile, it is 0. */
size_t unreadable_count(const coord_stat *before, size_t listed, const coord_stat *after);
/* False if a node at or below `path` has hidden children. */
bool unreadable_check(const struct tree *nodes, const char *path, struct problem *why);

#endif
