/* past.h - puts the cell's history of changes and grants into JSON, newest first. */
#ifndef CONSOLE_PAST_H
#define CONSOLE_PAST_H

#include <coord/coord.h>

#include "tools/common/json.h"

enum {
    PAST_CHANGES_COUNT_MAX = 200, /* `next` tells of older ones */
    PAST_HOLDERS_COUNT_MAX = 20,  /* the same */
    PAST_VALUE_BYTES_MAX = 200,   /* a longer value is cut */
    PAST_SEARCH_MS = 3000,        /* then a page ends early */
};

/* Both add `changes` and `next`, which is the `after` of the next page, or 0. They leave `changes`
 * out if the cell keeps no history. */
coord_error past_add_changes(cJSON *out, coord_session *reader, const char *path, uint64_t after,
                             int64_t deadline_ms);
coord_error past_add_holders(cJSON *out, coord_session *reader, const char *path,
                             int64_t deadline_ms);

#endif
