/* inner.h - sessions, calls and handles, as the files of libcoord share them. io/io.h describes
 * the threads and the lock order. */
#ifndef LIBCOORD_INNER_H
#define LIBCOORD_INNER_H

#include "libcoord/src/io/io.h"

/* ---- sessions (driver.c) ---- */

enum turn { TURN_NONE, TURN_WAITS, TURN_HAS };

struct coord_session {
    struct coord_client *client;
    atomic_uint references;
    struct list place;             /* in client->sessions */
    struct avl_node by_id;         /* in client->by_id */
    struct avl_node by_time;       /* in timers, unless timer_ns is NEVER_NS */
    atomic_int_least64_t timer_ns; /* changed under timers.mutex */

    pthread_mutex_t mutex;
    pthread_cond_t changed; /* of state */
    struct client_session *pure;
    struct client_effects out;
    struct stream *stream;
    struct conn *conn; /* of `stream`, or of the one that is to be made when it is our turn */
    uint64_t link;
    uint32_t channel;            /* of `conn`, that `stream` was made on */
    bool alone;                  /* with `conn`, when `stream` was made */
    bool begins;                 /* nothing has come on `stream` yet: our turn is not over */
    enum turn turn;              /* client.mutex */
    struct list in_turn;         /* client.mutex: in client->turns_waiting */
    bool link_made, link_failed; /* to be told to the pure session */
    bool closed;                 /* stepped no more */
    bool opened;
    uint64_t id;
    coord_session_state state;
    enum err failed;          /* why it could not be opened */
    char why[DETAIL_BYTES];   /* what the servers last had to say about it */
    int64_t open_deadline_ns; /* NEVER_NS: none, or it has passed */
    bool overdue;             /* it has passed */
    struct list waiters;      /* of struct waiter */
    uint64_t cancels_count;   /* coord_session_cancel */
    struct list results;      /* of struct async: answered, not handed to `dispatch` yet */
    struct async *submitting;
    atomic_uint asyncs_count;        /* whose callback did not begin */
    uint32_t results_queued_count;   /* dispatch.mutex: handed over, not told to the last */
    atomic_uint_fast64_t last_event; /* its number in `dispatch`; 0: none yet */
    uint64_t cached_behind;          /* the event before the last answer that may be kept */
    struct avl watches;              /* of struct coord_watch, by id */
    uint64_t last_watch_id, last_handle;
    struct list locks;   /* of struct coord_lock: held, or being asked for */
    struct list orphans; /* of struct orphan: taken by force, and no lock of this process */

    coord_session_callback *callback;
    coord_loss_callback *on_loss;
    bool lets_go_late;
    void *context;
};
/* May its stream be made now? If not, session_time is called when it may. (attach_limit.c) */
bool turn_take(struct coord_session *s);
/* It has begun, or wants to no more. */
void turn_over(struct coord_session *s);

struct coord_session *session_ref(struct coord_session *s);
void session_unref(struct coord_session *s);
/* All with session.mutex held. */
void session_step(struct coord_session *s, struct client_event *event);
void session_time(struct coord_session *s);
/* Leaves the servers without a word; calls that wait end. */
void session_abandon(struct coord_session *s);
void session_cancel_waiters(struct coord_session *s);
/* For conn.c. */
extern const struct stream_calls session_stream_calls;
void session_keepalive(struct coord_client *c, const Coord__V1__KeepAliveReply *reply,
                       struct conn *from);

/* ---- calls (call.c) ---- */

/* Runs under session.mutex, in whatever thread: copies what it needs. */
typedef void call_take(void *context, const Coord__V1__Answer *answer);

/* The page of a listing that `ask` gets. */
typedef coord_error listing_asker(void *context, Coord__V1__Read *read, call_take *take,
                                  void *take_context);
coord_error listing_ask(struct coord_client *client, const char *path, const char *after,
                        uint32_t limit, listing_asker *ask, void *context,
                        coord_listing **ret_listing);

struct waiter {
    struct list link;
    /* Instead of all below, if it is no thread that waits. session.mutex is held. */
    void (*answered)(struct waiter *w, const struct client_effect *effect);
    sem_t woken; /* posted once, when all below is there: nobody waits with the mutex */
    enum err status;
    char detail[DETAIL_BYTES];
    call_take *take;
    void *context;
    bool take_refused; /* `take` sees also an answer that is not OK */
    bool cached;       /* the answer may be kept */
    bool queues;       /* for a lock */
    uint64_t behind;   /* the event that came last before an answer: it is told first */
};

/* One blocking public call, which may ask the servers several times. */
struct call {
    struct coord_session *session;
    int64_t deadline_ns;
    uint64_t cancels_count;
};
struct call call_begin(struct coord_session *session, int64_t deadline_ms);
/* One that hears also what was cancelled since `whole` began, of which it is a part; or NULL. */
struct call call_begin_part(const struct call *whole, struct coord_session *session,
                            int64_t deadline_ms);
/* Each sets the detail of a failure. `take` (may be NULL) sees the answer if OK. */
coord_error call_write(const struct call *c, const Coord__V1__Write *write, call_take *take,
                       void *context);
/* `take` sees also the answer that refuses. */
coord_error call_write_refused(const struct call *c, const Coord__V1__Write *write, call_take *take,
                               void *context);
/* A Release of a lock that was taken by force. */
coord_error call_let_go(const struct call *c, const Coord__V1__Write *write);
coord_error call_read(const struct call *c, const Coord__V1__Read *read, call_take *take,
                      void *context);
coord_error call_read_refused(const struct call *c, const Coord__V1__Read *read, call_take *take,
                              void *context); /* likewise */
coord_error call_read_cached(const struct call *c, const Coord__V1__Read *read, call_take *take,
                             void *context); /* the answer may be kept */
coord_error call_watch(const struct call *c, const Coord__V1__Watch *watch, call_take *take,
                       void *context);
coord_error call_close(const struct call *c);
/* Waits until the session is SAFE: COORD_OK, EXPIRED, TIMEOUT, CANCELLED. */
coord_error call_until_safe(const struct call *c);
void waiter_answered(struct coord_session *s, struct waiter *w, const struct client_effect *effect);
void waiter_detail(struct coord_session *s, struct waiter *w, const struct client_effect *effect);
int64_t deadline_of(int64_t timeout_ms); /* from now; COORD_FOREVER: NEVER_NS */

/* ---- calls that do not block (api_async.c) ---- */

/* coord_get_async without a deadline and beyond all bounds, for what must be read in the end.
 * `path` is inside the cell. */
coord_error async_get_always(struct coord_session *s, char *path, coord_done_callback *done,
                             void *context);
/* Likewise who holds the first lock at or below the path: the result's content is a struct
 * holder. */
coord_error async_holder_always(struct coord_session *s, char *path, coord_done_callback *done,
                                void *context);
/* Runs the callbacks and frees the list's elements; for dispatch.c. */
void asyncs_tell(struct coord_session *s, struct list *results);

/* ---- errors (error.c) ---- */

void detail_clear(void);
__attribute__((format(printf, 1, 2))) void detail_set(const char *format, ...);
/* If the detail is empty, sets it to the error's text. */
void detail_default(coord_error error);
/* Sets a detail that is never empty, and yields the error, which is evaluated twice. A macro, so
 * that static analyzers see the result. */
#define fail(error, ...) (detail_set(__VA_ARGS__), detail_default(error), (error))

/* ---- arguments (path.c) ---- */

/* The path inside the cell of one that may begin with /ls/<cell>; to be freed.
 * Otherwise INVALID, with `name` in the detail. */
coord_error path_take(const struct coord_client *client, const char *name, const char *path,
                      char **ret);
coord_error check_deadline(int64_t deadline_ms);
/* That this process opened the client. */
coord_error check_process(const struct coord_client *client);
/* Both. */
coord_error check_call(const struct coord_client *client, int64_t deadline_ms);
/* What all calls by name have in common; *ret_path is as of path_take. */
coord_error check_by_name(const struct coord_session *session, const char *path,
                          int64_t deadline_ms, char **ret_path);
/* The same for calls that take a sequencer. */
coord_error check_by_sequencer(const struct coord_session *session, const char *sequencer,
                               int64_t deadline_ms, coord_sequencer *ret);
coord_error check_content(const char *name, const void *content, size_t length);
coord_error check_sequencer(const char *name, const char *text, coord_sequencer *ret);

/* ---- what is asked of a node (node_call.c) ---- */

struct content {
    void *data; /* NUL-terminated behind its length; NULL: none came */
    size_t length;
    coord_stat stat;
    uint64_t revision;
};
call_take content_take;

coord_error call_get(const struct call *call, char *path, uint64_t instance, void **ret_content,
                     size_t *ret_length, coord_stat *ret_stat);
coord_error call_stat(const struct call *call, char *path, coord_stat *ret_stat);
coord_error call_put(const struct call *call, char *path, const void *content, size_t length,
                     const coord_write_options *o, coord_stat *ret_stat);
/* With `ret_path` a sequential one: the name that came of it, to be freed. */
coord_error call_create(const struct call *call, char *path, const void *content, size_t length,
                        const coord_write_options *o, coord_stat *ret_stat, char **ret_path);
/* `handle`: of the lock that the caller holds on it, or 0. */
coord_error call_delete(const struct call *call, char *path, const coord_write_options *o,
                        uint64_t handle);
/* INTERNAL: a server says OK and does not show what was asked for. */
coord_error call_odd_answer(void);
void stat_take(coord_stat *ret, const Coord__V1__Stat *stat);

/* What is kept, or else a Get that may be (api_cached.c). `path` is inside the cell. */
coord_error cached_read(struct coord_session *s, char *path, int64_t deadline_ms, call_take *take,
                        void *context);
/* Leaves out what a cache does not know: the lock. */
void cached_stat(coord_stat *stat);
coord_error cached_node_get(struct coord_node *node, int64_t deadline_ms, struct content *ret);

/* What a write asks for, as a message that points into itself and its arguments. */
struct put_message {
    Coord__V1__Condition condition;
    Coord__V1__Put put;
    Coord__V1__Write write;
};
void put_message_init(struct put_message *m, char *path, const void *content, size_t length,
                      const coord_write_options *o);
const coord_write_options *write_options_or_default(const coord_write_options *options);
/* `flags` is what the call knows. */
coord_error write_options_check(const coord_write_options *o, uint32_t flags);

/* ---- handles ---- */

struct coord_node {
    struct coord_session *session;
    char *path;
    uint64_t instance;
    bool caches;
    atomic_uint_fast64_t holding; /* handle of the lock held or asked for; 0: none */
};

struct coord_lock {
    struct list place; /* in session->locks */
    bool lost;         /* session.mutex: taken by force */
    bool handed_out;   /* session.mutex: the application is to hear of its loss */
    bool deleted;      /* session.mutex: with its node, by the holder */
    /* session.mutex: of deletions of its node that are under way, or may have been applied */
    uint32_t doubts_count;
    struct coord_node *node;
    uint64_t handle;
    char *sequencer;
    uint64_t generation;
};
/* In the handle of a lock that is no election's, so that whoever reads who holds a lock can
 * tell. Without it nothing is said: clients up to 0.1.0 never have it. */
#define HANDLE_ELECTS_NOBODY (UINT64_C(1) << 30)
struct lock_wish {
    bool wait, shared;
    uint32_t delay_ms;
    const struct slice *content; /* of an election: becomes the node's with the grant */
    const struct call *whole;    /* of which this is a part: it hears its cancels; or NULL */
};
coord_error lock_acquire(struct coord_node *node, const struct lock_wish *wish, int64_t timeout_ms,
                         struct coord_lock **ret);
/* Lets it out, unless it was taken by force meanwhile: then NOT_HELD. */
coord_error lock_hand_out(struct coord_lock *lock);
void lock_free(struct coord_lock *lock); /* as far as this process is concerned */
/* The holder is about to delete the node: from here on the lock of this handle, if there is
 * one, is not believed in, and after the second call again if nothing came of it. */
void lock_doubt(struct coord_session *s, uint64_t handle);
void lock_doubt_over(struct coord_session *s, uint64_t handle, coord_error outcome);
/* session.mutex is held. False if the application has no lock with this handle. */
bool locks_revoked(struct coord_session *s, uint64_t handle);
/* Of a lock that was taken by force, in a session that lets go late. session.mutex is
 * held. */
void lock_let_go(struct coord_session *s, char *path, uint64_t handle);
coord_error lock_options_check(const coord_lock_options *options); /* NULL is good */
coord_error lock_release(struct coord_lock *lock, bool clear_content, int64_t deadline_ms);
char *sequencer_text(const char *cell, uint64_t instance, bool exclusive, uint64_t generation,
                     const char *path);

struct coord_watch {
    struct coord_session *session;
    atomic_uint references;
    struct avl_node by_id; /* in session->watches */
    uint64_t id;
    char *path;
    coord_watch_callback *callback;
    void *context;
    bool in_full;          /* whatever is dropped is told as a RESYNC */
    bool value;            /* events of content carry it */
    uint32_t queued_count; /* dispatch.mutex */
    uint64_t resynced;     /* dispatch.mutex; up to here it is to be read anew, not told */
    bool closed;           /* dispatch.mutex */
};
struct coord_watch *session_watch(struct coord_session *s, uint64_t id);
void session_watch_link(struct coord_session *s, struct coord_watch *w);
/* coord_watch_open_with, as a part of another call. */
coord_error watch_open_part(const struct call *whole, const char *path,
                            const coord_watch_options *options, coord_watch_callback *callback,
                            void *context, int64_t deadline_ms, coord_watch **ret_watch);
void watch_unref(struct coord_watch *w);

/* ---- elections (recipes) ---- */

/* Whether the content of a node is that of who leads. */
enum leads { LEADS_NOBODY, LEADS, LEADS_PERHAPS /* its holder tells */ };
enum leads leads(const coord_stat *stat);
/* Who holds the first lock of a listing. */
struct holder {
    char *path; /* owned; NULL: nobody holds any */
    uint64_t generation;
    bool elects; /* it may be an election's */
};
void holder_take(struct holder *ret, const Coord__V1__LockListing *listing);
/* What the node at `path` holds, and whether it is of who leads (not LEADS_PERHAPS). NO_NODE
 * has a revision, too. */
coord_error leader_read(const struct call *call, char *path, struct content *ret,
                        enum leads *ret_leads);
/* LEADS_PERHAPS: it is not as in `stat` any more. */
enum leads leads_by_holder(const coord_stat *stat, const char *path, const struct holder *holder);

#endif
