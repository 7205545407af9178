/* candidacy.h - whether a lock is an election.
 *
 * From feature level 8 on the cell says so. This file also holds all that the library concludes
 * below that level, and that part goes when such cells are no longer supported. */
#ifndef LIBCOORD_CANDIDACY_H
#define LIBCOORD_CANDIDACY_H

#include <stdbool.h>
#include <stdint.h>

#include "coord/v1/command.pb-c.h"

/* Returns the value of coord_stat.elected. */
uint8_t candidacy_of_holder(const Coord__V1__Stat *stat);
bool candidacy_of_claim(const Coord__V1__LockClaim *claim);

#endif
