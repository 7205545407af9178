/* ops.h - the parts of operations that other operations use. Functions that take a `struct call`
 * and return a coord_error can wait (api/call.h), and leave their results in c->result. */
#ifndef LIBCOORD_OPS_H
#define LIBCOORD_OPS_H

#include "libcoord/src/api/call.h"
#include "libcoord/src/api/options.h"
#include "libcoord/src/session/fetch_rule.h"

/* READ_OF, WRITE_OF and EXECUTE_OF make a message that holds only `body`, as its `field`. It lasts
 * until the end of the block. */
#define ENVELOPE(Type, type, ...) \
    (&(Coord__V1__##Type){PROTOBUF_C_MESSAGE_INIT(&coord__v1__##type##__descriptor), __VA_ARGS__})
#define READ_OF(CASE, field, body) \
    ENVELOPE(Read, read, .op_case = COORD__V1__READ__OP_##CASE, .field = (body))
#define WRITE_OF(CASE, field, body) \
    ENVELOPE(Write, write, .op_case = COORD__V1__WRITE__OP_##CASE, .field = (body))
#define EXECUTE_OF(CASE, field, body)         \
    ENVELOPE(ExecuteRequest, execute_request, \
             .request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_##CASE, .field = (body))

/* ---- nodes (node_call.c) ---- */

call_take take_stat;     /* requires a stat in the answer */
call_take take_any_stat; /* accepts an answer without a stat */
call_take take_content;
void content_take(coord_result *r, const Coord__V1__Content *content);

/* Returns the path of c->node if it is set, else c->path. op_get, op_stat, op_put and op_create act
 * on that path. */
char *op_path(const struct call *c);
coord_error op_read(struct call *c, Coord__V1__Read *read, coord_freshness freshness,
                    call_take *take);
coord_error op_get(struct call *c, coord_freshness freshness);
coord_error op_stat(struct call *c, coord_freshness freshness);
coord_error op_put(struct call *c, struct slice content, const coord_write_options *o);
coord_error op_create(struct call *c, struct slice content, const coord_write_options *o);
/* Deletes the node. `handle` is that of the lock that the caller holds or awaits on it, or 0. */
coord_error op_delete(struct call *c, const coord_write_options *o, uint64_t handle);
/* Lists the first readable lock at or below the node. `session` is as in coord.v1.ListLocks. */
coord_error op_first_lock(struct call *c, uint64_t session, call_take *take);

ProtobufCBinaryData message_data(struct slice content);
/* Validates write options. `flags` are the flags that the call accepts. */
coord_error write_options_check(const coord_write_options *o, uint32_t flags);
/* Validates read options, which may be NULL, and returns their freshness in *ret. */
coord_error read_options_check(const coord_read_options *o, coord_freshness *ret);

/* Follows a request about the past. It turns the refusal of a server that does not know the request
 * into COORD_ERR_UNSUPPORTED (past.c). */
call_step op_explain_no_past;
/* Serves a Get from the cache, or sends one whose answer may be cached (cached.c). */
coord_error op_cached(struct call *c, call_take *take);
/* Fails with COORD_ERR_UNSUPPORTED if `refusal`, a text of struct cell_kind, is not NULL. */
static inline coord_error op_unless(const char *refusal)
{
    return refusal != NULL ? fail(COORD_ERR_UNSUPPORTED, "%s", refusal) : COORD_OK;
}
/* The calls of paxos_cell (status.c, step_down.c, members.c and backup.c). */
coord_error op_status(struct call *c, int64_t wait_ms);
coord_error op_step_down(struct call *c, uint32_t to);
coord_error op_members(struct call *c, const Coord__V1__Admin *change, const uint8_t *key,
                       const char *address);
coord_error op_backup(struct call *c);
/* Sends the request to the leader, with retries. If it `writes`, it is sent again only if it has
 * certainly not been applied. */
coord_error op_ask_leader(struct call *c, const Coord__V1__ExecuteRequest *request, bool writes);
/* Sends a read to any server (stale.c). Uses c->state. */
coord_error op_stale(struct call *c, const Coord__V1__Read *read, call_take *take);
/* Creates or writes the session's ephemeral node (ephemeral.c). Uses c->state. */
coord_error op_put_ephemeral(struct call *c, struct slice content, const coord_write_options *o);
/* Reads a node and all its children (children.c). */
coord_error op_children(struct call *c);
/* The same, but the server may leave out the contents above this size, unless it is 0. */
coord_error op_children_up_to(struct call *c, uint32_t content_bytes_max);

/* The state of op_children_fetching. */
struct fetch {
    uint64_t revision; /* of the leader's answer */
    size_t index;      /* of its node that is being fetched */
    struct fetch_value wanted, got;
    char *content;      /* owned; that of `got` */
    struct buffer read; /* packed */
    int64_t began_ns;
    enum read_fate fate;
};
/* Has the result of op_children, but takes large contents from the stream of stale reads (fetch.c).
 * c->state must begin with a zeroed struct fetch. */
coord_error op_children_fetching(struct call *c);

/* Validates session options (session.c). */
coord_error session_options_check(const coord_session_options *o);
/* Ends and frees c->session. */
coord_error op_session_close(struct call *c);
/* Takes a listing of locks from an answer (list.c). */
call_take take_locks;
/* Returns the last component of the child's path. The caller frees it. */
char *name_of(const struct call *c, const Coord__V1__Stat *child);

/* ---- locks (lock.c, acquire.c, release.c) ---- */

struct lock_wish {
    bool wait, shared, transient;
    uint32_t delay_ms;
    uint32_t permits; /* if not 0, c->node is the call's own and gets the granted permit's path */
    bool in_turn;     /* do not overtake those who wait for a permit */
    bool to_keep;     /* do not wait for the holders of permits */
    bool elects;
    bool withheld;        /* lock_acquire leaves lock_hand_out to its caller */
    struct slice content; /* an election's value, which is written with the grant */
};
coord_error lock_options_check(const coord_lock_options *options);
struct lock_wish lock_wish_of(const coord_lock_options *options, bool wait);
/* Returns the deadline of a call that waits in the queue for `timeout_ms`. A timeout of 0 is a
 * try. */
int64_t lock_deadline_ms(const coord_lock_options *options, int64_t timeout_ms);
/* Acquires the lock of c->node as c->result.lock. */
coord_error lock_acquire(struct call *c, const struct lock_wish *wish);
/* Begins a call that releases the lock. It sets c->lock and frees it in the end, unless the call is
 * not allowed to block. */
coord_error lock_release(struct call *c, struct coord_lock *lock, int64_t deadline_ms);
/* Ends the session of a release if it was killed, and no other lock of it is in use. A blocking
 * release waits for that within its deadline. No mutex is held. */
void killed_session_end(const struct call *release);
/* Returns the sequencer in an answer, or NULL if it has none. The caller frees it. */
char *sequencer_granted(const Coord__V1__Answer *answer);
/* Sends a release for which no call waits. It is retried as long as the session lives. */
void lock_release_in_background(const struct coord_lock *lock);
/* Resigns from each election whose lock the application has not got yet. Call this before a close:
 * a campaign in flight may have won, and the session's end would leave its value. */
void locks_resign_undelivered(struct coord_session *s);

/* Makes the one lock that a node handle can have. It has no handle number yet. */
coord_error lock_new(struct coord_node *node, struct coord_lock **ret);
void lock_free(struct coord_lock *lock); /* does not release it */
/* Returns the session's lock with this handle, or NULL. session.mutex is held. */
struct coord_lock *lock_of(struct coord_session *s, uint64_t handle);
/* Returns whether the lock, or one that is chained to it, was revoked. session.mutex is held. */
bool lock_is_revoked(const struct coord_lock *lock);
/* Does the work of coord_lock_lost. session.mutex is held. */
bool lock_is_lost(const struct coord_lock *lock, int64_t now);
/* Moves the caller's loan of the lock's session into the lock (keeper/margin.c). */
void lock_take_loan(struct coord_lock *lock);
/* Moves the lock's loan back to the caller. Returns NULL if the lock is NULL or has no loan. */
struct coord_session *lock_give_loan(struct coord_lock *lock);
/* Marks a lock as lost if it has a loan. `lock` may be NULL. session.mutex is held. */
void lock_warn(struct coord_lock *lock, int64_t now);
/* These begin the calls coord_lock_acquire_all and coord_campaign_with (recipes/). */
coord_error op_lock_paths(struct call *c, coord_session *session, const char *const *paths,
                          size_t count, const coord_lock_options *options, int64_t timeout_ms);
coord_error op_campaign(struct call *c, coord_session *session, const char *path, const void *value,
                        size_t length, const coord_lock_options *options, int64_t timeout_ms);
/* Frees an election and returns its lock, whose release resigns (recipes/election.c). */
struct coord_lock *election_into_lock(struct coord_election *election);
/* Marks the lock as the application's; COORD_ERR_NOT_HELD if it was revoked meanwhile. */
coord_error lock_hand_out(struct coord_lock *lock);
/* lock_doubt makes coord_lock_safe_ms return 0 for the lock. Call it before the holder's Delete or
 * Keep. After a Delete, lock_doubt_over undoes that, unless the node is gone or the outcome is
 * unknown. */
void lock_doubt(struct coord_session *s, uint64_t handle);
void lock_doubt_over(struct coord_session *s, uint64_t handle, coord_error outcome);
char *sequencer_text(const char *cell, uint64_t instance, bool exclusive, uint64_t generation,
                     const char *path);

/* ---- watches (watch.c, present.c) ---- */

/* Creates a watch of c->path, without registering it with the servers. */
struct coord_watch *watch_new(const struct call *c, uint32_t what, coord_watch_callback *callback,
                              void *context);
coord_error watch_register(struct call *c, struct coord_watch *w, uint64_t from_revision);
/* Queues a DISPATCH_EVENT_BEGIN, so that the callback runs. Does nothing in a closed session. */
void watch_prompt(struct coord_watch *w);
/* Only queues that event. The caller holds session.mutex, and dispatch_wake must follow. */
void watch_queue_prompt(struct coord_watch *w);
/* The last step of a call that opens c->result.watch. It closes the watch after an error. */
coord_error watch_opened(struct call *c, coord_error e);
/* These two do the work of folder_watch_async and folder_read_async (folder.h) for a call that has
 * begun in the session. The first needs c->path. */
coord_error op_folder_watch(struct call *c, struct folder *f, bool with_locks,
                            coord_watch_callback *callback, void *context);
coord_error op_folder_read(struct call *c, struct folder *f);
/* Reads the present state and registers c->result.watch from there. */
coord_error present_open(struct call *c);
void present_free(struct present *p);
/* Observes the election at c->path (recipes/observe.c). With `reports_vacancy`, the first report
 * also comes if nobody leads. */
coord_error op_observe(struct call *c, coord_leader_callback *callback, void *context,
                       bool reports_vacancy);
/* Returns since when the observer has been reading to learn who leads, or 0. It takes no mutex. */
int64_t observer_behind_since_ns(const coord_observer *o);

#endif
