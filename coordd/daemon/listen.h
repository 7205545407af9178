/* listen.h - the sockets on which a server hears of new connections. */
#ifndef COORD_DAEMON_LISTEN_H
#define COORD_DAEMON_LISTEN_H

#include <stdbool.h>
#include <stdint.h>

#include "libcoord/base/err.h"

enum {
    RPC_WHY_BYTES = 256,
    RPC_ADDRESSES_BYTES = 512, /* a longer list is cut */
    /* A name may have several addresses; and the UNIX socket. */
    LISTENERS_MAX = 16,
};

enum rpc_result {
    RPC_OK = 0,
    RPC_ADDRESS_INVALID, /* not host:port */
    RPC_ADDRESS_TAKEN,   /* another process listens there */
    RPC_ADDRESS_ABSENT,  /* no interface has the address, or the name does not resolve */
    RPC_ADDRESS_FAILED,  /* the system refuses for another reason */
    RPC_GRPC_UNFIT,      /* this version of gRPC fails the self-test */
};

/* The TCP addresses of the listening sockets, as comma-separated IP:port. */
struct rpc_addresses {
    char bound[RPC_ADDRESSES_BYTES];
    char absent[RPC_ADDRESSES_BYTES]; /* bound in advance: no interface had them */
    bool loopback_only;               /* a name other than localhost has only loopback addresses */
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
