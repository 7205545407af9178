/* handle.h - what the handle of a holder or waiter tells whoever lists a lock. */
#ifndef COORD_BASE_HANDLE_H
#define COORD_BASE_HANDLE_H

#include <stdint.h>

/* In the handle of a lock that is no election's, so that whoever reads who holds a lock can
 * tell. Without it nothing is said: old locks and raw gRPC clients lack it. */
#define HANDLE_ELECTS_NOBODY (UINT64_C(1) << 30)

#endif
