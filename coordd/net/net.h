/* net.h - the connections of a process: admission, TLS and name lookups.
 *
 * This folder knows no cell and no call. It hands admitted sockets to coordd/rpc. This header holds
 * what its files share with that folder. */
#ifndef COORD_NET_NET_H
#define COORD_NET_NET_H

#include <stdbool.h>
#include <stdint.h>

#include "coordd/daemon/listen.h"

enum {
    /* An unusual number on purpose: admission.c recognises members by it. */
    RPC_METADATA_BYTES_MAX = 16 * 1024 + 67,
};

/* For the audit log; called from any thread. `who` may be empty, or only claimed. */
typedef void rpc_take_refusal(void *context, const char *from, const char *who, const char *reason);

int64_t rpc_now_ns(void); /* the lease clock */

#endif
