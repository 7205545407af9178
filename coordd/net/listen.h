/* listen.h - the sockets on which a server hears of new connections. */
#ifndef COORD_NET_LISTEN_H
#define COORD_NET_LISTEN_H

#include "coordd/net/net.h"
#include "libcoord/base/err.h"

enum {
    /* A name may have several addresses; and the UNIX socket. */
    LISTENERS_MAX = 16,
};

struct listeners {
    int fds[LISTENERS_MAX]; /* owned, non-blocking */
    uint32_t count;
    uint16_t port;
    struct rpc_addresses addresses;
};

/* On `text` (host:port) and the abstract UNIX socket beside it, if there is one: on all of
 * it or, with `why` (RPC_WHY_BYTES), on nothing. [::] and 0.0.0.0 are all addresses of both
 * families. */
MUST_USE enum rpc_result listeners_open(const char *text, struct listeners *ret, char *why);
/* The same without the UNIX socket. */
MUST_USE enum rpc_result listeners_open_tcp(const char *text, struct listeners *ret, char *why);
void listeners_close(struct listeners *l);

#endif
