/* port.h - the gRPC server of a process. All its cells share it.
 *
 * The listener admits a connection without knowing a cell. Each call then picks its cell (cells.c).
 * A cell that is up has a struct rpc (rpc.h) for its clients' streams and its links.
 *
 * One thread uses a port and all its rpcs: the one that calls port_poll. Only port_wake may be
 * called from another. */
#ifndef COORD_RPC_PORT_H
#define COORD_RPC_PORT_H

#include "coordd/contract/member.h"
#include "coordd/net/net.h"
#include "coordd/net/tls.h"
#include "libcoord/base/err.h"
#include "libcoord/base/reasons.h"

enum { PORT_CELLS_MAX = 32 };

/* Returns the most connections that the principal may have. Any thread may call it. */
typedef uint64_t rpc_connection_quota(void *context, const char *principal);

struct port_options {
    const char *listen;       /* host:port */
    uint32_t self;            /* the seat, which the certificate names */
    uint32_t cells_count;     /* the most cells that will be added */
    struct tls *tls;          /* borrowed until port_free; NULL: off */
    bool local_users;         /* every user of the UNIX socket gets in although TLS is required */
    uint32_t connections_max; /* of clients; 0: no limit */
    /* Each of these callbacks may be NULL. */
    rpc_connection_quota *connection_quota;
    rpc_take_refusal *take_refusal;                        /* records a refused connection */
    void (*take_warning)(void *context, const char *text); /* for the log */
    void *context;
};

struct port;
/* A cell as callers name it. It lives as long as its port, also while it has no rpc. */
struct port_cell;

/* Listens on options->listen and, if its host is a loopback or wildcard address or "localhost", on
 * the abstract UNIX socket coord-<loopback address>-<port>. On failure, `why` (RPC_WHY_BYTES) has a
 * message. */
MUST_USE enum rpc_result port_new(const struct port_options *options, struct port **ret, char *why);
/* Listens as port_new would, and closes the sockets again. */
MUST_USE enum rpc_result port_try_listen(const char *listen, char *why);
/* Stops listening, and gives the messages that are under way a moment to leave. Call this after
 * rpc_free of all cells. port_wake may still be called. Accepts NULL. */
void port_stop(struct port *port);
/* Frees the port, and stops it first if necessary. Accepts NULL. */
void port_free(struct port *port);

/* Adds a cell. `id` is NULL and `name` is empty if they are not known. Both are copied. */
struct port_cell *port_add_cell(struct port *port, const uint8_t *id, const char *name);
/* Sets the id and name of a cell that has no rpc, with the rules of port_add_cell. */
void port_cell_rename(struct port_cell *cell, const uint8_t *id, const char *name);
/* Hides or shows a cell. A call cannot select a hidden cell by its name, and refusals do not list
 * it. */
void port_cell_hide(struct port_cell *cell, bool is_hidden);
/* Sets the default cell: calls that name no cell go to it, or are refused. If `name` is empty, they
 * go to the first cell. `name` is borrowed. */
void port_set_default(struct port *port, const char *name);
/* Sets the text with which the cell's calls are refused, as UNAVAILABLE, while it has no rpc. */
void port_cell_explain(struct port_cell *cell, const char *text);
void port_cell_explain_for(struct port_cell *cell, enum reason reason, const char *text);
/* Like port_cell_explain, but for a cell that has failed or was stopped. A peer that dials a link
 * to it treats it like a process that has ended. */
void port_cell_set_down(struct port_cell *cell, const char *reason);

/* Starts writing what is queued, waits until something happens or deadline_ns (the lease clock)
 * comes, and hands over what has arrived, in the order that round.c describes. It does not wait
 * after a port_wake, or while work is left over. */
void port_poll(struct port *port, int64_t deadline_ns);
/* Returns when the last port_poll began, or stopped waiting. */
int64_t port_woke_ns(const struct port *port);
/* Returns how long clients' input may have waited unread. The result is at most RPC_UNREAD_MS_MAX,
 * so that sessions also expire on a server that never catches up. */
int64_t port_unread_ns(const struct port *port, int64_t now_ns);
enum line_speed port_line_speed(struct port *port, int64_t now_ns);
/* Makes the current or the next port_poll return. Any thread may call it. */
void port_wake(struct port *port);

/* Starts writing what is queued: for members and, for one slice, for clients. */
void port_flush(struct port *port);

/* Returns the number of connections that count towards connections_max. */
uint32_t port_client_connections(const struct port *port);
uint32_t port_client_connections_max(const struct port *port);
enum tls_mode port_tls_mode(const struct port *port);
/* With `tls = allow`, returns the number of accepted connections that `require` would refuse,
 * including those of members. */
uint32_t port_plain_connections(const struct port *port);
/* Returns how many connections count towards a principal's quota, for transport_status. */
uint32_t port_connections_of(const void *port, const char *principal);

const struct rpc_addresses *port_addresses(const struct port *port);

#endif
