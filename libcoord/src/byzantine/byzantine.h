/* byzantine.h - the calls outside a session that differ in a Byzantine cell. byzantine_replace and
 * byzantine_level continue a call that has already begun, and end it. */
#ifndef LIBCOORD_OPS_BYZANTINE_H
#define LIBCOORD_OPS_BYZANTINE_H

#include "libcoord/src/ops/ops.h"

enum { BYZANTINE_KEY_BYTES = 65 };
/* Gives member `id` a new key and address, as coord_members_change describes. The arguments may
 * point into c->state. It is in replace_key.c. */
coord_error byzantine_replace(struct call *c, uint32_t id, const uint8_t *key, const char *address);

/* ---- parts of such calls ---- */

/* Returns an answer whose status and message three members share, or NULL. Call this after
 * call_ask_all. */
const Coord__V1__Answer *byzantine_verdict(const struct call *c, uint32_t asked_count);
/* Holds the feature level, or raises it. The call's result is the member list. It is in level.c. */
coord_error byzantine_level(struct call *c, bool holds);

#endif
