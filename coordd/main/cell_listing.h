/* cell_listing.h - answers ListCells, which is for the process and not for a cell. */
#ifndef COORD_MAIN_CELL_LISTING_H
#define COORD_MAIN_CELL_LISTING_H

#include "coordd/main/process.h"

/* Answers the request, and returns true, if it is a ListCells. This is a host_options.intercept
 * whose context is the process. */
bool cell_listing_intercept(void *process, struct rpc *rpc, const struct replica_event *event);

#endif
