/* claims.c - see claims.h. */
#include "tools/common/claims.h"

#include <stdlib.h>

#include "tools/common/walk.h"

enum { LISTED_MIN = 256 }; /* a leader of any release lists so many of each kind */

struct claims claims_count(coord_session *reader, const coord_lock_info *lock, int64_t deadline_ms)
{
    struct claims c = {lock, lock->holders_count, lock->waiters_count};
    coord_stat stat;
    if (c.holders_count < LISTED_MIN && c.waiters_count < LISTED_MIN)
        return c;
    char *path = walk_address(lock->path);
    if (coord_stat_get(reader, path, deadline_ms, &stat) == COORD_OK) {
        if (!stat.lock_exclusive && !stat.lock_shared) /* the first waiter for a permit */
            stat.lock_waiters_count += stat.lock_holders_count;
        else if (stat.lock_holders_count > c.holders_count)
            c.holders_count = stat.lock_holders_count;
        if (stat.lock_waiters_count > c.waiters_count && c.waiters_count > 0)
            c.waiters_count = stat.lock_waiters_count;
    }
    free(path);
    return c;
}

cJSON *claims_add_json(cJSON *array, struct claims claims)
{
    cJSON *object = lock_json(claims.lock->path, claims.lock);
    cJSON_AddItemToArray(array, object);
    json_add_u64(object, "holders_count", claims.holders_count);
    json_add_u64(object, "waiters_count", claims.waiters_count);
    return object;
}
