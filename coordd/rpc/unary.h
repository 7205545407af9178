/* unary.h - makes single calls to other servers, and answers calls that need no replica. Unlike
 * those of probe.h, the calls do not block: they run in the rounds of the port. */
#ifndef COORD_RPC_UNARY_H
#define COORD_RPC_UNARY_H

#include "coordd/daemon/address.h"
#include "coordd/rpc/port.h"
#include "libcoord/base/bytes.h"

enum { UNARY_TIMEOUT_MS = 2000 }; /* after the TLS handshake, which has its own limits */

struct unary;

struct unary_result {
    bool answered;
    bool refused;        /* nobody listens */
    struct slice answer; /* borrowed until unary_free */
    const char *why;     /* why it was not answered; borrowed likewise */
};

/* Starts a call to the same cell at an IP address. With `tls = require` the server must have the
 * certificate of `seat`, or of any seat if that is 0. `method` is a constant; `request` is
 * copied. */
struct unary *unary_begin(struct port_cell *cell, const struct address *to, uint32_t seat,
                          const char *method, struct slice request);
/* Returns true once the call has ended. Call it after each port_poll. */
bool unary_poll(struct unary *u, struct unary_result *ret);
/* Frees the call, and cancels it if necessary. Call this before port_stop. Accepts NULL. */
void unary_free(struct unary *u);

/* ---- answering (unary_server.c) ---- */

#define SEAT_METHOD    "/coord.v1.Replica/Seat"
#define EXECUTE_METHOD "/coord.v1.Coord/Execute"

/* The handler of UNARY_EXECUTE gets only calls that arrive while the cell has no rpc. */
enum unary_method { UNARY_SEAT, UNARY_EXECUTE, UNARY_METHODS_COUNT };

struct unary_request {
    struct slice bytes;
    bool of_operator; /* the caller's principal is a member, or TLS is off */
    uint32_t seat;    /* the one that the caller's certificate names, or 0 */
};

/* Answers a request by appending to `bytes`. If it returns false, the call is refused with the text
 * of port_cell_explain. */
typedef bool unary_handler(void *context, const struct unary_request *request,
                           struct buffer *bytes);
/* Sets the cell's handler for a method. `handler` may be NULL. */
void unary_serve(struct port_cell *cell, enum unary_method method, unary_handler *handler,
                 void *context);

#endif
