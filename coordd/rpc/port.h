/* port.h - the gRPC server of a process. All its cells share it.
 *
 * The listener admits a connection without knowing a cell. Each call then picks its cell (cells.c),
 * and goes to that cell's struct rpc (rpc.h).
 *
 * One thread uses a port and all its rpcs: the one that calls port_poll. Only port_wake may be
 * called from another. */
#ifndef COORD_RPC_PORT_H
#define COORD_RPC_PORT_H

#include "coordd/contract/member.h"
#include "coordd/net/net.h"
#include "coordd/net/tls.h"
#include "libcoord/base/err.h"

enum { PORT_CELLS_MAX = 32 };

/* The most connections that the principal may have; called from any thread. */
typedef uint64_t rpc_connection_quota(void *context, const char *principal);

struct port_options {
    const char *listen;       /* host:port */
    uint32_t self;            /* the seat, which the certificate names */
    uint32_t cells_count;     /* that will be added */
    struct tls *tls;          /* borrowed until port_free; NULL: off */
    bool local_users;         /* every user of the UNIX socket gets in although TLS is required */
    uint32_t connections_max; /* of clients; 0: no limit */
    /* Each may be NULL. */
    rpc_connection_quota *connection_quota;
    rpc_take_refusal *take_refusal;                        /* of a connection */
    void (*take_warning)(void *context, const char *text); /* for the log */
    void *context;
};

struct port;
/* A cell as callers name it. It lives as long as its port, also while it has no rpc. */
struct port_cell;

/* Listens on options->listen and, if that is reachable over loopback, on the abstract UNIX socket
 * coord-<IP address>-<port>. `why` (RPC_WHY_BYTES) names what was wrong, for a person. */
MUST_USE enum rpc_result port_new(const struct port_options *options, struct port **ret, char *why);
/* Listens as port_new would, and closes the sockets again. */
MUST_USE enum rpc_result port_try_listen(const char *listen, char *why);
/* After rpc_free of all its cells: stops listening, and gives what is under way a moment to leave.
 * port_wake may still be called. Accepts NULL. */
void port_stop(struct port *port);
/* Stops it first, if that is still to do. Accepts NULL. */
void port_free(struct port *port);

/* `id` is NULL and `name` is empty if the cell's
 * directory cannot be read. Both are copied. */
struct port_cell *port_add_cell(struct port *port, const uint8_t *id, const char *name);
/* The same for a place that has no rpc. */
void port_cell_rename(struct port_cell *cell, const uint8_t *id, const char *name);
/* No call finds a hidden cell. */
void port_cell_hide(struct port_cell *cell, bool is_hidden);
/* Calls that name no cell go to this one, or are refused. Without a name they go to the first.
 * `name` is borrowed. */
void port_set_default(struct port *port, const char *name);
/* While the cell has no rpc, its calls are refused with UNAVAILABLE and this text. */
void port_cell_explain(struct port_cell *cell, const char *text);
/* The same for a cell that does not come back. Its peers treat it like a process that has ended. */
void port_cell_set_down(struct port_cell *cell, const char *reason);

/* Sends what is queued, then waits until something happened or deadline_ns
 * (the lease clock) came, and hands over what has arrived: members' messages first, and
 * clients' for one slice. Returns at once after a port_wake, and while work is left over. */
void port_poll(struct port *port, int64_t deadline_ns);
/* When the last port_poll began, or stopped waiting. */
int64_t port_woke_ns(const struct port *port);
/* For how long clients' input may have waited unread. It is at most RPC_UNREAD_MS_MAX, so that
 * sessions also expire on a server that never catches up. */
int64_t port_unread_ns(const struct port *port, int64_t now_ns);
/* From any thread: makes the current or the next port_poll return. */
void port_wake(struct port *port);

/* Starts writing what is queued: for members and, for one slice, for clients. */
void port_flush(struct port *port);

/* Those that count towards connections_max. */
uint32_t port_client_connections(const struct port *port);
uint32_t port_client_connections_max(const struct port *port);
enum tls_mode port_tls_mode(const struct port *port);
/* Accepted TCP connections without TLS, those of members included. */
uint32_t port_plain_connections(const struct port *port);
/* Those of a principal, for transport_status. */
uint32_t port_connections_of(const void *port, const char *principal);

const struct rpc_addresses *port_addresses(const struct port *port);

#endif
