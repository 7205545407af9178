/* channel.h - one connection to a server, and the gRPC streams on it.
 *
 * A channel connects once; a failed one is replaced by its owner. Any thread may call these
 * functions. Only channel_await blocks or calls back. All other results come from the polling
 * thread. */
#ifndef LIBCOORD_CHANNEL_H
#define LIBCOORD_CHANNEL_H

#include <semaphore.h>

#include "libcoord/src/io/h2.h"
#include "libcoord/src/search/route.h"

struct channel;
struct conn;
struct stream;

struct channel *channel_new(struct conn *server);
/* Updates all but since_ns and is_full. Streams wait until it is ready. */
void channel_describe(struct channel *c, struct dialled *ret);
/* Whether another stream can begin without waiting. *streams_max is the server's limit, or 0 for
 * none. It is updated if the server has named it on this channel. */
bool channel_has_room(struct channel *c, uint32_t *streams_max);
/* Another has taken its place. Unless it is ready, its streams end as H2_REFUSED. */
void channel_supersede(struct channel *c);
/* Its streams go on, and it closes after the last one. Accepts NULL. */
void channel_release(struct channel *c);

/* Called by the polling thread or its guest (poller_enter), with no lock held. `message` and `end`
 * may still come after stream_drop, so the owner compares the stream with the one it has. */
struct stream_calls {
    const char *method;
    bool for_any_cell;       /* the call names no cell and no epoch */
    size_t joined_bytes_max; /* as in struct h2_call */
    bool is_urgent;          /* likewise */
    bool is_early;           /* likewise */
    void (*message)(void *owner, struct stream *stream, struct slice bytes);
    /* Exactly once, and last. `why` is "" for H2_OK. */
    void (*end)(void *owner, struct stream *stream, enum h2_outcome outcome, const char *why);
};
/* Takes `metadata`, which is as in struct h2_call. */
struct stream *stream_open(struct channel *c, const struct stream_calls *calls, void *owner,
                           struct buffer metadata);
void stream_send(struct stream *s, struct slice bytes);
/* False only while it has a TCP connection. */
bool stream_is_local(struct stream *s);
int64_t stream_heard_ns(struct stream *s); /* of its channel */
size_t stream_unsent_bytes(struct stream *s);
/* N if the certificate is of member N of a Byzantine cell; else 0. Only once a message has come. */
uint32_t stream_member(const struct stream *s);
/* In `end`: the cause beside `why`, or 0. */
unsigned stream_cause(const struct stream *s);
/* Likewise: the gRPC status from the server, or 0. */
int stream_status(const struct stream *s);
enum route_reach stream_reach(struct stream *s);
/* Of a stream that has ended: no server of the cell has acted on it. */
bool stream_was_declined(struct stream *s);
/* Whether its channel has ever been ready. */
bool stream_has_server(struct stream *s);
/* The reason for an owner that stops waiting now; a constant. */
const char *stream_overdue(struct stream *s);
/* Cancels the stream unless it has ended, and gives it up. Accepts NULL. */
void stream_drop(struct stream *s);

/* ---- reading an answer in the thread that waits for it, which saves a wake-up ---- */

/* Call before sending the request. Returns the stream's channel, or NULL if it cannot be lent. */
struct channel *stream_borrow(struct stream *s);
/* Delivers messages until `done` is posted, but only for a few milliseconds, and returns the
 * channel. With a NULL `done` it only returns it. No lock may be held. */
void channel_await(struct channel *c, sem_t *done);

#endif
