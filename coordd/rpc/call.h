/* call.h - one outgoing gRPC call with one request and one answer, for unary.c and probe.c. */
#ifndef COORD_RPC_CALL_H
#define COORD_RPC_CALL_H

#include "coordd/rpc/internal.h"

/* The caller sets the first group of fields, and zeroes the rest. */
struct rpc_call {
    const char *method, *cell_key; /* constants */
    const char *cell; /* the value of that metadata; borrowed until the start. NULL: none */
    uint32_t timeout_ms;
    grpc_byte_buffer *request; /* owned, like all that follows */

    grpc_channel *channel;
    grpc_call *call; /* NULL before the start */
    grpc_byte_buffer *reply;
    grpc_metadata_array initial, trailing;
    grpc_status_code status;
    grpc_slice details, answer;
};

/* Starts the call, and takes the channel over. `tag` comes out of the queue when the call has
 * ended. */
void rpc_call_start(struct rpc_call *c, grpc_channel *channel, grpc_completion_queue *queue,
                    struct rpc_tag *tag);
/* Returns whether the call was answered. Call this once, after the tag has come out of the queue.
 * *ret is borrowed until rpc_call_release. */
bool rpc_call_finish(struct rpc_call *c, struct slice *ret, char *why, size_t why_bytes);
void rpc_call_release(struct rpc_call *c);

/* Facts about a failure that gRPC gives only in the text of a status. */
struct rpc_failure {
    bool unconnected; /* the request was not sent */
    bool refused;     /* the connection was refused, as when nobody listens at the address */
};
struct rpc_failure rpc_failure_of(const char *text);

#endif
