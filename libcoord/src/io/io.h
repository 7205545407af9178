/* io.h - clients, their connections and their threads.
 *
 * Threads, for all clients of the process: one keeps the time (deadlines, KeepAlives), and
 * some take in what arrives and run callbacks (workers.c). The application's own threads
 * step their session themselves and start what it wants to send. So no callback, however
 * slow, delays a KeepAlive, or another client for more than a moment.
 *
 * Locks, outer before inner: session.mutex (of one session), conn.mutex, client.mutex,
 * timers.mutex. Under any of the first two also dispatch.mutex or stream.mutex, and under
 * stream.mutex workers.mutex. No application code runs under any.
 *
 * A session is counted: by the client, by each handle, by each stream that may still call
 * it, by each thread inside a call.
 *
 * In a child of the process that opened a client nothing of it is used: every public function
 * asks client_is_inherited first, before it takes a lock that a thread of the parent may have
 * held. */
#ifndef LIBCOORD_IO_H
#define LIBCOORD_IO_H

#include <coord/coord.h>
#include <grpc/grpc.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>

#include "libcoord/base/avl.h"
#include "libcoord/base/list.h"
#include "libcoord/base/units.h"
#include "libcoord/src/api/group.h"
#include "libcoord/src/io/address.h"
#include "libcoord/src/session/session.h"

enum {
    DETAIL_BYTES = 256, /* of coord_error_detail, with the NUL */
    CELL_ID_BYTES = 16,
    CELL_NAME_BYTES_MAX = 63,
    CLIENT_CONNS_MAX = 64,           /* servers' addresses ever met; one more is not reachable */
    WATCH_EVENTS_QUEUED_MAX = 1024,  /* of one watch; then some are dropped: dispatch_event.c */
    CONTENT_BYTES_MAX = 1024 * 1024, /* no cell is configured to take more */
    ASYNCS_MAX = COORD_ASYNC_MAX,    /* of one session, whose callback did not begin */
    TRY_DEADLINE_MS = 10000,         /* of coord_lock_acquire with a timeout of 0 */
    STATUS_WAIT_MS = 2000,           /* for one member to tell its status */
    CONN_TRUSTED_MS = 2000,          /* so long a new connection is not given up for silence */
    CONN_SILENCE_MS = 1000,          /* nor one on which calls have been waiting for less */
    CALLBACKS_AWAITED_MS = 500,      /* so long an answer waits for events before it */
    CALLBACKS_UNAWAITED_MS = 60000,  /* and if that was in vain, none does for so long */
    CONN_AVOIDED_MS = 10000,         /* so long whoever gave no answer is asked last */
};

int64_t now_ns(void);       /* CLOCK_BOOTTIME */
int64_t monotonic_ns(void); /* CLOCK_MONOTONIC: for timed waits */

/* ---- time (timer.c) ---- */

struct timers {
    pthread_mutex_t mutex;
    pthread_t thread;
    int fd;             /* a timerfd on CLOCK_BOOTTIME */
    struct avl by_time; /* of struct coord_session */
    bool stop;
};
void timers_start(struct timers *t);
void timers_stop(struct timers *t);
/* Step the session not later than at_ns. Cheap if it will be anyway. */
void timers_set(struct timers *t, struct coord_session *s, int64_t at_ns);
void timers_remove(struct timers *t, struct coord_session *s);

/* ---- who takes in what arrives and runs callbacks (workers.c) ---- */

struct dispatch;
struct stream;

struct workers {
    grpc_completion_queue *queue;
    pthread_mutex_t mutex;
    pthread_cond_t work;      /* there is some for one of those that wait */
    struct list all;          /* of struct worker */
    uint32_t waiting_count;   /* one always stays behind */
    struct worker *puller;    /* who takes in what arrives; NULL: the next one who can */
    struct list own;          /* of struct dispatch: for the puller to run */
    struct list ready;        /* of struct dispatch: for anybody */
    struct list resting;      /* of struct stream: for the puller to go on with */
    uint32_t rest_events;     /* that arrived since `resting` was empty */
    struct dispatch *running; /* by the puller, or NULL */
    uint64_t turns_count;     /* that a puller ever began */
    bool looks;               /* somebody is to look at the puller, at look_ns */
    bool somebody_looks;
    uint64_t looked_at;   /* turns_count, then */
    int64_t look_ns;      /* CLOCK_MONOTONIC */
    uint32_t busy_looks;  /* in a row */
    uint32_t apart_turns; /* so often not by the puller, whatever client it is */
    uint32_t taken_over_count;
    bool over;
};
void workers_start(struct workers *ws, grpc_completion_queue *queue);
/* Behind the queue's shutdown. */
void workers_join(struct workers *ws);
/* dispatch_run and then dispatch_over will be called, once. */
void workers_tell(struct workers *ws, struct dispatch *d);
/* From the puller: stream_go_on will be called with it, soon. */
void workers_rest(struct workers *ws, struct list *stream);
/* True: stream_flush will be called, as soon as the callbacks are over that run in this
 * thread. stream.mutex is held. */
bool workers_gather(struct stream *stream);

/* ---- what all clients of the process share (engine.c) ---- */

struct engine {
    uint32_t clients_count;
    grpc_completion_queue *queue;
    struct timers timers;
    struct workers workers;
};
struct engine *engine_join(void);
/* The last one to leave waits for the threads. */
void engine_leave(struct engine *e);
/* This process came of fork(), and its parent had an engine: it is to make none. */
bool engine_is_inherited(void);
/* So often this process and those it came of did: names the process that opened a client. */
extern atomic_uint engine_forks_count;

/* ---- callbacks (dispatch.c, dispatch_event.c) ---- */

struct dispatch {
    pthread_mutex_t mutex;
    pthread_cond_t told;      /* a callback is over: for whoever waits for that */
    uint32_t listeners_count; /* who wait for `told` */
    struct list queue;        /* of struct dispatch_item */
    bool due;                 /* somebody runs it, or will */
    bool runs;                /* `thread` does */
    pthread_t thread;
    const void *running;         /* the watch whose callback runs now, if it is of one */
    const void *running_session; /* whose callback runs now, or that of its watch */
    bool stop;
    uint64_t queued_number;           /* of the item queued last; they only rise */
    uint64_t running_number;          /* 0: none runs */
    atomic_uint_fast64_t over_number; /* up to this one all are over, at least */
    pthread_cond_t in_order;          /* so far that somebody waits for it */
    uint64_t awaited_number;          /* the least that somebody waits for; UINT64_MAX: nobody */
    int64_t unawaited_until_ns;       /* CLOCK_MONOTONIC: callbacks were too slow for that */
    struct list link;                 /* workers.mutex: in `own` or `ready` */
    uint32_t apart_turns;             /* workers.mutex: so often not by the puller */
};
void dispatch_init(struct dispatch *d);
void dispatch_stop(struct dispatch *d);
void dispatch_release(struct dispatch *d);
/* Runs all callbacks that are to be run. */
void dispatch_run(struct dispatch *d);
void dispatch_over(struct dispatch *d);
/* After one or more of what follows, once. */
void dispatch_wake(struct dispatch *d);
void dispatch_state(struct dispatch *d, struct coord_session *s, coord_session_state state);
void dispatch_loss(struct dispatch *d, struct coord_session *s, const struct coord_lock *lock);
void dispatch_event(struct dispatch *d, struct coord_watch *w, const Coord__V1__Event *event);
/* Takes a list of calls that is not empty; their group's mutex is held. `s` may be NULL. */
void dispatch_results(struct dispatch *d, struct coord_session *s, struct list *results);
/* Waits until the callbacks are over for all that was queued up to this number, if they are
 * quick: at most until the deadline, and never for long. */
void dispatch_await(struct dispatch *d, uint64_t number, int64_t deadline_ns);
/* Waits until the results handed over have been told. Not from a callback. */
void dispatch_settle(struct dispatch *d, struct coord_session *s);
/* Afterwards no callback of it runs or will, but the one that calls this: `who` is a
 * session (then of its watches too) or a watch. */
void dispatch_forget(struct dispatch *d, const void *who);

/* ---- gRPC (stream.c, unary.c, conn.c) ---- */

struct tag {
    void (*done)(struct tag *tag, bool ok); /* from the puller */
};
grpc_slice slice_to_grpc(struct slice s);
/* Borrowed from `message` or held in *joined. */
struct slice message_bytes(grpc_byte_buffer *message, grpc_slice *joined);
void batch_start(grpc_call *call, const grpc_op *ops, size_t count, struct tag *tag);

/* From the puller, without locks. */
struct stream_calls {
    void (*message)(void *owner, struct stream *stream, struct slice bytes);
    void (*end)(void *owner, struct stream *stream, const char *why);
    void (*gone)(void *owner); /* the last call for this owner */
    size_t joined_bytes_max;   /* of a message that was joined; 0: STREAM_MESSAGE_BYTES_MAX */
};
struct stream *stream_open(struct coord_client *client, grpc_channel *channel, const char *method,
                           void *owner, const struct stream_calls *calls);
void stream_send(struct stream *stream, struct slice bytes);
struct stream *stream_ref(struct stream *stream);
/* Of one that rested: it waits for its next message. */
void stream_go_on(struct list *rests);
/* Sends what was held back, and gives the reference back. Accepts NULL. */
void stream_flush(struct stream *stream);
/* The owner wants it no more. Accepts NULL. */
void stream_drop(struct stream *stream);

/* One server, whoever uses it. A connection costs a server 30 KiB: one that nobody uses is
 * closed as soon as the leader is found elsewhere. */
struct conn {
    struct list link;
    struct coord_client *client;
    pthread_mutex_t mutex;
    struct address address;
    char text[CLIENT_SESSION_ADDRESS_BYTES_MAX + 1];
    grpc_channel *channel; /* owned; NULL until used */
    struct stream *keepalive;
    uint32_t users_count;           /* sessions with a stream to it, and calls */
    atomic_uint channels_count;     /* that it ever had: names `channel` */
    atomic_int_least64_t heard_ns;  /* when something last came from the server */
    atomic_int_least64_t failed_ns; /* when it last gave no answer */
    int64_t asked_ns;               /* when the first call began after that, on `channel` */
    int64_t channel_since_ns;
    bool doubted;               /* `channel` may be dead: whoever needs one next gets another */
    struct lookup *lookup;      /* owned; NULL unless the address has a host name */
    uint32_t lookup_version;    /* of the addresses that `channel` dials */
    uint32_t member;            /* its id, or 0; set while the client opens */
    char failure[DETAIL_BYTES]; /* client.mutex: unreached.c */
    int64_t failure_ns;
};
/* NULL if the address is none, or there are too many. */
struct conn *conn_get(struct coord_client *client, const char *address);
/* Both make their caller a user, until conn_leave. *ret_alone: nobody else is one, and there
 * is no stream of KeepAlives. */
struct stream *conn_session_stream(struct conn *c, struct coord_session *s, bool *ret_alone,
                                   uint32_t *ret_channel);
grpc_call *conn_call(struct conn *c, const char *method, gpr_timespec deadline,
                     uint32_t *ret_channel);
void conn_leave(struct conn *c);
/* Something came over this channel of it. */
void conn_heard(struct conn *c, uint32_t channel);
/* Whoever says so has waited in vain on this channel of it since then. */
void conn_doubt(struct conn *c, uint32_t channel, int64_t since_ns);
/* So has a call, until its deadline. */
void conn_unanswered(struct conn *c, uint32_t channel);
/* It gave no answer, or none in time. */
void conn_failed(struct conn *c);
/* A moment ago, and nothing came from it since: others are asked first. */
bool conn_failed_lately(const struct conn *c);
void conn_beat(struct conn *c, struct slice beat);
/* There the next session asks first. Closes those that nobody uses. */
void conn_leads(struct conn *c);
/* No longer, it seems. */
void conn_leads_not(struct conn *c);
/* Fills a SEND_INITIAL_METADATA: whose cell we want, if we know. */
void conn_greet(struct coord_client *client, grpc_op *op);
void conn_close(struct conn *c); /* streams first */
void conn_free(struct conn *c);

/* One Execute to each of several servers at once. */
struct unary_reply {
    const char *address;  /* in */
    struct buffer answer; /* out: a packed Answer; empty if there was none */
    bool answered;
    char why[DETAIL_BYTES];
};
void unary_all(struct coord_client *client, const Coord__V1__ExecuteRequest *request,
               struct unary_reply *replies, size_t count, int64_t timeout_ms);

/* To be freed; NULL: there was none. Frees what the reply has of it. */
Coord__V1__Answer *unary_answer(struct unary_reply *reply);
/* So long until the deadline, and at most so long. */
int64_t unary_wait_ms(int64_t deadline_ns, int64_t most_ms);

/* The answer that will do and comes first; to be freed. One after the other is asked, the
 * next one when the last has failed, or says nothing for a moment: mostly the first one
 * answers, and is enough. Those that gave no answer a moment ago are the last. NULL, and
 * why, if there was none. */
struct unary_search {
    int64_t deadline_ns; /* of all */
    int64_t patience_ms; /* for each */
    uint32_t first;      /* of the client's endpoints */
    /* NULL: the answer will do. Else why not. */
    const char *(*refuses)(const Coord__V1__Answer *answer);
};
Coord__V1__Answer *unary_first(struct coord_client *client,
                               const Coord__V1__ExecuteRequest *request,
                               const struct unary_search *search, const char **ret_address,
                               char why[DETAIL_BYTES]);

/* Asks a member for its status; a constant. */
const Coord__V1__ExecuteRequest *unary_status_request(void);
enum err client_status_of(const Coord__V1__Answer *answer); /* session_reply.c */

/* ---- client (client.c) ---- */

/* Counted by the application and by each session: handles may outlive it, if
 * only to be freed. */
struct coord_client {
    atomic_uint references;
    unsigned process; /* engine_forks_count where it was opened */
    bool loop;        /* coord_client_open_loop: no thread may block for it */
    pthread_mutex_t mutex;
    pthread_cond_t idle; /* calls_count fell to 0 */
    struct list conns;
    uint32_t conns_count;
    struct conn *leader;       /* as far as is known, or NULL */
    struct list sessions;      /* of struct coord_session */
    struct list turns_waiting; /* of struct coord_session: attach_limit.c */
    uint32_t turns_count;
    struct avl by_id;     /* those that are open at the servers */
    uint32_t calls_count; /* gRPC calls that are not over */
    bool closing;
    char cell[2 * CELL_ID_BYTES + 1]; /* "" until a server said; then for ever */
    char cell_name[CELL_NAME_BYTES_MAX + 1];
    grpc_metadata greeting;        /* owned, once `cell` is known */
    struct address_list endpoints; /* as given, then the other members */
    uint32_t round_trip_ms;        /* measured at open; 0 for a nearby cell */
    struct conn *named_leader;     /* unreached.c */
    int64_t named_leader_ns;

    struct engine *engine; /* joined until the client is closed */
    struct dispatch dispatch;
    pthread_mutex_t own_mutex; /* of own_calls; ranks like a session.mutex */
    struct call_group own_calls;
};
/* Another process opened it, of which this one came. */
static inline bool client_is_inherited(const struct coord_client *c)
{
    return c->process != atomic_load_explicit(&engine_forks_count, memory_order_relaxed);
}
/* How long one server gets to accept a connection and answer: three round trips and a margin. */
static inline int64_t client_patience_ms(const struct coord_client *c)
{
    return STATUS_WAIT_MS + 3 * (int64_t)c->round_trip_ms;
}
void client_unref(struct coord_client *c);
void client_call_began(struct coord_client *c);
void client_call_over(struct coord_client *c);
/* With a reference, or NULL. */
struct coord_session *client_session_of(struct coord_client *c, uint64_t id);

#endif
