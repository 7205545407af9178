/* standing.h - how a cell stands, in a phrase: why it serves nobody. Pure. */
#ifndef COMMON_STANDING_H
#define COMMON_STANDING_H

#include <coord/coord.h>
#include <stdbool.h>
#include <stddef.h>

#include "libcoord/base/fitness.h"

enum { STANDING_BYTES = 1024 };

/* Somebody leads, and the cell is founded. */
bool standing_serves(const coord_status *status);

/* What the servers said, and what follows from it; cut if it is longer than the text. */
void standing_text(const coord_status *status, char text[STANDING_BYTES]);

/* The voters that answer and count towards the quorum, and their links, by index in `members`. */
struct mesh standing_mesh(const coord_status *status);
/* How many more members can fail, if those of the mask `also` count too. Negative without a
 * quorum. */
int standing_failures_tolerated(const coord_status *status, uint32_t also);
/* So many voters must work. */
size_t standing_quorum(const coord_status *status);

/* Of those that take nothing new for want of a state; "" if there is none. */
void standing_crowded(const coord_status *status, char text[STANDING_BYTES]);

#endif
