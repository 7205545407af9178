/* permit.h - the names of a semaphore's permits, on which servers and clients must agree. */
#ifndef COORD_BASE_PERMIT_H
#define COORD_BASE_PERMIT_H

#include "libcoord/base/bytes.h"

#define PERMIT_PREFIX "permit-"

enum { PERMITS_MAX = 1000, PERMIT_NAME_BYTES = sizeof "/" PERMIT_PREFIX "1000-of-1000" };

struct permit {
    uint32_t number, limit; /* 1 <= number <= limit <= PERMITS_MAX */
};

/* Parses "permit-K-of-N". Any other name has the limit 0. */
struct permit permit_of_name(struct slice name);
/* `out` needs PERMIT_NAME_BYTES more than the length of `semaphore`, which is a path. */
void permit_path(struct permit permit, const char *semaphore, char *out, size_t out_bytes);

#endif
