/* gains.h - finds who would get to read an old value through a revert, although the access lists
 * of its time kept it from them. */
#ifndef COORDCTL_COMMANDS_PAST_GAINS_H
#define COORDCTL_COMMANDS_PAST_GAINS_H

#include "tools/coordctl/commands/data/plan.h"
/* Judges the values that the plan writes, which are those of `moment`. Prints the names and its
 * errors, and returns an exit code. */

int gains_check(struct cell *cell, const struct plan *p, coord_moment moment, bool *ret_has_gain);

#endif
