/* refuse.c - calls that end before they began: an unknown method, a stranger's
 * link, one stream too many, or one whose answer is known at once. */
#include <stdlib.h>

#include "coordd/rpc/internal.h"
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

/* `message` may be NULL. */
static void end_call(struct port *port, grpc_call *call, grpc_status_code status, const char *text,
                     grpc_byte_buffer *message)
{
    struct refusal *r = check_calloc(1, sizeof *r);
    r->tag = (struct rpc_tag){.done = refusal_done, .of_client = true};
    r->port = port;
    r->call = call;
    r->message = message;
    port->calls_out++;

    grpc_slice details = grpc_slice_from_copied_string(text);
    grpc_op ops[4] = {
        {.op = GRPC_OP_SEND_INITIAL_METADATA},
        {.op = GRPC_OP_SEND_STATUS_FROM_SERVER},
        {.op = GRPC_OP_RECV_CLOSE_ON_SERVER},
        {.op = GRPC_OP_SEND_MESSAGE, .data.send_message.send_message = message},
    };
    ops[1].data.send_status_from_server.status = status;
    ops[1].data.send_status_from_server.status_details = &details;
    ops[2].data.recv_close_on_server.cancelled = &r->cancelled;
    rpc_start_batch(call, ops, message != NULL ? 4 : 3, &r->tag);
    grpc_slice_unref(details);
}

void port_refuse_call(struct port *port, grpc_call *call, grpc_status_code status, const char *text)
{
    end_call(port, call, status, text, NULL);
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
    end_call(port, call, GRPC_STATUS_OK, "", rpc_message_of(message));
}

void rpc_refuse_call(struct rpc *rpc, grpc_call *call, grpc_status_code status, const char *text)
{
    port_refuse_call(rpc->port, call, status, text);
}
