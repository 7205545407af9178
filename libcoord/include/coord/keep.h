/* coord/keep.h - locks that outlive their session (docs/use/locks.md).
 * <coord/coord.h> includes this header and states the conventions. */
#ifndef COORD_KEEP_H
#define COORD_KEEP_H

#include <coord/coord.h>

#ifdef __cplusplus
extern "C" {
#endif

#define COORD_KEEP_MS_MAX    (INT64_C(30) * 24 * 60 * 60 * 1000)
#define COORD_NOTE_BYTES_MAX 256

/* Hands a lock over to the cell, which holds it for @keep_ms from now. Like coord_unlock, it frees
 * @lock whatever the result; a lock that is not kept is released. See also COORD_TO_KEEP.
 *
 * @note           UTF-8 for listings, or NULL.
 * @ret_sequencer  names the kept lock; free it with coord_free. It differs from the sequencer of
 *                 @lock only if the lock is shared. May be NULL.
 *
 * Returns COORD_OK, COORD_ERR_NOT_HELD (taken by force), COORD_ERR_EPHEMERAL or COORD_ERR_QUOTA.
 * After COORD_ERR_MAYBE_APPLIED or COORD_ERR_EXPIRED, coord_locks shows whether it is kept. */
COORD_API COORD_MUST_USE coord_error coord_lock_keep(coord_lock *lock, int64_t keep_ms,
                                                     const char *note, int64_t deadline_ms,
                                                     char **ret_sequencer);
/* Moves the end of a kept lock to @keep_ms from now. A @keep_ms of 0 repeats the last duration, and
 * an empty or NULL @note keeps the note. Any session may call it. Returns COORD_ERR_STALE_SEQUENCER
 * if the lock has ended, and COORD_ERR_LOCK_HELD if it is held but not kept. */
COORD_API COORD_MUST_USE coord_error coord_kept_renew(coord_session *session, const char *sequencer,
                                                      int64_t keep_ms, const char *note,
                                                      int64_t deadline_ms);
/* Releases a kept lock. The errors are those of coord_kept_renew. */
COORD_API COORD_MUST_USE coord_error coord_kept_release(coord_session *session,
                                                        const char *sequencer, int64_t deadline_ms);

/* The result has `sequencer`. */
COORD_API COORD_MUST_USE coord_error coord_lock_keep_async(coord_lock *lock, int64_t keep_ms,
                                                           const char *note, int64_t deadline_ms,
                                                           coord_done_callback *done,
                                                           void *context);
COORD_API COORD_MUST_USE coord_error coord_kept_renew_async(coord_session *session,
                                                            const char *sequencer, int64_t keep_ms,
                                                            const char *note, int64_t deadline_ms,
                                                            coord_done_callback *done,
                                                            void *context);
COORD_API COORD_MUST_USE coord_error coord_kept_release_async(coord_session *session,
                                                              const char *sequencer,
                                                              int64_t deadline_ms,
                                                              coord_done_callback *done,
                                                              void *context);

typedef struct coord_kept {
    char *sequencer, *principal, *note;
    uint64_t until_ms; /* Unix time, for display; the holder's lease_left_ms decides */
} coord_kept;
struct coord_lock_info;
/* The terms of lock->holders[index], or NULL if that holder is not kept. @lock is part of a listing
 * from coord_locks, which owns the result. */
COORD_API const coord_kept *coord_lock_info_kept(const struct coord_lock_info *lock, size_t index);

#ifdef __cplusplus
}
#endif
#endif
