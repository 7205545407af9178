/* readers.h - names those whom a copy or a move would let read a node that they cannot read now. */
#ifndef COORDCTL_COMMANDS_DATA_READERS_H
#define COORDCTL_COMMANDS_DATA_READERS_H

#include "tools/coordctl/cli/cell.h"
#include "tools/coordctl/commands/data/nodes.h"

/* The nodes are within `from` in the cell `source`, and go to `to` in `target`. Both cells need a
 * session. Prints the names and its errors, and returns an exit code. */
int readers_check(struct cell *source, const char *from, struct cell *target, const char *to,
                  const struct nodes *n, bool *ret_has_gain);

#endif
