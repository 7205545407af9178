/* history_page.h - selects the events of a path from the history, one page at a time. */
#ifndef COORD_STATE_HISTORY_PAGE_H
#define COORD_STATE_HISTORY_PAGE_H

#include "coord/v1/coord.pb-c.h"
#include "coordd/state/state.h"
#include "libcoord/base/arena.h"

enum { HISTORY_PAGE_SCAN_MAX = 4096 }; /* a page ends after this many events have been examined */

/* Returns one page of the past events that `asked` selects; its path must be valid. The page
 * borrows from the arena and the state. It has only nodes that `principal` may read, or all if that
 * is NULL. */
Coord__V1__HistoryPage *history_page(const struct state *s, const char *principal,
                                     const Coord__V1__GetHistory *asked, struct arena *arena);

#endif
