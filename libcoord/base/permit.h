/* permit.h - the names of a semaphore's permits, on which servers and clients must agree. */
#ifndef COORD_BASE_PERMIT_H
#define COORD_BASE_PERMIT_H

#include "libcoord/base/bytes.h"

#define PERMIT_PREFIX "permit-"
/* Takes the path of the semaphore ("" for the root), the number and the limit. */
#define PERMIT_PATH_FORMAT "%s/" PERMIT_PREFIX "%u-of-%u"

enum { PERMITS_MAX = 1000, PERMIT_NAME_BYTES = sizeof "/" PERMIT_PREFIX "1000-of-1000" };

struct permit {
    uint32_t number, limit; /* 1 <= number <= limit <= PERMITS_MAX */
};

/* Parses "permit-K-of-N". Any other name has the limit 0. */
struct permit permit_of_name(struct slice name);

#endif
