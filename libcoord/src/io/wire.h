/* wire.h - a connected byte stream, plain or with TLS. All reads and writes of the library's
 * sockets are here. Nothing raises SIGPIPE. Only wire_await blocks, and the owner serializes all
 * other calls. */
#ifndef LIBCOORD_WIRE_H
#define LIBCOORD_WIRE_H

#include "libcoord/base/bytes.h"
#include "libcoord/src/io/poller.h"
#include "libcoord/src/io/tls.h"

struct wire {
    struct poller *poller; /* NULL unless it is open */
    struct source source;
    struct tls *tls;   /* owned; NULL: plain */
    bool full;         /* the last write was short: `ready` is also called when there is room */
    bool lent;         /* the socket is not polled for input */
    bool has_borrower; /* set until wire_return, even after a recall */
    /* The bytes that the peer had acknowledged when wire_upload_age_ms last returned an age. */
    uint64_t acked_bytes;
    unsigned cause; /* the cause (cause.h) of wire_read's failure, unless `tls` has failed */
};

/* Adds a connected socket to the poller, and takes ownership of it and of `tls`. Returns 0 or an
 * errno value; call wire_close in either case. */
int wire_open(struct wire *w, struct poller *poller, int fd, struct tls *tls,
              void (*ready)(struct source *source, uint32_t events));
/* Reads from the socket; call it from each `ready` unless the wire is lent. Returns NULL, or why
 * the stream has ended, which is valid until wire_release. Either way it may set *ret to bytes that
 * are valid during this step of the poller. */
const char *wire_read(struct wire *w, uint32_t events, struct slice *ret);
/* Writes without blocking, and returns how many bytes were taken. wire_read reports a failure,
 * after the peer's last bytes. */
size_t wire_write(struct wire *w, struct slice bytes);
/* Returns how long ago the peer last acknowledged bytes, if `queued_bytes` or more are still in the
 * socket, and some have left it since this function last returned an age. Otherwise returns -1. */
int64_t wire_upload_age_ms(struct wire *w, int queued_bytes);
/* Stops polling a plain wire for input, so that another thread can wait for it. That thread must
 * call wire_return. */
void wire_lend(struct wire *w);
/* Waits a few milliseconds for input, and returns true if there is some. The borrower calls it
 * without a lock. */
bool wire_await(const struct wire *w);
/* Resumes polling a lent wire for input before the borrower has returned it. Accepts a wire that is
 * closed or not lent. */
void wire_recall(struct wire *w);
void wire_return(struct wire *w);
/* Removes the wire from the poller and closes its socket, if it is open. A borrower keeps the
 * descriptor until wire_return, so that it never waits on a number that the application has
 * reused. */
void wire_close(struct wire *w);
/* Frees the wire's TLS state. Call it after wire_close. */
void wire_release(struct wire *w);

#endif
