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
    bool lent;         /* `ready` is not called for input */
    bool has_borrower; /* until wire_return, also after a recall */
    unsigned cause;    /* beside the failure of wire_read, unless `tls` has failed */
};

/* Takes the socket and `tls`. Returns 0 or an errno value; either way wire_close follows. */
int wire_open(struct wire *w, struct poller *poller, int fd, struct tls *tls,
              void (*ready)(struct source *source, uint32_t events));
/* To be called from each `ready`. Returns NULL, or why the stream has ended, which is valid until
 * wire_release. Either way it may set *ret to bytes that are valid during this step of the poller.
 */
const char *wire_read(struct wire *w, uint32_t events, struct slice *ret);
/* Returns how many bytes were taken. A failure shows in wire_read, after the peer's last bytes. */
size_t wire_write(struct wire *w, struct slice bytes);
/* While a plain wire is lent, another thread waits for its input. wire_return follows. */
void wire_lend(struct wire *w);
/* For the borrower, without a lock: waits a few milliseconds, and returns whether input came. */
bool wire_await(const struct wire *w);
/* Ends a loan before the borrower is back. Accepts a wire that is closed or not lent. */
void wire_recall(struct wire *w);
void wire_return(struct wire *w);
/* Accepts one that is not open. A borrower keeps the descriptor until wire_return, so that it
 * never waits on a number that the application has reused. */
void wire_close(struct wire *w);
/* After wire_close. */
void wire_release(struct wire *w);

#endif
