/* claims.h - the numbers of a lock's holders and waiters, of which a listing shows only the first.
 */
#ifndef COMMON_CLAIMS_H
#define COMMON_CLAIMS_H

#include "tools/common/json_forms.h"

struct claims {
    const coord_lock_info *lock; /* borrowed */
    size_t holders_count, waiters_count;
};

/* Asks the cell only if the listing may have been cut. Without an answer, the listing counts. */
struct claims claims_count(coord_session *reader, const coord_lock_info *lock, int64_t deadline_ms);
/* Appends the lock with both numbers, and returns its object. */
cJSON *claims_add_json(cJSON *array, struct claims claims);

#endif
