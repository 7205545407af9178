/* socket.h - reads and writes a non-blocking socket, plain or with TLS. */
#ifndef ZOOKEEPER_SOCKET_H
#define ZOOKEEPER_SOCKET_H

#include "libcoord/base/bytes.h"

enum { SOCKET_RECORD_BYTES = 16 * 1024 }; /* the most that one TLS record holds */

struct socket {
    int fd;              /* owned */
    struct ssl_st *ssl;  /* owned; NULL: plain */
    bool needs_room;     /* TLS must write before it can read on */
    bool ended;          /* no more input comes */
    const char *failure; /* a constant; nothing can be read or written any more */
};

/* Both return the number of bytes, which may be 0. `room` is at least SOCKET_RECORD_BYTES, so that
 * no input stays inside OpenSSL. After a short write, the next one begins with the rest. */
size_t socket_read(struct socket *s, uint8_t *into, size_t room);
size_t socket_write(struct socket *s, struct slice bytes);
/* False during the TLS handshake. */
bool socket_is_ready(const struct socket *s);
/* Ends the output. Later reads return raw bytes, to be discarded. */
void socket_finish(struct socket *s);
void socket_close(struct socket *s);

#endif
