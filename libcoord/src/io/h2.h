/* h2.h - gRPC calls on one HTTP/2 connection, with nghttp2. It only takes and returns bytes, and
 * uses no socket, clock or lock. Unless a call has `is_early`, it is sent only after the server's
 * SETTINGS, so a server that never answers on the connection does not get it. */
#ifndef LIBCOORD_H2_H
#define LIBCOORD_H2_H

#include "libcoord/base/avl.h"
#include "libcoord/base/list.h"
#include "libcoord/src/io/response.h"

enum { H2_METADATA_MAX = 8 }; /* metadata entries of one call */
/* This many bytes in a socket's send queue, or in one WINDOW_UPDATE, are taken as a sign that a
 * large message is being sent. */
enum { H2_TRANSFER_BYTES = 4096 };

/* A server closes a connection that has more than 272 MiB in unfinished messages. So while the
 * partly sent messages total this size, further messages wait for their turn, unless they are small
 * or urgent. The bound is high, so that ordinary load does not wait. */
enum { H2_BEGUN_BYTES_MAX = 256 * 1024 * 1024 };

enum h2_outcome {
    H2_OK,
    H2_FAILED,
    H2_REFUSED,         /* safe to send again: it never left, or a GOAWAY excludes it */
    H2_UNAUTHENTICATED, /* the gRPC status of that name, or a lasting TLS failure */
    H2_UNIMPLEMENTED,   /* the server does not know the method */
};

struct h2_call {
    /* The caller sets the fields up to is_urgent, and zeroes the rest. */
    const char *method;     /* a constant */
    struct buffer metadata; /* taken over; keys and values in turn, each with its NUL */
    /* Queued messages are concatenated up to this size until they begin to leave, which merges
     * protobuf messages. 0: a unary call, whose side ends after one message. */
    size_t joined_bytes_max;
    /* If it is one of the first two calls, it is sent before the server's SETTINGS arrive. It must
     * be repeatable, because callers assume that nothing has reached a server that has sent no
     * SETTINGS. */
    bool is_early;
    bool is_urgent; /* it carries KeepAlives, so it never waits for H2_BEGUN_BYTES_MAX */

    int32_t id;            /* 0 until it has a stream */
    struct list waits;     /* in h2.waiting while id is 0; later in h2.held, or in no list */
    struct avl_node by_id; /* in h2.open, once it has a stream */
    struct list queue;     /* its messages that are not completely sent */
    size_t sent_bytes;     /* the bytes already sent of the first message in `queue` */
    size_t begun_bytes;    /* its part of h2.begun_bytes */
    bool deferred;         /* nghttp2 found the queue empty */
    bool widened;          /* its window was raised for a large message */
    unsigned cause;        /* the cause (cause.h) of its failure, or 0; set at its end */
    int status;            /* the gRPC status, once the server has ended the call */
    struct response response;
    int64_t transfer_ns; /* when a part of a split message last arrived, or 0 */
};

/* These callbacks must not call functions of this file. */
struct h2_events {
    void (*message)(struct h2_call *call, struct buffer bytes); /* takes ownership of `bytes` */
    /* Reports the end of a call, exactly once; the call is not touched afterwards. `why` is "" for
     * H2_OK. */
    void (*end)(struct h2_call *call, enum h2_outcome outcome, const char *why);
};

struct h2 {
    struct nghttp2_session *session; /* owned */
    const char *authority;           /* borrowed */
    const struct h2_events *events;
    struct list waiting;  /* calls without a stream yet (struct h2_call) */
    struct avl open;      /* calls with a stream (struct h2_call), by id */
    uint32_t calls_count; /* in `waiting` and `open` together */
    struct list held;     /* open calls that wait because of H2_BEGUN_BYTES_MAX */
    size_t begun_bytes;   /* the bytes that count against H2_BEGUN_BYTES_MAX */
    int64_t input_ns;     /* the caller sets it before h2_input */
    /* The latest transfer_ns of any call, or when the server last took many bytes. */
    int64_t transfer_ns;
    bool heard;    /* a byte has arrived */
    bool ready;    /* the server's SETTINGS have arrived */
    bool draining; /* no new call can begin */
    bool violated; /* nghttp2 returned an error, or the first byte was not HTTP/2 */
};

void h2_init(struct h2 *h, const char *authority, const struct h2_events *events);
/* Ends the remaining calls with the reason `why`, and frees the HTTP/2 session. */
void h2_release(struct h2 *h, const char *why);

void h2_begin(struct h2 *h, struct h2_call *call);
void h2_send(struct h2 *h, struct h2_call *call, struct slice message);
size_t h2_unsent_bytes(const struct h2_call *call);
void h2_cancel(struct h2 *h, struct h2_call *call);
void h2_ping(struct h2 *h);

void h2_input(struct h2 *h, struct slice bytes);
/* Appends whole outgoing frames to `out` until there are no more, or it has at least
 * `enough_bytes`. */
void h2_output(struct h2 *h, struct buffer *out, size_t enough_bytes);
/* Returns why the connection has ended, or NULL. Call it after each h2_input and h2_output. */
const char *h2_failure(const struct h2 *h);
bool h2_has_calls(const struct h2 *h);
/* Returns the server's limit on concurrent streams; further calls wait. It is valid once h->ready
 * is set. */
uint32_t h2_calls_max(const struct h2 *h);

#endif
