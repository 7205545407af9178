/* refuse.c - calls that end before they began: an unknown method, a stranger's
 * link, one stream too many, or one whose answer is known at once. */
#include <stdio.h>
#include <stdlib.h>

#include "coordd/rpc/internal.h"
#include "coordd/rpc/link.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/check.h"

struct refusal {
    struct rpc_tag tag;
    struct port *port;         /* borrowed */
    grpc_call *call;           /* owned */
    grpc_byte_buffer *message; /* owned; may be NULL */
    int cancelled;
};

static void refusal_done(struct rpc_tag *tag, bool ok)
{
    (void)ok; /* the caller may be gone already: all the same to us */
    struct refusal *r = container_of(tag, struct refusal, tag);
    r->port->calls_out--;
    grpc_call_unref(r->call);
    grpc_byte_buffer_destroy(r->message);
    free(r);
}

grpc_op rpc_status_op(grpc_status_code status, grpc_slice *details, enum reason reason,
                      grpc_metadata *trailer)
{
    char number[sizeof "4294967295"];
    (void)snprintf(number, sizeof number, "%u", (unsigned)reason);
    /* A slice of a few bytes is inline, so nobody has to free it. */
    *trailer = (grpc_metadata){.key = grpc_slice_from_static_string(TRAILER_REASON),
                               .value = grpc_slice_from_copied_string(number)};
    return (grpc_op){
        .op = GRPC_OP_SEND_STATUS_FROM_SERVER,
        .data.send_status_from_server = {.status = status,
                                         .status_details = details,
                                         .trailing_metadata = trailer,
                                         .trailing_metadata_count =
                                             status != GRPC_STATUS_OK && reason != REASON_UNSAID}};
}

enum reason rpc_reason_of(const grpc_metadata_array *trailers)
{
    uint64_t number = metadata_number(trailers, TRAILER_REASON, REASON_UNSAID);
    return number <= UINT16_MAX ? (enum reason)number : REASON_OTHER;
}

/* `cells` and `message` may be NULL. */
static void end_call(struct port *port, grpc_call *call, grpc_status_code status,
                     enum reason reason, const char *text, const char *cells,
                     grpc_byte_buffer *message)
{
    struct refusal *r = check_calloc(1, sizeof *r);
    r->tag = (struct rpc_tag){.done = refusal_done, .of_client = true};
    r->port = port;
    r->call = call;
    r->message = message;
    port->calls_out++;

    grpc_slice details = grpc_slice_from_copied_string(text);
    char names[TRAILER_CELLS_BYTES_MAX + 1];
    (void)snprintf(names, sizeof names, "%s", cells != NULL ? cells : "");
    grpc_metadata trailers[2] = {[1] = {.key = grpc_slice_from_static_string(TRAILER_CELLS),
                                        .value = grpc_slice_from_copied_string(names)}};
    grpc_op ops[4] = {
        {.op = GRPC_OP_SEND_INITIAL_METADATA},
        rpc_status_op(status, &details, reason, &trailers[0]),
        {.op = GRPC_OP_RECV_CLOSE_ON_SERVER},
        {.op = GRPC_OP_SEND_MESSAGE, .data.send_message.send_message = message},
    };
    ops[1].data.send_status_from_server.trailing_metadata_count += cells != NULL;
    ops[2].data.recv_close_on_server.cancelled = &r->cancelled;
    rpc_start_batch(call, ops, message != NULL ? 4 : 3, &r->tag);
    grpc_slice_unref(details);
    grpc_slice_unref(trailers[1].value);
}

void port_refuse_for(struct port *port, grpc_call *call, grpc_status_code status,
                     enum reason reason, const char *text)
{
    end_call(port, call, status, reason, text, NULL, NULL);
}

void port_refuse_unknown_cell(struct port *port, grpc_call *call, const char *names,
                              const char *text)
{
    end_call(port, call, GRPC_STATUS_FAILED_PRECONDITION, REASON_UNKNOWN_CELL, text, names, NULL);
}

void port_refuse_call(struct port *port, grpc_call *call, grpc_status_code status, const char *text)
{
    port_refuse_for(port, call, status, REASON_OTHER, text);
}

grpc_byte_buffer *rpc_message_of(struct slice bytes)
{
    grpc_slice copy = grpc_slice_from_copied_buffer((const char *)bytes.data, bytes.length);
    grpc_byte_buffer *message = grpc_raw_byte_buffer_create(&copy, 1);
    grpc_slice_unref(copy);
    return message;
}

void port_answer_call(struct port *port, grpc_call *call, struct slice message)
{
    end_call(port, call, GRPC_STATUS_OK, REASON_UNSAID, "", NULL, rpc_message_of(message));
}

void rpc_refuse_call(struct rpc *rpc, grpc_call *call, grpc_status_code status, const char *text)
{
    port_refuse_call(rpc->port, call, status, text);
}
