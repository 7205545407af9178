/* apply.h - writes the changes of a plan to the cell.
 *
 * Each write is conditional on what the planner saw, so no concurrent change is overwritten. Equal
 * nodes are not written, so a new plan continues an interrupted one.
 *
 * Invariant: no deletion takes effect before all writes have. */
#ifndef COORDCTL_COMMANDS_DATA_APPLY_H
#define COORDCTL_COMMANDS_DATA_APPLY_H

#include "tools/coordctl/commands/data/plan.h"

/* Returns how many transactions the plan takes. */
size_t apply_count_transactions(const struct plan *p);
/* Needs a session. Prints its errors, and returns an exit code. Afterwards the counts of the plan
 * say what was done, and its actions what is left. *ret_transactions is set in any case. */
int apply_plan(struct plan *p, struct cell *cell, const char *command, size_t *ret_transactions);

#endif
