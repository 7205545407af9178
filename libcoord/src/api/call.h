/* call.h - one public call in progress, blocking or asynchronous.
 *
 * An operation (ops/, recipes/) is written once, as a chain of steps. A step names its successor
 * with call_then, and ends with `return call_read(...)` or another function that can wait. If it
 * has to wait:
 *
 *   blocking      the function waits, and the next step runs in the caller's thread.
 *   asynchronous  the function returns CALL_PENDING, and the next step runs in the client's
 *                 callback queue, after the events that arrived before the answer.
 *
 * After CALL_PENDING the call belongs to another thread and must not be touched. Steps run without
 * the group's mutex, and every step runs, also after an error. Only the first may use the caller's
 * arguments. */
#ifndef LIBCOORD_CALL_H
#define LIBCOORD_CALL_H

#include <semaphore.h>

#include "libcoord/src/inner.h"

#define CALL_PENDING ((coord_error)-1)
enum { CALL_STEPS_MAX = 6 }; /* the most steps that are scheduled at a time */

/* Runs one step of a call. `e` and the thread's error detail are the outcome of the previous
 * step. */
typedef coord_error call_step(struct call *c, coord_error e);
/* Copies the results from an answer, which is successful unless c->takes_refusals is set. Returns
 * false if the answer is incomplete. It may run under the group's mutex, so it must not take it. */
typedef bool call_take(struct call *c, const Coord__V1__Answer *answer);
/* Returns the outcome of a wait, or CALL_PENDING. Runs under session.mutex. */
typedef coord_error call_condition(const struct call *c);

/* The ret_ arguments of a blocking call. Those that the call does not have are NULL. */
struct call_returns {
    void **content;
    size_t *length;
    coord_stat *stat;
    coord_command_end *end;
    uint64_t *revision;
    int64_t *tick_ms;
    char **path, **sequencer;
    coord_listing **listing;
    coord_children **children;
    coord_history_page **history;
    coord_change_page **changes;
    coord_past_page **past;
    coord_history_limits *history_limits;
    coord_znode **znode;
    coord_lock_listing **locks;
    coord_session_listing **sessions;
    coord_status **status;
    coord_cell_listing **cells;
    coord_activity **activity;
    coord_evidence **evidence;
    coord_member_list **members;
    coord_acl_listing **acls;
    coord_quota_listing **quotas;
    coord_txn_result **txn;
    coord_session **session;
    coord_node **node;
    coord_lock **lock;
    coord_election **election;
    coord_watch **watch;
    coord_observer **observer;
};
#define RETURNS(...) (&(const struct call_returns){__VA_ARGS__})

/* One public call. A blocking call's struct is on the caller's stack, and the fields that the
 * caller does not set must be zero. */
struct call {
    bool is_async;
    coord_done_callback *done;
    void *context;
    /* The limit of calls and coord_session_interrupt do not apply, and `done` may be NULL.
     * Releases and closes set it, for example. */
    bool essential;
    /* The call is refused once the session's keeper has stopped, even after a resume. */
    bool obeys_stop;

    /* Set by call_begin. */
    struct coord_client *client;
    struct coord_session *session; /* NULL for a call of the client; counted if is_async */
    struct call_group *group;
    int64_t began_ns, deadline_ns;
    uint64_t cancels_count, interrupts_count; /* the group's counts when the call joined it */

    /* The operation uses the fields below as it needs. */
    coord_result result;     /* owns the data that it points to, but not the handles */
    char *path;              /* owned; inside the cell */
    struct coord_node *node; /* counted */
    struct coord_lock *lock;
    void *state;                     /* owned: freed with free() */
    struct sessionless *sessionless; /* owned */
    uint64_t span;                   /* of its latest request; 0: none */
    uint32_t flags, tries;
    bool in_order;       /* as in struct client_event */
    bool holds_another;  /* as in struct client_event */
    bool takes_refusals; /* `take` also sees an answer that is not OK */
    bool reports_later;  /* `done` gets even an immediate error, unless the group is closed */

    call_step *steps[CALL_STEPS_MAX];
    uint32_t steps_count;
    atomic_bool cancelled; /* set by coord_cancel and coord_client_cancel */
    bool is_resumed;       /* its steps run in the callback queue */
    bool is_listed;        /* `place` is in group->chains */
    struct list place;

    /* The fields from here to `detail` describe the current wait. While it lasts, the group's mutex
     * guards them. */
    struct list link; /* in the group's waiters or conditions, then in results or to_wake */
    enum { WAIT_NONE, WAIT_ANSWER, WAIT_CONDITION, WAIT_EXCHANGE, WAIT_READ } wait;
    call_take *take;
    call_condition *condition;
    struct exchange *exchange;       /* counted; the call's latest exchange */
    struct stream_read *stream_read; /* borrowed, during WAIT_READ */
    bool cached;                     /* the answer may be cached */
    bool queues;                     /* the request may wait in a lock's queue */
    uint64_t behind;                 /* for dispatch_await: the last event before the answer */
    coord_error status;
    unsigned cause; /* the cause (cause.h) that goes with `detail` */

    /* call_new does not clear the fields from here on, because they are a third of the struct. */
    char detail[DETAIL_BYTES];
    sem_t woken;
    struct channel *borrowed;       /* for the current wait, or NULL; unset if is_async */
    const struct call_returns *ret; /* of a blocking call, or NULL; unset if is_async */
};
_Static_assert(sizeof(struct call) <= 1024, "glibc's cache per thread holds no larger blocks");

/* ---- running a call (call.c) ---- */

/* Allocates an asynchronous call. call_run takes ownership of it. */
struct call *call_new(coord_done_callback *done, void *context);
/* Runs the call's remaining steps, given the outcome `e` of the first. Returns the public
 * function's result. */
coord_error call_run(struct call *c, coord_error e);

/* Checks the common arguments, and begins a call of the session. A call needs one of the
 * call_begin functions before it can wait. */
coord_error call_begin(struct call *c, struct coord_session *session, int64_t deadline_ms);
coord_error call_begin_client(struct call *c, struct coord_client *client, int64_t deadline_ms);
/* Begins a call as call_begin does, and validates `path` and stores it in c->path. */
coord_error call_begin_path(struct call *c, struct coord_session *session, const char *path,
                            int64_t deadline_ms);
/* Begins a call of the node's session, and stores a reference to the node in c->node. */
coord_error call_begin_node(struct call *c, struct coord_node *node, int64_t deadline_ms);
/* Begins a call that frees its object. With an invalid deadline the call still runs, and fails
 * afterwards. */
coord_error call_begin_release(struct call *c, struct coord_session *session, int64_t deadline_ms);
/* Begins a read that the library makes for itself, without a deadline. `path` is inside the
 * cell. */
coord_error call_begin_own(struct call *c, struct coord_session *session, const char *path);
/* Turns a call of the client into one of this session, before its first wait. */
void call_move(struct call *c, struct coord_session *session);

/* Schedules a step. The one scheduled last runs first. */
void call_then(struct call *c, call_step *step);
/* Allocates c->state, zeroed. */
void *call_state(struct call *c, size_t bytes);
bool call_is_cancelled(const struct call *c);

/* ---- results (result.c) ---- */

/* Frees the data of a result that is not used again. */
void result_release(const coord_result *r);
/* Frees the data of a result, and resets it to empty. */
void result_clear(coord_result *r);
/* Clears the result of a failed call, except for its error, revision and transaction result. */
void result_fail(coord_result *r);
/* Moves the result to the ret_ arguments of a blocking call. After an error it moves only `txn`. */
void result_return(coord_result *r, const struct call_returns *ret);

/* ---- requests through the session (request.c) ---- */

/* Sends a write through the session, and waits for the answer. Here and in the next two, `take`
 * copies from the answer, and may be NULL. */
coord_error call_write(struct call *c, const Coord__V1__Write *write, call_take *take);
coord_error call_read(struct call *c, const Coord__V1__Read *read, call_take *take);
coord_error call_watch(struct call *c, const Coord__V1__Watch *watch, call_take *take);
/* Sends the Release of a revoked lock, and waits for the answer. */
coord_error call_let_go(struct call *c, const Coord__V1__Write *write);
coord_error call_close(struct call *c);
/* Returns the outcome of an answer from the cache, or to a request outside the session. Passes a
 * successful one to `take`, which may be NULL. */
coord_error call_take_answer(struct call *c, const Coord__V1__Answer *answer, call_take *take);
/* Like call_take_answer with c->take, but ends the call's wait with the outcome. It needs the
 * group's mutex. */
void call_end_with_answer(struct call *c, const Coord__V1__Answer *answer);
/* Returns the cause (cause.h) of a server's refusal, or 0. */
unsigned answer_cause(const Coord__V1__Answer *a);
/* Returns client_session_had_outage for the session, as of now. It takes session.mutex. */
bool session_had_outage(struct coord_session *s, int64_t since_ns);
/* Returns COORD_ERR_INTERNAL, with the detail that a successful answer lacks its data. */
coord_error call_odd_answer(void);

/* ---- spans (span.c) ---- */

/* Returns the number of the calling thread's span, or 0. */
uint64_t span_current(void);
/* As confirmation_ask and confirmation_note, for the client's cell. */
Coord__V1__Confirmation span_ask(struct coord_client *client, uint64_t span);
void span_note(struct coord_client *client, uint64_t span, uint64_t term, uint64_t revision);
/* Returns how long the call may wait after a large message has advanced, or 0. */
static inline int64_t span_patience_ns(const struct call *c)
{
    return c->span != 0 && c->deadline_ns != NEVER_NS ? c->deadline_ns - c->began_ns : 0;
}

/* ---- waiting (wait.c) ---- */

/* Waits until `condition` returns an outcome, or fails with COORD_ERR_TIMEOUT or
 * COORD_ERR_CANCELLED. */
coord_error call_until(struct call *c, call_condition *condition);
/* Waits until the session is SAFE. The last check is made just before the next step. */
coord_error call_until_safe(struct call *c);

/* This step moves a call that runs in the callback queue to the back of that queue, even if the
 * group is closed. */
call_step call_yield;

/* The functions below need the group's mutex. A wait is: lock, call_wait_begin, start the work,
 * call_wait_unlock. */

/* Returns COORD_OK if the call may start a wait, or an error if it is cancelled or its group is
 * closed. */
coord_error call_refusal(const struct call *c);
void call_wait_begin(struct call *c);
coord_error call_wait_unlock(struct call *c);
/* Ends the call's wait with the outcome `e` and c->detail. Afterwards the call must not be
 * touched, unless it is group->starting. */
void call_wait_end(struct call *c, coord_error e);
/* Cancels the call's current wait, if it has one. */
void call_give_up(struct call *c);
/* Queues an asynchronous call to continue with `e` after the callbacks that are queued now, and
 * returns CALL_PENDING. Returns `e` for a blocking call. */
coord_error call_requeue(struct call *c, coord_error e);
/* Queues the asynchronous calls whose wait has ended outside a step of the session. */
void calls_flush(struct call_group *g);

/* ---- stale reads (stream_read.c) ---- */

/* Sends the packed Read on the client's stream of stale reads, and waits; c->take gets the answer.
 * *ret_fate says what has become of the read, and is borrowed during the wait. */
coord_error call_stream_read(struct call *c, struct slice read, enum read_fate *ret_fate);
/* Detaches the read from its call. The caller holds the group's mutex. */
void stream_read_abandon(struct stream_read *r);

/* ---- requests outside a session (exchange.c) ---- */

/* Sends the request to one server, waits, and continues with `next`. The call_ask functions succeed
 * even if no server answers; call_reply has the outcome until the next of them, or call_pause. */
coord_error call_ask_one(struct call *c, const Coord__V1__ExecuteRequest *request,
                         const char *address, int64_t timeout_ms, call_step *next);
coord_error call_ask_all(struct call *c, const Coord__V1__ExecuteRequest *request,
                         const struct address_list *list, uint32_t first, int64_t timeout_ms,
                         call_step *next);
/* Asks one server after another until one gives an acceptable answer, and continues with `next`.
 * The search has the call's deadline, and by default client_patience_ms for each server. */
coord_error call_ask_first(struct call *c, const Coord__V1__ExecuteRequest *request,
                           struct unary_search search, call_step *next);
/* Returns the answer of the i-th server that was asked, or NULL with the reason in *ret_why. After
 * call_ask_first it returns the accepted answer, and ignores `i`. */
const Coord__V1__Answer *call_reply(const struct call *c, size_t i, const char **ret_why);
/* Returns the id of the Byzantine cell's member that gave the i-th answer of call_ask_all, or 0. */
uint32_t call_reply_member(const struct call *c, size_t i);
/* Returns the cause (cause.h) of the failure of the i-th request of call_ask_all, or 0. */
unsigned call_reply_cause(const struct call *c, size_t i);
/* Returns the result of the search that call_ask_first made. */
const struct unary_found *call_found(const struct call *c);
/* Waits for `pause_ms`, and continues with `next`, which may be NULL. */
coord_error call_pause(struct call *c, int64_t pause_ms, call_step *next);
/* Detaches the exchange from its call, and cancels its requests. The caller holds the group's
 * mutex. */
void exchange_abandon(struct exchange *x);
void exchange_unref(struct exchange *x);
/* Frees the state of a request without a session (ops/sessionless.c). */
void sessionless_free(struct sessionless *q);

#endif
