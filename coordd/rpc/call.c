/* call.c - see call.h. */
#include "coordd/rpc/call.h"

#include <grpc/byte_buffer_reader.h>
#include <stdio.h>
#include <string.h>

void rpc_call_start(struct rpc_call *c, grpc_channel *channel, grpc_completion_queue *queue,
                    struct rpc_tag *tag)
{
    gpr_timespec deadline = gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                                         gpr_time_from_millis(c->timeout_ms, GPR_TIMESPAN));
    grpc_metadata cell = {.key = grpc_slice_from_static_string(c->cell_key),
                          .value = grpc_slice_from_copied_string(c->cell != NULL ? c->cell : "")};
    c->status = GRPC_STATUS_UNKNOWN;
    c->details = c->answer = grpc_empty_slice();
    c->channel = channel;
    c->call =
        grpc_channel_create_call(channel, NULL, GRPC_PROPAGATE_DEFAULTS, queue,
                                 grpc_slice_from_static_string(c->method), NULL, deadline, NULL);
    const grpc_op ops[] = {
        {.op = GRPC_OP_SEND_INITIAL_METADATA,
         .data.send_initial_metadata = {.count = c->cell != NULL, .metadata = &cell}},
        {.op = GRPC_OP_SEND_MESSAGE, .data.send_message.send_message = c->request},
        {.op = GRPC_OP_SEND_CLOSE_FROM_CLIENT},
        {.op = GRPC_OP_RECV_INITIAL_METADATA,
         .data.recv_initial_metadata.recv_initial_metadata = &c->initial},
        {.op = GRPC_OP_RECV_MESSAGE, .data.recv_message.recv_message = &c->reply},
        {.op = GRPC_OP_RECV_STATUS_ON_CLIENT,
         .data.recv_status_on_client = {.trailing_metadata = &c->trailing,
                                        .status = &c->status,
                                        .status_details = &c->details}},
    };
    rpc_start_batch(c->call, ops, sizeof ops / sizeof ops[0], tag);
    grpc_slice_unref(cell.value);
}

bool rpc_call_finish(struct rpc_call *c, struct slice *ret, char *why, size_t why_bytes)
{
    grpc_byte_buffer_reader reader;
    (void)snprintf(why, why_bytes, "%.*s", (int)GRPC_SLICE_LENGTH(c->details),
                   (const char *)GRPC_SLICE_START_PTR(c->details));
    if (c->status != GRPC_STATUS_OK || c->reply == NULL ||
        !grpc_byte_buffer_reader_init(&reader, c->reply))
        return false;
    c->answer = grpc_byte_buffer_reader_readall(&reader);
    grpc_byte_buffer_reader_destroy(&reader);
    *ret = slice_of(GRPC_SLICE_START_PTR(c->answer), GRPC_SLICE_LENGTH(c->answer));
    return true;
}

void rpc_call_release(struct rpc_call *c)
{
    grpc_byte_buffer_destroy(c->request);
    if (c->call == NULL)
        return;
    grpc_call_unref(c->call);
    grpc_channel_destroy(c->channel);
    grpc_byte_buffer_destroy(c->reply);
    grpc_metadata_array_destroy(&c->initial);
    grpc_metadata_array_destroy(&c->trailing);
    grpc_slice_unref(c->details);
    grpc_slice_unref(c->answer);
}

/* tests/e2e/members/test_join.py checks that gRPC still uses the first text. tls_dial.c uses
 * the same texts when it cannot connect. */
struct rpc_failure rpc_failure_of(const char *text)
{
    return (struct rpc_failure){.unconnected = strstr(text, "failed to connect") != NULL,
                                .refused = strstr(text, "Connection refused") != NULL};
}
