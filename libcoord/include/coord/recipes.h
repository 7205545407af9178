/* coord/recipes.h - locks by path: one, several at once, and semaphores (docs/use/locks.md).
 * <coord/coord.h> includes this header and states the conventions.
 *
 * These calls take paths, and create missing nodes with their parents. Each yields a coord_lock,
 * which coord_unlock releases and frees. @timeout_ms and the errors are as for
 * coord_lock_acquire_with: after an error, nothing stays held or queued. */
#ifndef COORD_RECIPES_H
#define COORD_RECIPES_H

#include <coord/coord.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { COORD_SEMAPHORE_LIMIT_MAX = 1000, COORD_LOCK_PATHS_MAX = 64 };

/* Acquires the lock of @path. A free lock takes one round trip, also if its node is missing.
 *
 * @options  may be NULL. With `transient`, the lock leaves no node behind. */
COORD_API COORD_MUST_USE coord_error coord_lock_path(coord_session *session, const char *path,
                                                     const coord_lock_options *options,
                                                     int64_t timeout_ms, coord_lock **ret_lock);

/* Acquires one of @limit permits. Callers are served first come, first served.
 *
 * A permit is the exclusive lock of the node "@path/permit-K-of-@limit", with its own sequencer.
 * A plain lock of @path itself stops admissions, and overtakes the waiters.
 * A Byzantine cell at feature level 4 answers COORD_ERR_UNSUPPORTED.
 * @limit    1 to COORD_SEMAPHORE_LIMIT_MAX. While a permit of another limit is held, the call
 *           returns COORD_ERR_INVALID, and the detail names both limits.
 * @options  may be NULL; `shared` is not allowed. */
COORD_API COORD_MUST_USE coord_error coord_semaphore_acquire(coord_session *session,
                                                             const char *path, uint32_t limit,
                                                             const coord_lock_options *options,
                                                             int64_t timeout_ms,
                                                             coord_lock **ret_lock);

/* Acquires the locks of all @paths, or none. They are acquired in bytewise order, so callers that
 * hold no other lock cannot deadlock. The earlier ones stay held while the call waits.
 *
 * @paths     @count different paths; 1 to COORD_LOCK_PATHS_MAX.
 * @options   for each of the locks; may be NULL.
 * @ret_lock  stands for all of them, and is lost when one of them is. coord_lock_sequencer gives
 *            the sequencer of @paths[0]. Only a single lock can be kept (coord_lock_keep). */
COORD_API COORD_MUST_USE coord_error coord_lock_acquire_all(coord_session *session,
                                                            const char *const *paths, size_t count,
                                                            const coord_lock_options *options,
                                                            int64_t timeout_ms,
                                                            coord_lock **ret_lock);
/* The sequencer of @paths[@index], valid as long as the lock; NULL beyond the last one. */
COORD_API const char *coord_lock_sequencer_at(const coord_lock *lock, size_t index);

/* The result has `lock`. */
COORD_API COORD_MUST_USE coord_error coord_semaphore_acquire_async(
    coord_session *session, const char *path, uint32_t limit, const coord_lock_options *options,
    int64_t timeout_ms, coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_lock_path_async(coord_session *session, const char *path,
                                                           const coord_lock_options *options,
                                                           int64_t timeout_ms,
                                                           coord_done_callback *done,
                                                           void *context);
COORD_API COORD_MUST_USE coord_error
coord_lock_acquire_all_async(coord_session *session, const char *const *paths, size_t count,
                             const coord_lock_options *options, int64_t timeout_ms,
                             coord_done_callback *done, void *context);

#ifdef __cplusplus
}
#endif
#endif
