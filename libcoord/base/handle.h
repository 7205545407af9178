/* handle.h - what the handle of a holder or waiter tells whoever lists a lock. */
#ifndef COORD_BASE_HANDLE_H
#define COORD_BASE_HANDLE_H

#include <stdint.h>

/* In the handle of a lock that is no election's. Clients of 0.13.0 read it, and later ones where
 * the cell says no Candidacy. Raw gRPC clients may lack it. */
#define HANDLE_ELECTS_NOBODY (UINT64_C(1) << 30)

#endif
