/* coord/async.h - the asynchronous forms of the calls.
 * <coord/coord.h> includes this header and states the conventions. */
#include <coord/coord.h> /* before the guard, because the headers that it includes need this one */

#ifndef COORD_ASYNC_H
#define COORD_ASYNC_H

#ifdef __cplusplus
extern "C" {
#endif

/* ---- asynchronous calls ---- */

/* Every call that waits for the cell has a form NAME_async that returns at once, except coord_once
 * and the calls of keeper.h other than coord_keeper_close. It takes the arguments of NAME without
 * the `ret_` ones, then
 * @done and @context. coord_set_async states the rules for all of them. @done never runs inside the
 * function that starts the call. The forms for watches and observers have one @context for both
 * callbacks. */

/* The limit per session for asynchronous calls whose callback has not started. The limit of 1024
 * writes in flight, including blocking ones, applies as well. */
enum { COORD_ASYNC_MAX = 1024 };

/* The result of an asynchronous call. Fields that the call does not yield are 0. The data is
 * valid during the callback. */
typedef struct coord_result {
    size_t size;
    coord_error error;
    const char *detail;  /* as coord_error_detail, never NULL */
    const void *content; /* of a successful read: `length` bytes and a NUL */
    size_t length;
    coord_stat stat;       /* of the node; stat.size is 0 if there is none */
    uint64_t revision;     /* of the result; 0 if no server answered */
    const char *path;      /* of a sequential node */
    const char *sequencer; /* of coord_leader_async, whose value is `content` */
    const coord_listing *listing;
    const coord_children *children;
    const struct coord_lock_listing *locks;
    const struct coord_session_listing *sessions;
    const struct coord_status *status;
    const struct coord_member_list *members;
    const coord_txn_result *txn; /* also after a failure, if the cell named the part */
    coord_command_end end;
    /* The application owns these handles, and frees them as after the blocking call. */
    coord_session *session;
    coord_node *node;
    coord_lock *lock;
    coord_election *election;
    coord_watch *watch;
    coord_observer *observer;
    /* Not a handle: valid until the callback returns. */
    const struct coord_quota_listing *quotas;
    const struct coord_history_page *history;
    const struct coord_acl_listing *acls;
    const struct coord_cell_listing *cells;
    const struct coord_activity *activity;
    const struct coord_znode *znode;
    const struct coord_evidence *evidence;
    int64_t tick_ms; /* of coord_once_check_async. */
    const struct coord_change_page *changes;
    const struct coord_past_page *past;
    const struct coord_history_limits *history_limits;
} coord_result;

/* May start other asynchronous calls. Must not block. */
typedef void coord_done_callback(void *context, const coord_result *result);

/* Starts a coord_set() and returns at once. Copies all arguments, including the content.
 *
 * @deadline_ms  at the deadline, @done gets COORD_ERR_TIMEOUT if nothing was sent, and
 *               COORD_ERR_MAYBE_APPLIED otherwise.
 * @done         called exactly once if this returns COORD_OK, and never otherwise: with the
 *               answer, at the deadline, when the session expires, or at the latest before
 *               coord_session_close() or coord_client_close() returns (COORD_ERR_CANCELLED or
 *               _EXPIRED if it was not applied, COORD_ERR_MAYBE_APPLIED or _EXPIRED if that is
 *               unknown). coord_session_cancel() affects it like a blocking call.
 *
 * Returns COORD_OK if the write is in flight. After these errors nothing was changed:
 *   COORD_ERR_INVALID, _TOO_LARGE  as for coord_set().
 *   COORD_ERR_THROTTLED            too many calls are in flight; continue from a callback.
 *   COORD_ERR_EXPIRED, _CANCELLED  the session has ended or is closing.
 *
 * If an overloaded cell refuses the write, @done gets COORD_ERR_THROTTLED at once. The library
 * does not retry, because later writes may already have been applied; retry if their order does
 * not matter. The library limits its sending rate to what the cell accepts, and a write that is
 * still queued at its deadline also gets COORD_ERR_THROTTLED.
 *
 * A session's writes take effect in the order of the calls. They are batched, so more calls in
 * flight give more throughput. May be called from a callback. */
COORD_API COORD_MUST_USE coord_error coord_set_async(coord_session *session, const char *path,
                                                     const void *content, size_t length,
                                                     const coord_write_options *options,
                                                     int64_t deadline_ms, coord_done_callback *done,
                                                     void *context);
/* Starts a coord_get() and returns at once. Works like coord_set_async(), except that an
 * unanswered read gets COORD_ERR_TIMEOUT or COORD_ERR_THROTTLED, and only at its deadline. */
COORD_API COORD_MUST_USE coord_error coord_get_async(coord_session *session, const char *path,
                                                     int64_t deadline_ms, coord_done_callback *done,
                                                     void *context);

/* Cancels the session's asynchronous calls that were started with @context, as
 * coord_session_cancel would. Each still gets its @done, so @context must stay valid until then.
 * A result that has already arrived is delivered, except that an undelivered grant is released.
 * Open watches and held locks are not affected. Does not wait. */
COORD_API void coord_cancel(coord_session *session, const void *context);
/* Like coord_cancel, for all sessions of the client and for the calls that take a coord_client. */
COORD_API void coord_client_cancel(coord_client *client, const void *context);

/* Sessions. */
COORD_API COORD_MUST_USE coord_error coord_session_open_async(coord_client *client,
                                                              const coord_session_options *options,
                                                              coord_done_callback *done,
                                                              void *context);
COORD_API COORD_MUST_USE coord_error
coord_session_attach_async(coord_client *client, const coord_session_options *options, uint64_t id,
                           const void *secret, coord_done_callback *done, void *context);

/* Reads. */
COORD_API COORD_MUST_USE coord_error coord_get_with_async(coord_session *session, const char *path,
                                                          const coord_read_options *options,
                                                          int64_t deadline_ms,
                                                          coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_get_stale_async(coord_client *client, const char *path,
                                                           int64_t deadline_ms,
                                                           coord_done_callback *done,
                                                           void *context);
COORD_API COORD_MUST_USE coord_error coord_stat_get_async(coord_session *session, const char *path,
                                                          int64_t deadline_ms,
                                                          coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_stat_get_with_async(
    coord_session *session, const char *path, const coord_read_options *options,
    int64_t deadline_ms, coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_list_async(coord_session *session, const char *path,
                                                      const char *after, uint32_t limit,
                                                      int64_t deadline_ms,
                                                      coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_list_with_async(coord_session *session, const char *path,
                                                           const char *after, uint32_t limit,
                                                           const coord_read_options *options,
                                                           int64_t deadline_ms,
                                                           coord_done_callback *done,
                                                           void *context);
COORD_API COORD_MUST_USE coord_error coord_list_stale_async(coord_client *client, const char *path,
                                                            const char *after, uint32_t limit,
                                                            int64_t deadline_ms,
                                                            coord_done_callback *done,
                                                            void *context);
COORD_API COORD_MUST_USE coord_error coord_children_get_async(coord_session *session,
                                                              const char *path, int64_t deadline_ms,
                                                              coord_done_callback *done,
                                                              void *context);

/* Writes. The transaction may be changed or freed as soon as the function returns. */
COORD_API COORD_MUST_USE coord_error coord_create_async(coord_session *session, const char *path,
                                                        const void *content, size_t length,
                                                        const coord_write_options *options,
                                                        int64_t deadline_ms,
                                                        coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error
coord_create_sequential_async(coord_session *session, const char *path, const void *content,
                              size_t length, const coord_write_options *options,
                              int64_t deadline_ms, coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_delete_async(coord_session *session, const char *path,
                                                        const coord_write_options *options,
                                                        int64_t deadline_ms,
                                                        coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_txn_commit_async(coord_txn *txn, int64_t deadline_ms,
                                                            coord_done_callback *done,
                                                            void *context);

/* Handles. A handle may be closed while its calls are in flight. */
COORD_API COORD_MUST_USE coord_error coord_open_async(coord_session *session, const char *path,
                                                      uint32_t flags, int64_t deadline_ms,
                                                      coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_node_get_async(coord_node *node, int64_t deadline_ms,
                                                          coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_node_delete_async(coord_node *node, int64_t deadline_ms,
                                                             coord_done_callback *done,
                                                             void *context);

/* Locks and elections. The lease is checked right before @done receives a lock, and the loss of
 * a lock is never reported before its grant. */
COORD_API COORD_MUST_USE coord_error
coord_lock_acquire_with_async(coord_node *node, const coord_lock_options *options,
                              int64_t timeout_ms, coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_lock_adopt_async(coord_node *node, uint64_t handle,
                                                            int64_t deadline_ms,
                                                            coord_done_callback *done,
                                                            void *context);
COORD_API COORD_MUST_USE coord_error coord_check_sequencer_async(coord_session *session,
                                                                 const char *sequencer,
                                                                 int64_t deadline_ms,
                                                                 coord_done_callback *done,
                                                                 void *context);
COORD_API COORD_MUST_USE coord_error
coord_campaign_with_async(coord_session *session, const char *path, const void *value,
                          size_t length, const coord_lock_options *options, int64_t timeout_ms,
                          coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_leader_async(coord_session *session, const char *path,
                                                        int64_t deadline_ms,
                                                        coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_command_wait_async(coord_command *command,
                                                              int64_t deadline_ms,
                                                              coord_done_callback *done,
                                                              void *context);

/* Watches. @context goes to both callbacks, and @callback may run before @done. */
COORD_API COORD_MUST_USE coord_error coord_watch_open_with_async(
    coord_session *session, const char *path, const coord_watch_options *options,
    coord_watch_callback *callback, int64_t deadline_ms, coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_observe_async(coord_session *session, const char *path,
                                                         coord_leader_callback *callback,
                                                         int64_t deadline_ms,
                                                         coord_done_callback *done, void *context);

/* These free their object like the blocking forms; do not use it afterwards. They are never
 * throttled, and @done may be NULL. They return an error only for a NULL object, after a fork, or
 * if the session or client is already closed. The @done of a close is the last callback of the
 * session. A node handle can acquire again from the @done of its unlock on. An unlock without @done
 * and without waiters may take 2 ms longer, to share a log entry with the next write. */
COORD_API coord_error coord_unlock_async(coord_lock *lock, int64_t deadline_ms,
                                         coord_done_callback *done, void *context);
COORD_API coord_error coord_resign_async(coord_election *election, int64_t deadline_ms,
                                         coord_done_callback *done, void *context);
COORD_API coord_error coord_session_close_async(coord_session *session, int64_t deadline_ms,
                                                coord_done_callback *done, void *context);
COORD_API coord_error coord_keeper_close_async(coord_keeper *keeper, int64_t deadline_ms,
                                               coord_done_callback *done, void *context);

/* ---- other spellings ---- */

/* Prefer coord_set_async. */
COORD_API COORD_MUST_USE coord_error coord_node_set_async(coord_node *node, const void *content,
                                                          size_t length,
                                                          const coord_write_options *options,
                                                          int64_t deadline_ms,
                                                          coord_done_callback *done, void *context);
/* Prefer coord_lock_acquire_with_async. */
COORD_API COORD_MUST_USE coord_error coord_lock_acquire_async(coord_node *node, int64_t timeout_ms,
                                                              coord_done_callback *done,
                                                              void *context);
COORD_API COORD_MUST_USE coord_error coord_trylock_async(coord_node *node, int64_t deadline_ms,
                                                         coord_done_callback *done, void *context);
COORD_API COORD_MUST_USE coord_error coord_trylock_with_async(coord_node *node,
                                                              const coord_lock_options *options,
                                                              int64_t deadline_ms,
                                                              coord_done_callback *done,
                                                              void *context);
/* Prefer coord_campaign_with_async. */
COORD_API COORD_MUST_USE coord_error coord_campaign_async(coord_session *session, const char *path,
                                                          const void *value, size_t length,
                                                          int64_t timeout_ms,
                                                          coord_done_callback *done, void *context);
/* Prefer coord_watch_open_with_async. */
COORD_API COORD_MUST_USE coord_error coord_watch_open_async(
    coord_session *session, const char *path, uint32_t what, coord_watch_callback *callback,
    int64_t deadline_ms, coord_done_callback *done, void *context);

#ifdef __cplusplus
}
#endif
#endif
