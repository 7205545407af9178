/* nested.h - `coordctl lock A -- coordctl lock B -- CMD`: what ends the inner command.
 *
 * The guardian of CMD is in a session of its own, which no signal to the outer command's group
 * reaches. When its coordctl is dead it ends CMD, and comes to us, who are the nearest to take
 * in orphans: lock A is not ours to give back before it has done so. */
#ifndef LIBCOORD_NESTED_H
#define LIBCOORD_NESTED_H

#include <stdbool.h>

/* To be asked when the outer command's group is dead. What was stopped of
 * them goes on. */
bool nested_are_dead(void);

#endif
