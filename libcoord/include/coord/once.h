/* coord/once.h - a job that runs once for each tick (docs/reference/scheduled-jobs.md).
 * <coord/coord.h> includes this header and states the conventions.
 *
 * A tick is one scheduled time of a job, in Unix milliseconds. The job's node is its lock, and its
 * content records the last finished tick. */
#ifndef COORD_ONCE_H
#define COORD_ONCE_H

#include <coord/coord.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Set either period_ms or tick_ms. */
typedef struct coord_once_options {
    size_t size;
    int64_t period_ms;   /* the ticks are its multiples; at most 366 days */
    int64_t tick_ms;     /* the tick itself; at most a day ahead of the clock */
    int64_t deadline_ms; /* of each step but the wait for the lock; default 30000 */
    uint32_t delay_ms;   /* the lock delay, as in coord_lock_options */
} coord_once_options;
#define COORD_ONCE_OPTIONS_INIT                    \
    {                                              \
        sizeof(coord_once_options), 0, 0, 30000, 0 \
    }

typedef enum coord_once_outcome {
    COORD_ONCE_SKIPPED = 0,  /* the work was not called */
    COORD_ONCE_FINISHED = 1, /* the work has finished, and its tick is recorded */
    COORD_ONCE_FAILED = 2,   /* the work returned false, so the tick is still due */
} coord_once_outcome;

/* Does the work of a tick, and returns whether it has finished. It must stop and return false
 * before coord_lock_safe_ms runs out. @lock is borrowed. */
typedef bool coord_work_callback(void *context, coord_lock *lock, int64_t tick_ms);

/* Runs @work under the lock of @path, unless a replica has finished this tick or a later one.
 * The tick is recorded only if @work returns true and the lock is still held. If the process dies
 * between the two, another replica repeats the work. While deadline_ms has its default value, the
 * record waits through an outage for as long as the session lives.
 *
 * @timeout_ms   of the wait for the lock. With 0, the call skips the tick if the lock is held.
 * @work         runs in the calling thread, and may block.
 * @ret_outcome  may be NULL.
 *
 * Returns COORD_OK, the errors of coord_lock_path, coord_once_check and coord_once_record, or:
 *   COORD_ERR_NOT_HELD  the lock was lost, and the tick is not recorded.
 *
 * It has no asynchronous form. An event loop calls those three functions instead. */
COORD_API COORD_MUST_USE coord_error coord_once(coord_session *session, const char *path,
                                                const coord_once_options *options,
                                                int64_t timeout_ms, coord_work_callback *work,
                                                void *context, coord_once_outcome *ret_outcome);

/* Tells the holder of a job's lock which tick is due. It changes nothing.
 *
 * @sequencer    of the exclusive lock of the job's node.
 * @period_ms    as in coord_once_options, like @tick_ms. One of the two is 0.
 * @called_ms    the Unix time before the wait for the lock.
 * @ret_tick_ms  the tick to work for, or 0 if the work must be skipped.
 *
 * Returns COORD_OK, or:
 *   COORD_ERR_INVALID     also if the node holds other content than a record, or a record from
 *                         the future. The detail says what to do.
 *   COORD_ERR_PERMISSION  the caller could not record the tick, which needs the right `write`. */
COORD_API COORD_MUST_USE coord_error coord_once_check(coord_session *session, const char *sequencer,
                                                      int64_t period_ms, int64_t tick_ms,
                                                      int64_t called_ms, int64_t deadline_ms,
                                                      int64_t *ret_tick_ms);

/* Records that the work of a tick has finished. It is safe to repeat.
 *
 * @sequencer  as for coord_once_check, like @called_ms.
 * @tick_ms    the result of coord_once_check.
 *
 * Returns COORD_OK, the errors of coord_set, or:
 *   COORD_ERR_STALE_SEQUENCER  the lock is lost, or another call has recorded this tick or a
 *                              later one. */
COORD_API COORD_MUST_USE coord_error coord_once_record(coord_session *session,
                                                       const char *sequencer, int64_t tick_ms,
                                                       int64_t called_ms, int64_t deadline_ms);

/* The result has `tick_ms`. */
COORD_API COORD_MUST_USE coord_error coord_once_check_async(
    coord_session *session, const char *sequencer, int64_t period_ms, int64_t tick_ms,
    int64_t called_ms, int64_t deadline_ms, coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_once_record_async(coord_session *session,
                                                             const char *sequencer, int64_t tick_ms,
                                                             int64_t called_ms, int64_t deadline_ms,
                                                             coord_done_callback *done,
                                                             void *context);

#ifdef __cplusplus
}
#endif
#endif
