/* wire.h - a connected byte stream. All reads and writes of the library's sockets are here, so
 * this is the place for encryption. Nothing blocks or raises SIGPIPE. The owner serializes calls.
 */
#ifndef LIBCOORD_WIRE_H
#define LIBCOORD_WIRE_H

#include "libcoord/base/bytes.h"
#include "libcoord/src/io/poller.h"

struct wire {
    struct poller *poller; /* NULL unless it is open */
    struct source source;
    bool full; /* the last write was short: `ready` is also called when there is room */
};

/* Takes the socket. Returns 0 or an errno value; either way wire_close follows. */
int wire_open(struct wire *w, struct poller *poller, int fd,
              void (*ready)(struct source *source, uint32_t events));
/* Returns NULL, or why the stream has ended. The bytes may be none, and are valid during this step
 * of the poller. */
const char *wire_read(struct wire *w, struct slice *ret);
/* Returns how many bytes were taken. A failure shows in wire_read, after the peer's last bytes. */
size_t wire_write(struct wire *w, struct slice bytes);
/* Accepts one that is not open. */
void wire_close(struct wire *w);

#endif
