/* outvoted_listener.h - lets Coord's own programs hear of an outvoted member at once. They link the
 * library statically, and the shared library does not export this. */
#ifndef LIBCOORD_BYZANTINE_OUTVOTED_LISTENER_H
#define LIBCOORD_BYZANTINE_OUTVOTED_LISTENER_H

#include <stdint.h>

/* Has `listener` called once for each member whom a client of this process sees outvoted, and again
 * for that member's successor. Call this before the first client is opened. The listener runs in
 * the thread that renews the leases, so it must neither block nor call the library. */
void outvoted_listen(void (*listener)(uint32_t member));

#endif
