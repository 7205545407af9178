/* coord/history.h - the recent changes of a node or a subtree (docs/use/data.md).
 * <coord/coord.h> includes this header and states the conventions. */
#ifndef COORD_HISTORY_H
#define COORD_HISTORY_H

#include <coord/coord.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct coord_past_event {
    uint64_t revision;
    uint64_t time_ms;      /* Unix time on the leader; 0 if it is unknown */
    coord_event_kind kind; /* CREATED, CONTENT, DELETED, LOCK_HELD or LOCK_FREE */
    char *path;
} coord_past_event;

typedef struct coord_history_page {
    coord_past_event *events; /* oldest first */
    size_t count;             /* may be 0 although more pages follow */
    uint64_t revision;        /* of the page */
    uint64_t floor;           /* the cell has dropped the events up to this revision */
    uint64_t last_revision;   /* with last_index: the last event that was examined */
    uint32_t last_index;
    bool more;
} coord_history_page;

/* Lists the events that the cell still has for @path, which need not exist, and with @subtree for
 * its descendants.
 * @after     the previous page, or NULL. Events may be missing between the two if the new `floor`
 *            has reached its `last_revision`.
 * @ret_page  free with coord_history_page_free(). */
COORD_API COORD_MUST_USE coord_error coord_history(coord_session *session, const char *path,
                                                   bool subtree, const coord_history_page *after,
                                                   int64_t deadline_ms,
                                                   coord_history_page **ret_page);
COORD_API COORD_MUST_USE coord_error coord_history_async(coord_session *session, const char *path,
                                                         bool subtree,
                                                         const coord_history_page *after,
                                                         int64_t deadline_ms,
                                                         coord_done_callback *done, void *context);
COORD_API void coord_history_page_free(coord_history_page *page);

#ifdef __cplusplus
}
#endif
#endif
