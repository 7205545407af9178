/* unary.h - single calls between servers that need no replica on either side. Unlike probe.h they
 * do not block: they run in the rounds of the port. */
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
    const char *why;     /* likewise; if it was not answered */
};

/* Calls the same cell at an IP address. With TLS the server must have the certificate of `seat`.
 * `method` is a constant; `request` is copied. */
struct unary *unary_begin(struct port_cell *cell, const struct address *to, uint32_t seat,
                          const char *method, struct slice request);
/* After each port_poll. True once the call has ended. */
bool unary_poll(struct unary *u, struct unary_result *ret);
/* Cancels it if need be; before port_stop. Accepts NULL. */
void unary_free(struct unary *u);

/* Appends the answer to `bytes`. False: the call is treated like one of an unknown method. */
typedef bool unary_handler(void *context, struct buffer *bytes);
/* Answers `method`, a constant, whether or not the cell has an rpc. Its request is not read. */
void unary_serve(struct port_cell *cell, const char *method, unary_handler *handler, void *context);

#endif
