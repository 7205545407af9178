/* elections.h - finds the elections among the locks of a subtree.
 *
 * The handles in a listing tell plain locks apart, so those cost no request. The values of the
 * leaders in a listing are read all at once. */
#ifndef CONSOLE_ELECTIONS_H
#define CONSOLE_ELECTIONS_H

#include "tools/common/json_forms.h"

enum {
    ELECTIONS_PAGE_COUNT_MAX = 50, /* `next` tells of further ones */
    ELECTIONS_SEARCH_MS = 3000,    /* then a page ends early */
};

/* Adds `locks`, which are the elections behind `after` (may be NULL) that have a leader or a
 * candidate, and `next`. An election with a leader has its value as `content`. */
coord_error elections_add_json(cJSON *out, coord_session *reader, const char *path,
                               const char *after, int64_t deadline_ms);

#endif
