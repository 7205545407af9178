/* net.h - the connections of a process: listening sockets, admission, TLS and name lookups.
 *
 * This folder knows no cell and no call. It hands admitted sockets to coordd/rpc. This header holds
 * what its files share with that folder. */
#ifndef COORD_NET_NET_H
#define COORD_NET_NET_H

#include <stdbool.h>
#include <stdint.h>

enum {
    RPC_WHY_BYTES = 256,
    RPC_ADDRESSES_BYTES = 512, /* a longer list is cut */
    /* An unusual number on purpose: admission.c recognises members by it. */
    RPC_METADATA_BYTES_MAX = 16 * 1024 + 67,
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

/* For the audit log; called from any thread. `who` may be empty, or only claimed. */
typedef void rpc_take_refusal(void *context, const char *from, const char *who, const char *reason);

int64_t rpc_now_ns(void); /* CLOCK_BOOTTIME */

#endif
