/* byzantine.h - the calls outside a session that differ in a Byzantine cell. Each goes on with a
 * call of the client that has begun, and ends it. */
#ifndef LIBCOORD_OPS_BYZANTINE_H
#define LIBCOORD_OPS_BYZANTINE_H

#include "libcoord/src/ops/ops.h"

/* Sets c->result.status. What it says of the cell, three members agree on. A member's row is its
 * own word. */
coord_error byzantine_status(struct call *c, int64_t wait_ms);
/* Sets c->result.members to the list of such a status. */
coord_error byzantine_members(struct call *c);
coord_error byzantine_step_down(struct call *c, uint32_t to);

#endif
