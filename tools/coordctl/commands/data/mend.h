/* mend.h - adjusts a plan when a lock has come or gone since it was made. */
#ifndef COORDCTL_COMMANDS_DATA_MEND_H
#define COORDCTL_COMMANDS_DATA_MEND_H

#include "tools/coordctl/commands/data/plan.h"

/* Call this after the cell has refused the change at `index` with `error`. If locks explain the
 * refusal, the change leaves the plan, and *ret_is_mended is true. Returns as plan_make. */
int mend_plan(struct plan *p, struct cell *cell, size_t index, coord_error error,
              bool *ret_is_mended);

#endif
