/* net.h - the connections of a process: admission, TLS and name lookups.
 *
 * This folder hands admitted sockets to coordd/rpc. This header holds definitions that both use. */
#ifndef COORD_NET_NET_H
#define COORD_NET_NET_H

#include <stdbool.h>
#include <stdint.h>

#include "coordd/daemon/listen.h"

enum {
    /* An unusual number on purpose: without TLS, admission.c recognises members by it. */
    RPC_METADATA_BYTES_MAX = 16 * 1024 + 67,
};

/* Records a refused connection or call for the audit log. Any thread may call it. `who` may be
 * empty, or an unverified claim. */
typedef void rpc_take_refusal(void *context, const char *from, const char *who, const char *reason);

int64_t rpc_now_ns(void); /* the same as clock_now_ns */

#endif
