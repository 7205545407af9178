/* left_out.h - fills in the large values that the events of a copy have left out.
 *
 * Each comes from the client's server for stale reads, or else from the leader. Only the generation
 * that the event has named is taken, so the copy stays the state of one revision. */
#ifndef COMMON_LEFT_OUT_H
#define COMMON_LEFT_OUT_H

#include <coord/coord.h>

#include "tools/common/problem.h"
#include "tools/common/tree.h"

/* Fetches the value of each node that has `left_out`. Sets *ret_is_outrun if one stays unknown,
 * because the node has changed again. */
coord_error left_out_fetch(struct tree *nodes, coord_session *session, int64_t deadline_ms,
                           bool *ret_is_outrun, struct problem *why);

#endif
