/* listen.h - a server's listening sockets. */
#ifndef COORD_DAEMON_LISTEN_H
#define COORD_DAEMON_LISTEN_H

#include <stdbool.h>
#include <stdint.h>

#include "libcoord/base/err.h"

enum {
    RPC_WHY_BYTES = 256,
    RPC_ADDRESSES_BYTES = 512, /* a longer list is cut */
    /* There is one listener for each address of a name, and one for the UNIX socket. */
    LISTENERS_MAX = 16,
};

enum rpc_result {
    RPC_OK = 0,
    RPC_ADDRESS_INVALID, /* not host:port */
    RPC_ADDRESS_TAKEN,   /* the address is in use (EADDRINUSE) */
    RPC_ADDRESS_ABSENT,  /* no interface has the address, or the name does not resolve */
    RPC_ADDRESS_FAILED,  /* the system refuses for another reason */
    RPC_GRPC_UNFIT,      /* this version of gRPC fails the self-test */
};

/* The TCP addresses of the listening sockets, as comma-separated IP:port. */
struct rpc_addresses {
    char bound[RPC_ADDRESSES_BYTES];
    char absent[RPC_ADDRESSES_BYTES]; /* bound in advance: no interface had them */
    bool loopback_only;               /* a name other than localhost has only loopback addresses */
    bool is_beyond_loopback;          /* other machines may reach one of them */
};

struct listeners {
    int fds[LISTENERS_MAX]; /* owned, non-blocking */
    uint32_t count;
    uint16_t port;
    struct rpc_addresses addresses;
};

/* Listens on `text` (host:port) and on the matching abstract UNIX socket, if there is one. On
 * failure no socket stays open, and `why` (RPC_WHY_BYTES) has the reason. [::] and 0.0.0.0 mean all
 * addresses of both families. */
MUST_USE enum rpc_result listeners_open(const char *text, struct listeners *ret, char *why);
/* Like listeners_open, but without the UNIX socket. */
MUST_USE enum rpc_result listeners_open_tcp(const char *text, struct listeners *ret, char *why);
void listeners_close(struct listeners *l);

#endif
