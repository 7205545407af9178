/* claims.c - see claims.h. */
#include "tools/common/claims.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/permit.h"
#include "tools/common/memory.h"
#include "tools/common/walk.h"

enum { LISTED_MIN = 256 };      /* a leader of any release lists so many of each kind */
enum { PERMITS_NAMED_MAX = 4 }; /* the others are counted */
enum { PART_BYTES = 1500 };     /* a path, a host and some words */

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

bool claims_is_permit_of(const char *path, const char *gate)
{
    size_t length = strcmp(gate, "/") == 0 ? 0 : strlen(gate);
    return strncmp(path, gate, length) == 0 && path[length] == '/' &&
           permit_of_name(slice_of_string(path + length + 1)).limit != 0;
}

/* Appends to *text, which may be NULL. */
static void append(char **text, const char *more)
{
    char *longer = memory_join(*text != NULL ? *text : "", *text != NULL ? ", " : "", more);
    free(*text);
    *text = longer;
}

char *claims_name_permit_holders(coord_session *reader, const char *gate, int64_t deadline_ms)
{
    char *address = walk_address(gate), *text = NULL, part[PART_BYTES];
    coord_lock_listing *page = NULL;
    size_t count = 0;
    coord_error error = coord_locks(reader, address, gate, PERMITS_MAX, deadline_ms, &page);
    for (size_t i = 0; error == COORD_OK && i < page->count; i++) {
        const coord_lock_info *l = &page->locks[i];
        if (l->holders_count == 0 || !claims_is_permit_of(l->path, gate) ||
            count++ >= PERMITS_NAMED_MAX)
            continue;
        snprintf(part, sizeof(part), "%s is held by session %" PRIu64 " (%s, pid %" PRIu32 ")",
                 l->path, l->holders[0].session, l->holders[0].host, l->holders[0].pid);
        append(&text, part);
    }
    if (count > PERMITS_NAMED_MAX) {
        snprintf(part, sizeof(part), "and %zu more", count - PERMITS_NAMED_MAX);
        append(&text, part);
    }
    coord_lock_listing_free(page);
    free(address);
    return text;
}
