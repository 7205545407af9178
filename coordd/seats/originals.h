/* originals.h - holds back a Byzantine member whose directory is a copy. On the network thread.
 *
 * A copy may have forgotten votes, so it counts as a liar, and the cell is safe with at most two.
 * A member that waits answers no status. So the copy asks for that, and begins when three others
 * answer.
 *
 * Invariant: while three or more directories are copies, none of them takes part in the cell. */
#ifndef COORD_SEATS_ORIGINALS_H
#define COORD_SEATS_ORIGINALS_H

#include "coordd/contract/cell_config.h"
#include "coordd/rpc/port.h"

struct originals;
/* `cell` is borrowed. */
struct originals *originals_new(struct port_cell *cell, const struct cell_config *list,
                                uint32_t self);
/* Asks the other members, and says why this one waits. Returns true once enough have answered. Call
 * it after each port_poll. */
bool originals_poll(struct originals *o, int64_t now_ns);
/* Call it before port_stop. Accepts NULL. */
void originals_free(struct originals *o);

#endif
