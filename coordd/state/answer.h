/* answer.h - which part of a stored answer counts for the state's hash and size.
 *
 * From feature level 8 on a refusal has a number, and its text comes last. That text does not
 * count, so members whose releases word it differently agree on their state. An earlier refusal has
 * no number, and counts whole. The root of a Byzantine cell always covers the text, because a
 * member takes a snapshot from others that may lie. */
#ifndef COORD_STATE_ANSWER_H
#define COORD_STATE_ANSWER_H

#include "libcoord/base/bytes.h"

/* The numbers of fields of coord.v1.Answer. */
enum { ANSWER_FIELD_STATUS = 1, ANSWER_FIELD_MESSAGE = 2, ANSWER_FIELD_REASON = 4 };

/* Returns how many of the first bytes of a packed Answer count. It reads any bytes. */
size_t answer_hashed_bytes(struct slice packed);

#endif
