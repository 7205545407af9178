/* group.h - the calls in progress of one session, or those of a client that need no session. */
#ifndef LIBCOORD_GROUP_H
#define LIBCOORD_GROUP_H

#include <pthread.h>
#include <stdatomic.h>

#include "libcoord/base/list.h"
#include "libcoord/src/session/session.h"

struct call;

struct call_group {
    struct coord_client *client;
    struct coord_session *session; /* NULL: the client's own group */
    pthread_mutex_t *mutex;        /* the session's, or client.own_mutex; guards the lists */
    struct list waiters;           /* calls that wait for a server, or pause */
    struct list conditions;        /* calls that wait for a state of the session */
    struct list chains;            /* asynchronous calls that began a wait with steps left */
    struct list results;           /* asynchronous calls on their way to the callback queue */
    struct list *to_wake;          /* if set, collects blocking calls for calls_wake */
    struct call *starting;         /* the call whose wait is being started, and may end at once */
    atomic_uint asyncs_count;      /* asynchronous calls whose callback has not begun */
    atomic_uint_fast64_t cancels_count, interrupts_count;
    atomic_bool interrupted;
    atomic_bool stopped; /* set by the session's keeper; coord_session_resume does not undo it */
    atomic_bool closed;
};
void calls_init(struct call_group *g, struct coord_client *client, struct coord_session *session,
                pthread_mutex_t *mutex);
/* Prefetches the call into the CPU cache. With a thousand calls in flight, it has probably been
 * evicted when its answer arrives. */
void call_prefetch(const struct call *c);
/* Wakes the threads of these blocking calls, and empties the list. Call it without the group's
 * mutex, which those threads will soon need. */
void calls_wake(struct list *calls);
/* Runs the next steps and the callbacks of a list of results, and empties it. No lock is held. */
void calls_resume(struct list *results);
/* Ends the waits for a list of struct sent_read, and frees them. No lock is held. */
void stream_reads_finish(struct list *reads);
/* Hands a request to the pure session, and waits. No lock is held. */
coord_error call_submit(struct call *c, struct client_event *event);

/* Ends the call's wait with the session's answer. This and the functions below need the group's
 * mutex. */
void call_answered(struct call *c, const struct client_effect *effect);
/* Ends the waits whose condition has an outcome, and queues the asynchronous results. Call it after
 * the session's pending steps. Returns the earliest deadline of the calls that still wait for a
 * condition, or NEVER_NS. */
int64_t calls_stepped(struct call_group *g);
void calls_cancel(struct call_group *g);
/* Cancels the group's calls. From then on, call_refusal returns an error. */
void calls_close(struct call_group *g);

#endif
