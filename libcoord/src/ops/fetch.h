/* fetch.h - lets the tools and Python follow large values on the stream of stale reads, by the rule
 * of session/fetch_rule.h. */
#ifndef LIBCOORD_OPS_FETCH_H
#define LIBCOORD_OPS_FETCH_H

#include <coord/coord.h>

#include "libcoord/src/session/fetch_rule.h"

/* Has the result of coord_get_async, but takes a large content from the stream. */
coord_error fetch_get_async(coord_session *session, const char *path, int64_t deadline_ms,
                            coord_done_callback *done, void *context);
/* Opens a watch as coord_watch_open_with_async does. But an event that has its stat may lack a
 * value above FETCH_INLINE_BYTES_MAX. */
coord_error fetch_watch_async(coord_session *session, const char *path,
                              const coord_watch_options *options, coord_watch_callback *callback,
                              int64_t deadline_ms, coord_done_callback *done, void *context);
/* Returns false if the caller should ask the leader for so many values. */
bool fetch_may_serve(coord_session *session, size_t values_count);
/* Returns the wanted content of a node, for free(). Returns NULL if the caller must ask the
 * leader. */
char *fetch_content(coord_session *session, const char *path, struct fetch_value wanted,
                    int64_t deadline_ms);

#endif
