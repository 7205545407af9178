/* connection.h - the sockets that were handed to gRPC: who is at the other end, and their TLS.
 *
 * gRPC treats every socket as plain. This module defines recvmsg, sendmsg, getpeername and close
 * for the whole program, and applies TLS to the descriptors that have it (decision 36). Any thread
 * may call these functions. */
#ifndef COORD_NET_CONNECTION_H
#define COORD_NET_CONNECTION_H

#include <stdatomic.h>
#include <stdint.h>

#include "coordd/net/shim/unfinished.h"
#include "coordd/net/shim/window_updates.h"
#include "coordd/net/tls_socket.h"
#include "libcoord/base/avl.h"

/* A socket can be added only if its number is below this. */
enum { CONNECTION_DESCRIPTORS_MAX = 1 << 18 };

/* A forwarded connection ends at another member, and is not in this module's table. */
enum connection_kind { CONNECTION_PLAIN, CONNECTION_LOCAL, CONNECTION_TLS, CONNECTION_FORWARDED };

/* The counts of the open connections that one server has accepted. */
struct connection_counts {
    atomic_uint clients, reserved, plain;
    struct avl by_principal; /* each principal's number of client connections; for connections_of */
};

struct connection {
    enum connection_kind kind;
    int fd;                /* set by connection_add */
    bool lacks_tls;        /* `tls = require` would refuse it or a call; counted as plain */
    bool reserved;         /* it has one of the places for members */
    bool has_share;        /* its principal may not take all connections or calls */
    bool is_carrier;       /* dialled for forwarded calls, and read like a client */
    const char *principal; /* copied */
    int64_t certificate_start_s, certificate_end_s; /* of a caller's certificate: Unix time, or 0 */
    struct tls_socket *socket;                      /* owned; NULL unless CONNECTION_TLS */
    struct unfinished *unfinished;                  /* owned; NULL unless it was accepted */
    struct connection_counts *counts;               /* borrowed until connections_detach; or NULL */
    const void *verifier;                           /* only compared, by connections_cut */
    /* The caller of connection_add leaves the fields below at zero. */
    uint64_t serial;
    atomic_uint holders;
    atomic_bool was_read, was_written, closed;
    atomic_bool overflowed;  /* it has exceeded a bound of unfinished.h */
    _Atomic int64_t read_ns; /* 0 until connection_time_reads sets it; then each read renews it */
    struct window_updates window_updates;
    uint64_t counted_bytes; /* see connection_counted_bytes */
};

/* Registers a copy of `c` for `fd`. The entry lives until `fd` is closed and nobody holds it. */
void connection_add(int fd, const struct connection *c);
/* Returns the entry of `fd`, or NULL. The caller must keep `fd` open. */
const struct connection *connection_find(int fd);
/* Finds and holds a connection by gRPC's name for a call's peer. Returns NULL if the connection is
 * closed: newer versions of gRPC close a socket while its calls still exist, and its number may be
 * in use again. */
const struct connection *connection_hold_named(const char *peer);
const struct connection *connection_hold(const struct connection *c); /* returns `c` */
void connection_release(const struct connection *c);                  /* accepts NULL */
/* Sets `lacks_tls`. */
void connection_mark_plain(const struct connection *c);
void connection_time_reads(const struct connection *c);
/* Returns the counter that this connection's streams share for their turns (coordd/rpc/turns). Only
 * the network thread uses it. */
uint64_t *connection_counted_bytes(const struct connection *c);

void connections_count_forwarded(struct connection_counts *counts, const char *principal, int by);
uint32_t connections_of(const struct connection_counts *counts, const char *principal,
                        bool with_forwarded);

/* Cuts this verifier's TLS connections for which `must_end` holds, and returns their number. */
uint32_t connections_cut(void *verifier, bool (*must_end)(void *verifier, const SSL *ssl));
/* Detaches all connections from `counts`, because gRPC may close sockets after the server is
 * freed. */
void connections_detach(struct connection_counts *counts);

#endif
