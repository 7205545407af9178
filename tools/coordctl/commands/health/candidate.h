/* candidate.h - the campaign of `elect --check`, which stands in the queue only while it is fit. */
#ifndef COORDCTL_COMMANDS_HEALTH_CANDIDATE_H
#define COORDCTL_COMMANDS_HEALTH_CANDIDATE_H

#include "tools/coordctl/cli/cell.h"

/* Campaigns in the open session until it leads, and a check that began after the grant has passed.
 * Returns an exit code. With EXIT_DONE, the caller owns *ret. */
int candidate_win(struct cell *cell, const struct arguments *a, coord_election **ret);

#endif
