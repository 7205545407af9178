/* channel.h - one connection to a server, and the gRPC streams on it.
 *
 * A channel connects once; a failed one is replaced by its owner. Any thread may call these
 * functions. Only channel_await blocks or calls back. All other results come from the polling
 * thread. */
#ifndef LIBCOORD_CHANNEL_H
#define LIBCOORD_CHANNEL_H

#include <semaphore.h>

#include "libcoord/src/byzantine/jury/jury.h"
#include "libcoord/src/io/h2.h"
#include "libcoord/src/search/route.h"

struct channel;
struct conn;
struct stream;

struct channel *channel_new(struct conn *server);
/* Writes the channel's state, ready_ns and heard_ns to *ret. */
void channel_describe(struct channel *c, struct dialled *ret);
/* True if the channel has fewer streams than *streams_max, or that is 0. If the channel is open and
 * has the server's SETTINGS, it first sets *streams_max to the server's limit. */
bool channel_has_room(struct channel *c, uint32_t *streams_max);
/* Marks the channel as replaced by another. Unless it is ready, its streams end as H2_REFUSED. */
void channel_supersede(struct channel *c);
/* Drops the owner's reference. The channel's streams go on, and it closes after the last one.
 * Accepts NULL. */
void channel_release(struct channel *c);

/* Called by the polling thread or its guest (poller_enter), without the channel's mutex. `message`
 * and `end` may still come after stream_drop, so the owner compares the stream with the one it
 * has. */
struct stream_calls {
    const char *method;
    bool for_any_cell;       /* the call names no cell and no epoch */
    size_t joined_bytes_max; /* as in struct h2_call */
    bool is_urgent;          /* as in struct h2_call */
    bool is_early;           /* as in struct h2_call */
    /* The stream has no owner, `message` or `end` until stream_adopt. It keeps its first message
     * and its end meanwhile. A channel has at most one such stream. On a UNIX socket it fails
     * unsent, because a round trip costs little there, and a forwarded user loses its identity. */
    bool is_parked;
    void (*message)(void *owner, struct stream *stream, struct slice bytes);
    /* Reports the end of the stream, exactly once and after all messages. `why` is "" for H2_OK. */
    void (*end)(void *owner, struct stream *stream, enum h2_outcome outcome, const char *why);
};
/* Opens a gRPC stream on the channel. Takes ownership of `metadata`, whose format struct h2_call
 * describes. */
struct stream *stream_open(struct channel *c, const struct stream_calls *calls, void *owner,
                           struct buffer metadata);
/* Gives a parked stream an owner, who then gets what has arrived. Returns false, and leaves it
 * parked, if it has failed. */
bool stream_adopt(struct stream *s, const struct stream_calls *calls, void *owner);
void stream_send(struct stream *s, struct slice bytes);
/* True if the stream's channel uses a UNIX socket, or is not connected. */
bool stream_is_local(struct stream *s);
/* Returns when the stream's channel last heard from the server. Until it has, this is the time of
 * the connect, or 0 before the connect. */
int64_t stream_heard_ns(struct stream *s);
/* When large messages last advanced on a stream's connection; each is 0 if none has. An incoming
 * message counts if it arrives in several parts. For outgoing ones, see H2_TRANSFER_BYTES. */
struct stream_transfers {
    int64_t own_ns;    /* a message that arrives on this stream */
    int64_t upload_ns; /* a message that is being sent, on any stream */
    int64_t any_ns;    /* any message, in either direction */
    bool is_partial;   /* a message on this stream has arrived only in part */
};
struct stream_transfers stream_transfers(struct stream *s);
size_t stream_unsent_bytes(struct stream *s);
/* Returns the member of a Byzantine cell that the server's certificate names, or zeros. Call it
 * only after a message has arrived. */
struct jury_speaker stream_speaker(const struct stream *s);
/* Returns the cause (cause.h) of the stream's failure, or 0. Call it in the `end` callback. */
unsigned stream_cause(const struct stream *s);
/* Returns the gRPC status with which the server ended the stream: 0 if there is none, -1 if it is
 * malformed. Call it in the `end` callback. */
int stream_status(const struct stream *s);
enum route_reach stream_reach(struct stream *s);
/* True if the server has sent no SETTINGS, or has ended the stream with UNIMPLEMENTED or
 * FAILED_PRECONDITION. No server of the cell has then acted on it, unless it has `is_early`. The
 * stream must have ended. */
bool stream_was_declined(struct stream *s);
/* True if the stream's channel has ever received the server's HTTP/2 SETTINGS. */
bool stream_has_server(struct stream *s);
/* Returns a constant error message for an owner whose wait for the stream times out now. */
const char *stream_overdue(struct stream *s);
/* Cancels the stream unless it has ended, and drops the owner's reference. Accepts NULL. */
void stream_drop(struct stream *s);

/* ---- reading an answer in the thread that waits for it, which saves a wake-up ---- */

/* Lends the stream's channel to this thread, which then reads the answer with channel_await.
 * Returns NULL if it cannot be lent. Call it before sending the request. */
struct channel *stream_borrow(struct stream *s);
/* Delivers the messages of a borrowed channel until `done` is posted, for a few milliseconds at
 * most, and gives the channel back to the poller. If `done` is NULL, it only gives it back. No lock
 * may be held. */
void channel_await(struct channel *c, sem_t *done);

#endif
