/* by_path.h - acquires locks by their paths, for the recipes. */
#ifndef LIBCOORD_BY_PATH_H
#define LIBCOORD_BY_PATH_H

#include "libcoord/src/ops/ops.h"

/* Checks the arguments and begins the call. Fills *ret_wish for a withheld lock. */
coord_error by_path_begin(struct call *c, coord_session *session, const coord_lock_options *options,
                          int64_t timeout_ms, struct lock_wish *ret_wish);
/* Acquires the lock of `path` as c->result.lock, and creates the node if it is missing. c->state
 * begins with the struct lock_wish. Replaces c->node. */
coord_error by_path_acquire(struct call *c, const char *path);
/* Takes the lock out of c->result. */
struct coord_lock *by_path_take(struct call *c);
/* Releases one withheld lock in the background, and frees it. Accepts NULL. */
void by_path_drop(struct coord_lock *lock);

#endif
