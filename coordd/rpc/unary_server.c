/* unary_server.c - answers the calls that need no replica; see unary.h. */
#include <stdlib.h>
#include <string.h>

#include "coordd/rpc/internal.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/check.h"
#include "libcoord/base/principal.h"

enum {
    UNREAD_CALLS_MAX = 128,   /* for each cell and kind of caller; further calls are refused */
    REQUEST_BYTES_MAX = 4096, /* a longer request is refused */
};

struct unread {
    struct rpc_tag tag;
    struct port_cell *cell;    /* borrowed */
    grpc_call *call;           /* owned */
    grpc_byte_buffer *message; /* owned */
    enum unary_method method;
    bool of_operator;
    uint32_t seat;
};

void unary_serve(struct port_cell *cell, enum unary_method method, unary_handler *handler,
                 void *context)
{
    cell->services[method] = (struct unary_service){handler, context};
}

static void take_request(struct rpc_tag *tag, bool ok)
{
    struct unread *u = container_of(tag, struct unread, tag);
    struct port *port = u->cell->port;
    const struct unary_service *service = &u->cell->services[u->method];
    struct unary_request request = {.of_operator = u->of_operator, .seat = u->seat};
    struct buffer answer = BUFFER_INIT;
    if (ok && u->message != NULL && service->handler != NULL && !port->stopping &&
        grpc_byte_buffer_length(u->message) <= REQUEST_BYTES_MAX &&
        rpc_message_bytes(port, u->message, &request.bytes) &&
        service->handler(service->context, &request, &answer))
        port_answer_call(port, u->call, buffer_slice(&answer));
    else
        port_refuse_for(port, u->call, GRPC_STATUS_UNAVAILABLE, u->cell->reason, u->cell->why);
    port->calls_out--;
    u->cell->unread_counts[u->of_operator]--;
    buffer_release(&answer);
    grpc_byte_buffer_destroy(u->message);
    free(u);
}

static bool is_operator(const struct port *port, const struct connection *from)
{
    return strncmp(from->principal, "member:", strlen("member:")) == 0 ||
           port_tls_mode(port) == TLS_OFF;
}

bool unary_answer(struct port_cell *cell, grpc_call *call, enum unary_method method,
                  const struct connection *from)
{
    bool of_operator = is_operator(cell->port, from);
    if (cell->services[method].handler == NULL ||
        cell->unread_counts[of_operator] == UNREAD_CALLS_MAX)
        return false;
    struct unread *u = check_malloc(sizeof *u);
    *u = (struct unread){
        .tag = {.done = take_request, .of_client = !of_operator},
        .cell = cell,
        .call = call,
        .method = method,
        .of_operator = of_operator,
        .seat = who_is_member(slice_of_string(from->principal)) ? who_seat(from->principal) : 0};
    cell->unread_counts[of_operator]++;
    cell->port->calls_out++;
    rpc_start_batch(
        call, &(grpc_op){.op = GRPC_OP_RECV_MESSAGE, .data.recv_message.recv_message = &u->message},
        1, &u->tag);
    return true;
}
