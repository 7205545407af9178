/* claims.h - what one listed lock does not show: the numbers of all its holders and waiters, and
 * the holders of its permits. */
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

/* Returns whether `path` is that of a permit of the semaphore at `gate`. Both are as in listings.
 */
bool claims_is_permit_of(const char *path, const char *gate);
/* Returns a text that names the held permits of the semaphore at `gate` with their holders, or NULL
 * if the cell shows none. `gate` is as in listings. The caller frees the text. */
char *claims_name_permit_holders(coord_session *reader, const char *gate, int64_t deadline_ms);

#endif
