/* passage.c - one forwarded call: the client's call to this server, and ours to the target.
 *
 * Each direction reads its next message when the last one is written. The target's status follows
 * its last message. If the client's call ends, ours is cancelled. */
#include "coordd/rpc/forward/forward.h"
#include "libcoord/base/units.h"

_Static_assert(FORWARD_BYTES_MAX + 2 * RPC_PEER_MESSAGE_BYTES_MAX < UNFINISHED_LARGE_BYTES_MAX,
               "no client can make the target close a carrier");

static void start(struct passage *p, grpc_call *call, const grpc_op *ops, size_t count,
                  struct rpc_tag *tag)
{
    p->tags_out++;
    rpc_start_batch(call, ops, count, tag);
}

/* Starts an operation on the client's call, together with the initial metadata if that is still
 * unsent. An Execute gets its initial metadata with the answer, and a stream at the start. */
static void tell_client(struct passage *p, grpc_op op, struct rpc_tag *tag)
{
    const grpc_op ops[] = {op, {.op = GRPC_OP_SEND_INITIAL_METADATA}};
    start(p, p->client, ops, p->greeted ? 1 : 2, tag);
    p->greeted = true;
}

static void let_go(struct flow *f)
{
    f->passage->rpc->port->flows_bytes -= f->held_bytes;
    f->held_bytes = 0;
    list_remove(&f->holding);
}

void passage_abort(struct passage *p, grpc_status_code status, const char *text)
{
    p->over = true;
    let_go(&p->up);
    let_go(&p->down);
    (void)grpc_call_cancel_with_status(p->client, status, text, NULL);
    (void)grpc_call_cancel(p->target, NULL);
}

/* Every completion ends here. It passes the target's status on when that is due, and frees the
 * passage after the last completion. */
static void settle(struct passage *p)
{
    if (p->target_ended && !p->over && !p->down.reading && !p->down.writing) {
        grpc_metadata trailer;
        grpc_op op = rpc_status_op(p->status, &p->details, rpc_reason_of(&p->trailing), &trailer);
        p->over = true;
        tell_client(p, op, &p->on_told);
    }
    if (--p->tags_out > 0)
        return;
    grpc_call_unref(p->client);
    grpc_call_unref(p->target);
    grpc_metadata_array_destroy(&p->initial);
    grpc_metadata_array_destroy(&p->trailing);
    grpc_slice_unref(p->details);
    forward_free(p);
}

/* ---- messages ---- */

static void flow_read(struct flow *f)
{
    struct passage *p = f->passage;
    const grpc_op op = {.op = GRPC_OP_RECV_MESSAGE, .data.recv_message.recv_message = &f->incoming};
    f->reading = true;
    start(p, f == &p->up ? p->client : p->target, &op, 1, &f->on_read);
}

static void hold(struct flow *f, size_t bytes)
{
    struct port *port = f->passage->rpc->port;
    f->held_bytes = bytes;
    port->flows_bytes += bytes;
    list_append(&port->flows_holding, &f->holding);
    while (port->flows_bytes > FORWARD_BYTES_MAX) {
        struct flow *oldest = container_of(port->flows_holding.next, struct flow, holding);
        passage_abort(oldest->passage, GRPC_STATUS_RESOURCE_EXHAUSTED,
                      oldest == &oldest->passage->down ? RPC_TOO_SLOW_TEXT
                                                       : "the leader reads too slowly");
    }
}

static void flow_write(struct flow *f)
{
    struct passage *p = f->passage;
    size_t bytes = grpc_byte_buffer_length(f->incoming);
    const grpc_op op = {.op = GRPC_OP_SEND_MESSAGE, .data.send_message.send_message = f->incoming};
    if (f->incoming->data.raw.compression != GRPC_COMPRESS_NONE) {
        passage_abort(p, GRPC_STATUS_INVALID_ARGUMENT, RPC_COMPRESSED_TEXT);
        return;
    }
    f->writing = true;
    if (f == &p->up)
        start(p, p->target, &op, 1, &f->on_written);
    else
        tell_client(p, op, &f->on_written);
    if (bytes >= FORWARD_SMALL_BYTES)
        hold(f, bytes);
}

static void on_read(struct rpc_tag *tag, bool ok)
{
    struct flow *f = container_of(tag, struct flow, on_read);
    struct passage *p = f->passage;
    f->reading = false;
    if (ok && !p->over && f->incoming != NULL)
        flow_write(f);
    else if (ok && !p->over && f == &p->up)
        start(p, p->target, &(grpc_op){.op = GRPC_OP_SEND_CLOSE_FROM_CLIENT}, 1, &f->on_written);
    grpc_byte_buffer_destroy(f->incoming);
    f->incoming = NULL;
    settle(p);
}

static void on_written(struct rpc_tag *tag, bool ok)
{
    struct flow *f = container_of(tag, struct flow, on_written);
    if (ok && f->writing && !f->passage->over)
        flow_read(f);
    f->writing = false;
    let_go(f);
    settle(f->passage);
}

/* ---- the beginning and the end ---- */

static void on_greeted(struct rpc_tag *tag, bool ok)
{
    (void)ok; /* a status follows in either case */
    settle(container_of(tag, struct passage, on_greeted));
}

static void on_told(struct rpc_tag *tag, bool ok)
{
    (void)ok; /* the end of the client's call follows in either case */
    settle(container_of(tag, struct passage, on_told));
}

static void on_client_end(struct rpc_tag *tag, bool ok)
{
    (void)ok;
    struct passage *p = container_of(tag, struct passage, on_client_end);
    p->over = true;
    if (!p->target_ended)
        (void)grpc_call_cancel(p->target, NULL);
    settle(p);
}

/* Marks the carrier as used up if it has run out of HTTP/2's 2^30 stream ids. gRPC then keeps the
 * connection open, and fails each further call before it is sent. Only the status text
 * distinguishes that from other failures. */
static void check_stream_ids(struct passage *p)
{
    if (p->status != GRPC_STATUS_UNAVAILABLE || !rpc_slice_is(p->details, "Stream IDs exhausted"))
        return;
    p->carrier->is_used_up = true;
    if (!p->for_leader) /* tells the client that the member has not seen its call */
        p->status = GRPC_STATUS_FAILED_PRECONDITION;
}

static void on_target_end(struct rpc_tag *tag, bool ok)
{
    (void)ok; /* a status always "succeeds" */
    struct passage *p = container_of(tag, struct passage, on_target_end);
    p->target_ended = true;
    check_stream_ids(p);
    forward_schedule(p, rpc_now_ns() + ms_to_ns(RPC_LINGER_MS));
    settle(p);
}

static void flow_init(struct flow *f, struct passage *p)
{
    *f = (struct flow){.passage = p,
                       .on_read = {.done = on_read, .of_client = true},
                       .on_written = {.done = on_written, .of_client = true, .of_output = true}};
    list_init(&f->holding);
}

void passage_start(struct passage *p)
{
    struct greeting g;
    p->on_greeted = (struct rpc_tag){.done = on_greeted, .of_client = true};
    p->on_told = (struct rpc_tag){.done = on_told, .of_client = true};
    p->on_client_end = (struct rpc_tag){.done = on_client_end, .of_client = true};
    p->on_target_end = (struct rpc_tag){.done = on_target_end, .of_client = true};
    p->details = grpc_empty_slice();
    p->target = grpc_channel_create_call(p->carrier->channel, NULL, GRPC_PROPAGATE_DEFAULTS,
                                         p->rpc->port->queue,
                                         grpc_slice_from_static_string(p->method->second_hop), NULL,
                                         gpr_inf_future(GPR_CLOCK_REALTIME), NULL);
    origin_describe(&g, p);
    const grpc_op greet[] = {
        {.op = GRPC_OP_SEND_INITIAL_METADATA,
         .data.send_initial_metadata = {.count = g.count, .metadata = g.list}},
        {.op = GRPC_OP_RECV_INITIAL_METADATA,
         .data.recv_initial_metadata.recv_initial_metadata = &p->initial},
    };
    const grpc_op target_end = {.op = GRPC_OP_RECV_STATUS_ON_CLIENT,
                                .data.recv_status_on_client = {.trailing_metadata = &p->trailing,
                                                               .status = &p->status,
                                                               .status_details = &p->details}};
    const grpc_op client_end = {.op = GRPC_OP_RECV_CLOSE_ON_SERVER,
                                .data.recv_close_on_server.cancelled = &p->cancelled};
    start(p, p->target, greet, 2, &p->on_greeted);
    greeting_release(&g);
    start(p, p->target, &target_end, 1, &p->on_target_end);
    start(p, p->client, &client_end, 1, &p->on_client_end);
    flow_init(&p->up, p);
    flow_init(&p->down, p);
    p->greeted = p->method->kind != REPLICA_STREAM_EXECUTE;
    if (p->greeted) {
        p->down.writing = true;
        start(p, p->client, &(grpc_op){.op = GRPC_OP_SEND_INITIAL_METADATA}, 1,
              &p->down.on_written);
    } else {
        flow_read(&p->down);
    }
    flow_read(&p->up);
}
