/* byzantine.h - the calls outside a session that differ in a Byzantine cell. Each goes on with a
 * call of the client that has begun, and ends it. */
#ifndef LIBCOORD_OPS_BYZANTINE_H
#define LIBCOORD_OPS_BYZANTINE_H

#include "libcoord/src/ops/ops.h"

enum { BYZANTINE_KEY_BYTES = 65 };
/* replace_key.c; as coord_members_change describes it. The arguments may lie in c->state. */
coord_error byzantine_replace(struct call *c, uint32_t id, const uint8_t *key, const char *address);

/* ---- parts of such calls ---- */

/* After call_ask_all: an answer whose status and message three members share, or NULL. */
const Coord__V1__Answer *byzantine_verdict(const struct call *c, uint32_t asked_count);
/* level.c: holds the feature level, or raises it. The result is the member list. */
coord_error byzantine_level(struct call *c, bool holds);

#endif
