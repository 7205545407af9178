/* coord/keeper.h - calls that outlive a session (docs/use/library.md).
 * <coord/coord.h> includes this header and states the conventions.
 *
 * A keeper replaces its session after each expiry, and any number of threads may share it. To end a
 * program, call coord_keeper_stop, wait for those threads, and call coord_keeper_close. */
#ifndef COORD_KEEPER_H
#define COORD_KEEPER_H

#include <coord/coord.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Opens a keeper with a client of its own. It returns at once, even if the cell is not running yet.
 *
 * @endpoints        as for coord_client_open. NULL reads the environment variable COORD_ENDPOINTS.
 * @client_options   NULL for the defaults. COORD_CLIENT_NO_WAIT is implied.
 * @session_options  NULL for the defaults.
 * @ret_keeper       free with coord_keeper_close(), which also closes the client.
 *
 * Returns COORD_OK, COORD_ERR_INVALID or COORD_ERR_UNSUPPORTED, as coord_client_open does. */
COORD_API COORD_MUST_USE coord_error
coord_keeper_connect(const char *endpoints, const coord_client_options *client_options,
                     const coord_session_options *session_options, coord_keeper **ret_keeper);

/* Does a leader's work. It must return when coord_lock_sleep fails, and may return the error of any
 * call. @lock is borrowed, so do not release it.
 *
 * The work must end by returning. If a C++ exception, a longjmp or the cancellation of its thread
 * leaves it, the process keeps the leadership until it exits. So catch exceptions inside. */
typedef coord_error coord_lead_callback(void *context, coord_lock *lock);

/* Campaigns on @path through every outage, and runs @work whenever it has won. It resigns only
 * after @work has returned. If the lock was lost by then, it campaigns again. The lock counts as
 * lost in the same cases as that of coord_keeper_lock, and also if @work returns:
 * - COORD_ERR_JEOPARDY, COORD_ERR_EXPIRED or COORD_ERR_STALE_SEQUENCER.
 * - COORD_ERR_CANCELLED without a stop, if the lock's session was killed.
 * - COORD_ERR_TIMEOUT, COORD_ERR_MAYBE_APPLIED or COORD_ERR_UNAVAILABLE without a stop or an
 *   interrupt, if the cell was unreachable during the failed call, or does not answer now.
 *
 * @value    @length bytes that are published with each election, such as an address.
 * @options  as for coord_campaign_with; may be NULL.
 * @work     runs in the calling thread, and may block.
 *
 * Returns the result of @work if that has returned without a loss or a stop. Otherwise it returns:
 *   COORD_ERR_CANCELLED   the keeper was stopped or closed. An error of @work takes precedence,
 *                         unless the lock was lost or the stop has interrupted the failed call.
 *   COORD_ERR_PERMISSION  the cell refuses the campaign. The same goes for the other errors of
 *                         coord_campaign_with that no outage or overload explains. */
COORD_API COORD_MUST_USE coord_error coord_lead(coord_keeper *keeper, const char *path,
                                                const void *value, size_t length,
                                                const coord_lock_options *options,
                                                coord_lead_callback *work, void *context);

/* Acquires the lock of @path in the keeper's session. If that session expires during the wait, the
 * call goes on in the next one. Threads exclude each other, and the lock is not reentrant.
 *
 * The lock also counts as lost once only a sixth of the lease is left, which is the time that the
 * work has to stop. That is final: coord_lock_lost stays true, and coord_lock_safe_ms counts down.
 *
 * @options     as for coord_lock_path; may be NULL.
 * @timeout_ms  limits the whole call. 0 tries once, and COORD_FOREVER waits without a limit.
 * @ret_lock    free with coord_unlock(). Until then, coord_keeper_close does not end its session.
 *
 * Returns COORD_OK, or the errors of coord_keeper_borrow and coord_lock_path, but never
 * COORD_ERR_EXPIRED. */
COORD_API COORD_MUST_USE coord_error coord_keeper_lock(coord_keeper *keeper, const char *path,
                                                       const coord_lock_options *options,
                                                       int64_t timeout_ms, coord_lock **ret_lock);

/* Sleeps under a lock, and wakes at once when the work must stop. It accepts any lock.
 *
 * @sleep_ms  0 only checks the lock, and COORD_FOREVER waits for a loss or a stop.
 *
 * Returns COORD_OK if the time has passed and the lock is safe for more than a sixth of the lease,
 * which is 2 s by default. Otherwise it returns:
 *   COORD_ERR_NOT_HELD   the lock is lost, as coord_lock_lost says.
 *   COORD_ERR_JEOPARDY   less time is left, but the lock may become safe again. The locks of
 *                        coord_lead and coord_keeper_lock are lost instead.
 *   COORD_ERR_CANCELLED  the keeper was stopped or closed, or the session's calls were ended. */
COORD_API COORD_MUST_USE coord_error coord_lock_sleep(const coord_lock *lock, int64_t sleep_ms);

/* Returns the session that holds a lock, for reads and writes under that lock. For a lock of
 * coord_lead or coord_keeper_lock, it is valid as long as the lock. Returns NULL for NULL. */
COORD_API coord_session *coord_lock_session(const coord_lock *lock);

/* A task is a followed node, an observed election or a registration. */
typedef struct coord_task coord_task;

/* A node and its direct children at one revision. It is valid during the callback. */
typedef struct coord_view {
    size_t size;
    const char *path;
    uint64_t revision;
    bool exists;
    coord_stat stat;   /* all 0 if the node is missing */
    const void *value; /* `length` bytes and a NUL; "" if the node is missing */
    size_t length;
    const coord_child *children; /* sorted bytewise by name */
    size_t children_count;
} coord_view;
/* Runs in a thread of the library. It must not block, and must copy what it wants to keep. */
typedef void coord_view_callback(void *context, const coord_view *view);

/* Follows a node or a folder through every outage. @callback gets the node's value and its direct
 * children with theirs, first as they are and then after each change. The node need not exist.
 * Changes in quick succession may come as one, and a view may be repeated. The latest always comes.
 * A stat's fields on locks and on grandchildren may be as old as that node's last write.
 *
 * The call returns at once, even if the cell is not running yet. The keeper sets the task up again
 * in each session. It retries every refusal, such as a missing right or the limits of
 * coord_children_get, and reports it as coord_keeper_on_retry says.
 *
 * @context   must stay valid until the task or the keeper is closed.
 * @ret_task  free with coord_task_close(). With NULL, the task lasts until the keeper is closed.
 *
 * Returns COORD_OK, or:
 *   COORD_ERR_INVALID    an argument is invalid.
 *   COORD_ERR_QUOTA      the keeper has 1024 tasks.
 *   COORD_ERR_CANCELLED  the keeper or its client is being closed. */
COORD_API COORD_MUST_USE coord_error coord_keeper_follow(coord_keeper *keeper, const char *path,
                                                         coord_view_callback *callback,
                                                         void *context, coord_task **ret_task);

/* Observes an election through every outage. @callback gets the current leader and every later one,
 * as with coord_observe. The first report also comes if nobody leads; its `value` is then NULL.
 * After a new session, a report has `missed` set, unless the same leader still leads.
 *
 * The call returns at once. Retries, @ret_task and the errors are as for coord_keeper_follow. */
COORD_API COORD_MUST_USE coord_error coord_keeper_observe(coord_keeper *keeper, const char *path,
                                                          coord_leader_callback *callback,
                                                          void *context, coord_task **ret_task);

/* Keeps an ephemeral node at @path through every outage, and creates its missing ancestors. The
 * keeper creates the node again after an expiry or a deletion. If the path is taken, as by the node
 * of a crashed predecessor, the keeper reports that and waits until that node has gone.
 *
 * @value  @length bytes, such as an address; they are copied.
 *
 * The call returns at once, and coord_task_error tells when the node exists. Retries, @ret_task and
 * the errors are as for coord_keeper_follow, with COORD_ERR_TOO_LARGE for @value. */
COORD_API COORD_MUST_USE coord_error coord_keeper_register(coord_keeper *keeper, const char *path,
                                                           const void *value, size_t length,
                                                           coord_task **ret_task);

/* Tells whether a task is current. It does not block, and a callback may call it.
 *
 * Returns COORD_OK if the session is safe, and the task has reported the present state or created
 * its node in that session. Otherwise coord_error_detail() has the reason for:
 *   COORD_ERR_UNAVAILABLE  the keeper has no session, or the task is not set up in it yet. Or the
 *                          task has waited half a lease for an update, as under a rate quota.
 *   COORD_ERR_JEOPARDY     the lease was not renewed in time, so changes may be missing.
 *   COORD_ERR_NODE_EXISTS  another node has the path of a registration.
 *   COORD_ERR_PERMISSION   the cell refuses the task. Other refusals are returned likewise.
 *   COORD_ERR_CANCELLED    the keeper or its client is closed. */
COORD_API coord_error coord_task_error(const coord_task *task);

/* Ends a task and frees it. It waits for a running callback of the task, unless a callback calls
 * it, and none runs afterwards. The node of a registration is deleted in the background.
 *
 * A task goes on after coord_keeper_stop, and ends with coord_keeper_close. Its handle must still
 * be closed, before or after. */
COORD_API void coord_task_close(coord_task *task);

/* Waits until the keeper has a session, and lends it to the caller. The pointer stays valid even if
 * the session expires. Its calls then return COORD_ERR_EXPIRED, and you can borrow the next one.
 *
 * @ret_session  give it back with coord_keeper_return(), and do not close it.
 *
 * Returns COORD_OK, or:
 *   COORD_ERR_UNAVAILABLE  the keeper had no session in time; the detail says why.
 *   COORD_ERR_CANCELLED    the keeper was stopped or closed. */
COORD_API COORD_MUST_USE coord_error coord_keeper_borrow(coord_keeper *keeper, int64_t deadline_ms,
                                                         coord_session **ret_session);
/* Gives back a session of coord_keeper_borrow. Call it once for each loan, after all work under the
 * locks that you took in it. It accepts NULL, and does not block. */
COORD_API void coord_keeper_return(coord_session *session);

/* Tells all users of a keeper to stop. A signal handler may call it, until the keeper is closed.
 *
 * From then on, coord_lead, coord_keeper_lock, coord_keeper_borrow and coord_lock_sleep return
 * COORD_ERR_CANCELLED. The session is interrupted as by coord_session_interrupt. Locks stay held
 * until they are released.
 *
 * For a last write, the work calls coord_session_resume and then writes. Resume only after this
 * function has returned, or after coord_lock_sleep has returned COORD_ERR_CANCELLED. So a handler
 * that also sets a flag for other threads sets it last.
 *
 * A later coord_keeper_close waits at most 0.4 s and three round trips for the cell. */
COORD_API void coord_keeper_stop(coord_keeper *keeper);

/* Closes the current session like coord_session_close, and frees the keeper unless @deadline_ms
 * is invalid. No callback runs afterwards.
 *
 * It first stops the users of coord_lead, coord_keeper_lock and coord_keeper_borrow, and waits for
 * their locks and sessions. If one is still in use at the deadline, it returns COORD_ERR_LOCK_HELD.
 * The session then lives on, with its calls and watches, until the last one is given back. */
COORD_API coord_error coord_keeper_close(coord_keeper *keeper, int64_t deadline_ms);

/* Receives each session of a keeper. Start the calls for the program's ephemeral nodes, watches
 * and locks here, and free the handles of the previous session. Must not block. */
typedef void coord_start_callback(void *context, coord_session *session);
/* Keeps a session open. Returns at once, opens a session in the background, and opens another
 * after each expiry, retrying without a limit. @start runs for each, once the cell has removed the
 * previous session with its ephemeral nodes and locks.
 *
 * The keeper owns the sessions; do not close them. Each is valid until @start has returned for the
 * next one, or until the keeper is closed. Other threads use coord_keeper_borrow.
 * @options  as for coord_session_open, with its callbacks; deadline_ms limits each attempt. */
COORD_API COORD_MUST_USE coord_error coord_keeper_open(coord_client *client,
                                                       const coord_session_options *options,
                                                       coord_start_callback *start, void *context,
                                                       coord_keeper **ret_keeper);
/* COORD_OK from each @start until that session expires. Otherwise why the keeper has no session,
 * with coord_error_detail(): the result of its last attempt, such as a refused certificate. For
 * logs and health checks. Does not block. */
COORD_API coord_error coord_keeper_error(coord_keeper *keeper);

/* Hears of a failure that a keeper retries. @detail is valid during the call. It must not block. */
typedef void coord_retry_callback(void *context, coord_error error, const char *detail);

/* Reports the failures that a keeper retries, such as an unknown cell or a refused certificate.
 *
 * @callback  NULL writes them to stderr, and repeats the same line only once a minute. That is the
 *            default once the keeper has been used for coord_lead, coord_keeper_lock,
 *            coord_keeper_borrow or a task.
 * @context   must stay valid until the keeper is closed. */
COORD_API void coord_keeper_on_retry(coord_keeper *keeper, coord_retry_callback *callback,
                                     void *context);

#ifdef __cplusplus
}
#endif
#endif
