/* locks.h - how the claims of a lock are shown. */
#ifndef COORDCTL_COMMANDS_LOCK_LOCKS_H
#define COORDCTL_COMMANDS_LOCK_LOCKS_H

#include "tools/common/json_forms.h"
#include "tools/coordctl/cli/cell.h"
#include "tools/coordctl/cli/output.h"

/* locks --tree. Returns the exit code. */
int locks_tree(struct cell *cell, const struct arguments *a);

/* Prints "PATH  HOW  session 12 (host, pid 345), exclusive, generation 6". */
void locks_print_holder(const char *path, const char *how, const coord_claim *claim);

#endif
