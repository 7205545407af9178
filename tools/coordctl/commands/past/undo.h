/* undo.h - tells a person at a terminal which command takes a change back. */
#ifndef COORDCTL_COMMANDS_PAST_UNDO_H
#define COORDCTL_COMMANDS_PAST_UNDO_H

#include "tools/coordctl/cli/command.h"
/* Call it with a session before the first write at `path`. Returns the cell's revision, or 0 if
 * nothing is to be told. */

uint64_t undo_begin(struct cell *cell, const struct arguments *a, const char *path);
/* Call it after the writes with that revision. The paths are as the cell names them, and `second`
 * may be NULL. */
void undo_tell(struct cell *cell, const struct arguments *a, uint64_t revision, const char *first,
               const char *second);

#endif
