/* cell_listing.h - answers ListCells, the one request that is for the process and not for a cell.
 */
#ifndef COORD_MAIN_CELL_LISTING_H
#define COORD_MAIN_CELL_LISTING_H

#include "coordd/main/process.h"

/* Fits host_options.intercept; the context is the process. */
bool cell_listing_intercept(void *process, struct rpc *rpc, const struct replica_event *event);

#endif
