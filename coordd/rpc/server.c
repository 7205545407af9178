/* server.c - the server's life, and the call that comes in: which method is it?
 *
 * No method is registered with core: one that is not known here would otherwise
 * hang until its caller's deadline. One thread pulls completions; it must pull
 * often, for core reads sockets (and answers pings) only meanwhile. */
#define _GNU_SOURCE
#include <grpc/byte_buffer_reader.h>
#include <grpc/grpc_posix.h>
#include <grpc/support/alloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/net/door.h"
#include "coordd/rpc/credentials.h"
#include "coordd/rpc/internal.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum {
    SHUTDOWN_POLITE_MS = 500, /* for statuses to leave before calls are cut */
    SHUTDOWN_TOTAL_MS = 5000,
    JOINED_KEPT_BYTES = 256 * 1024,
};

/* ---- small things for the other files ---- */

void rpc_emit(struct rpc *rpc, struct replica_event *event)
{
    if (!rpc->stopping)
        rpc->take_event(rpc->context, event);
}

void rpc_tell(struct rpc *rpc, enum rpc_note note, uint32_t peer, const char *text)
{
    if (!rpc->stopping && rpc->take_note != NULL)
        rpc->take_note(rpc->context, note, peer, text);
}

void rpc_tell_refusal(void *rpc, const char *from, const char *who, const char *reason)
{
    const struct rpc *r = rpc;
    if (r->take_refusal != NULL)
        r->take_refusal(r->context, from, who, reason);
}

bool rpc_message_bytes(struct rpc *rpc, grpc_byte_buffer *message, struct slice *ret)
{
    if (message->data.raw.compression != GRPC_COMPRESS_NONE)
        return false;
    grpc_byte_buffer_reader reader;
    if (!grpc_byte_buffer_reader_init(&reader, message))
        return false;
    size_t length = grpc_byte_buffer_length(message);
    grpc_slice *piece = NULL;
    if (rpc->joined.capacity > JOINED_KEPT_BYTES)
        buffer_release(&rpc->joined);
    buffer_clear(&rpc->joined);
    while (grpc_byte_buffer_reader_peek(&reader, &piece)) {
        /* Mostly the whole message is one piece. */
        if (GRPC_SLICE_LENGTH(*piece) == length) {
            *ret = slice_of(GRPC_SLICE_START_PTR(*piece), length);
            grpc_byte_buffer_reader_destroy(&reader);
            return true;
        }
        buffer_put(&rpc->joined, GRPC_SLICE_START_PTR(*piece), GRPC_SLICE_LENGTH(*piece));
    }
    grpc_byte_buffer_reader_destroy(&reader);
    *ret = buffer_slice(&rpc->joined);
    return true;
}

void rpc_start_batch(grpc_call *call, const grpc_op *ops, size_t count, struct rpc_tag *tag)
{
    grpc_call_error error = grpc_call_start_batch(call, ops, count, tag, NULL);
    CHECK(error == GRPC_CALL_OK);
}

bool rpc_slice_is(grpc_slice s, const char *text)
{
    return grpc_slice_str_cmp(s, text) == 0;
}

void rpc_queue_destroy(grpc_completion_queue *queue)
{
    grpc_completion_queue_shutdown(queue);
    while (grpc_completion_queue_next(queue, gpr_inf_future(GPR_CLOCK_MONOTONIC), NULL).type !=
           GRPC_QUEUE_SHUTDOWN)
        continue; /* a wake-up that was still posted */
    grpc_completion_queue_destroy(queue);
}

/* ---- calls that come in ---- */

static void accept_post(struct accept *a)
{
    struct rpc *rpc = a->rpc;
    a->call = NULL;
    grpc_call_details_init(&a->details);
    grpc_metadata_array_init(&a->metadata);
    grpc_call_error error = grpc_server_request_call(rpc->server, &a->call, &a->details,
                                                     &a->metadata, rpc->queue, rpc->queue, &a->tag);
    CHECK(error == GRPC_CALL_OK);
}

const struct connection *rpc_connection_of(grpc_call *call)
{
    char *peer = grpc_call_get_peer(call);
    const struct connection *c = connection_hold_named(peer);
    gpr_free(peer);
    return c;
}

static void accept_dispatch(struct accept *a)
{
    struct rpc *rpc = a->rpc;
    char why[RPC_WHY_BYTES];
    const struct connection *from = rpc_connection_of(a->call);
    struct slice authority =
        slice_of(GRPC_SLICE_START_PTR(a->details.host), GRPC_SLICE_LENGTH(a->details.host));
    if (from == NULL)
        rpc_refuse_call(rpc, a->call, GRPC_STATUS_UNAVAILABLE, "the connection has ended");
    else if (!admission_allows_call(&rpc->admission, from, authority))
        rpc_refuse_call(rpc, a->call, GRPC_STATUS_UNAUTHENTICATED, ADMISSION_WANTS_TLS);
    else if (!rpc_greeting_allows(rpc, &a->metadata, why, sizeof why))
        rpc_refuse_call(rpc, a->call, GRPC_STATUS_FAILED_PRECONDITION, why);
    else if (rpc_slice_is(a->details.method, "/coord.v1.Coord/Session"))
        rpc_stream_accept(rpc, a->call, REPLICA_STREAM_SESSION, from);
    else if (rpc_slice_is(a->details.method, "/coord.v1.Coord/KeepAlive"))
        rpc_stream_accept(rpc, a->call, REPLICA_STREAM_KEEPALIVE, from);
    else if (rpc_slice_is(a->details.method, "/coord.v1.Coord/Execute"))
        rpc_stream_accept(rpc, a->call, REPLICA_STREAM_EXECUTE, from);
    else if (rpc_slice_is(a->details.method, LINK_METHOD))
        rpc_link_accept(rpc, a->call, &a->metadata, from, false);
    else if (rpc_slice_is(a->details.method, CALL_BACK_METHOD))
        rpc_link_accept(rpc, a->call, &a->metadata, from, true);
    else if (rpc_slice_is(a->details.method, "/grpc.health.v1.Health/Check"))
        rpc_health_accept(rpc, a->call, from, false);
    else if (rpc_slice_is(a->details.method, "/grpc.health.v1.Health/Watch"))
        rpc_health_accept(rpc, a->call, from, true);
    else
        rpc_refuse_call(rpc, a->call, GRPC_STATUS_UNIMPLEMENTED, "unknown method");
    connection_release(from);
}

static void accept_done(struct rpc_tag *tag, bool ok)
{
    struct accept *a = container_of(tag, struct accept, tag);
    if (ok && a->rpc->stopping)
        rpc_refuse_call(a->rpc, a->call, GRPC_STATUS_UNAVAILABLE, "the server is stopping");
    else if (ok)
        accept_dispatch(a);
    grpc_call_details_destroy(&a->details);
    grpc_metadata_array_destroy(&a->metadata);
    if (ok && !a->rpc->stopping)
        accept_post(a);
}

/* ---- waking ---- */

static void wake_done(struct rpc_tag *tag, bool ok)
{
    (void)ok;
    struct rpc *rpc = container_of(tag, struct rpc, wake_tag);
    atomic_store(&rpc->wake_posted, false);
}

/* Core has no public alarm. A batch without operations completes at once and
 * wakes whoever waits on the queue; any call will do, and one on a channel that
 * never connects costs nothing else. */
void rpc_wake(struct rpc *rpc)
{
    if (!atomic_exchange(&rpc->wake_posted, true))
        rpc_start_batch(rpc->wake_call, NULL, 0, &rpc->wake_tag);
}

/* ---- beginning ---- */

/* From the door's thread, as the next one. */
static void take_connection(void *context, int fd)
{
    struct rpc *rpc = context;
    grpc_server_add_channel_from_fd(rpc->server, fd, rpc->insecure);
}

static void note_shortage(void *context)
{
    struct rpc *rpc = context;
    atomic_store(&rpc->files_short, true);
    rpc_wake(rpc);
}

static enum rpc_result begin(struct rpc *rpc, struct listeners *listeners, char *why)
{
    const struct door_calls calls = {.pass = take_connection,
                                     .is_short = note_shortage,
                                     .refused = rpc_tell_refusal,
                                     .admission = rpc->admission};
    grpc_server_start(rpc->server);
    /* Shows intake.c where gRPC polls, before there is any socket. */
    CHECK(rpc_next_completion(rpc, 0) == NULL);
    for (int i = 0; i < RPC_ACCEPTS_POSTED; i++) {
        rpc->accepts[i].tag = (struct rpc_tag){.done = accept_done, .of_client = true};
        rpc->accepts[i].rpc = rpc;
        accept_post(&rpc->accepts[i]);
    }
    rpc->port = listeners->port;
    rpc->addresses = listeners->addresses;
    rpc->door = door_open(listeners, &calls, rpc);
    if (rpc->door != NULL)
        return RPC_OK;
    listeners_close(listeners);
    (void)snprintf(why, RPC_WHY_BYTES, "cannot create a thread or a file descriptor");
    return RPC_ADDRESS_FAILED;
}

static void open_wake_call(struct rpc *rpc)
{
    rpc->wake_tag.done = wake_done;
    rpc->lame = grpc_lame_client_channel_create("wake", GRPC_STATUS_UNAVAILABLE, "wake");
    rpc->wake_call = grpc_channel_create_call(rpc->lame, NULL, GRPC_PROPAGATE_DEFAULTS, rpc->queue,
                                              grpc_slice_from_static_string("/wake"), NULL,
                                              gpr_inf_future(GPR_CLOCK_REALTIME), NULL);
}

enum rpc_result rpc_new(const struct rpc_options *options, struct rpc **ret, char *why)
{
    grpc_init();
    if (!rpc_self_test(why))
        return RPC_GRPC_UNFIT;
    struct rpc *rpc = check_calloc(1, sizeof *rpc);
    memcpy(rpc->cell, options->cell, sizeof rpc->cell);
    rpc->self = options->self;
    rpc->incarnation = options->incarnation;
    rpc->founding = options->founding;
    rpc->cell_name = options->cell_name;
    rpc->take_event = options->take_event;
    rpc->take_note = options->take_note;
    rpc->take_refusal = options->take_refusal;
    rpc->admission = (struct admission){.tls = options->tls,
                                        .self = cell_seat(options->members, options->self),
                                        .local_users = options->local_users,
                                        .connections_max = options->connections_max,
                                        .quota = options->connection_quota,
                                        .quota_context = options->quota_context,
                                        .counts = &rpc->counts};
    rpc->context = options->context;
    rpc->shared_slice = grpc_empty_slice();
    list_init(&rpc->streams_dirty);
    list_init(&rpc->streams_lagging);
    list_init(&rpc->streams_unread);
    list_init(&rpc->streams_linger);
    list_init(&rpc->health_calls);
    list_init(&rpc->links_dirty);
    list_init(&rpc->links_unread);
    list_init(&rpc->links_unsure);

    struct args args;
    rpc_args_server(&args);
    rpc->queue = grpc_completion_queue_create_for_next(NULL);
    rpc->server = grpc_server_create(&args.args, NULL);
    grpc_server_register_completion_queue(rpc->server, rpc->queue, NULL);
    open_wake_call(rpc);
    rpc->insecure = grpc_insecure_server_credentials_create();
    struct listeners listeners = {.count = 0};
    rpc_set_members(rpc, options->members);
    enum rpc_result result = listeners_open(options->listen, &listeners, why);
    if (result == RPC_OK)
        result = begin(rpc, &listeners, why);
    if (result != RPC_OK) {
        rpc_free(rpc, "");
        return result;
    }
    *ret = rpc;
    return RPC_OK;
}

enum rpc_result rpc_try_listen(const char *listen, char *why)
{
    struct listeners listeners = {.count = 0};
    enum rpc_result result = listeners_open(listen, &listeners, why);
    if (result == RPC_OK)
        listeners_close(&listeners);
    return result;
}

/* ---- end ---- */

static void server_down(struct rpc_tag *tag, bool ok)
{
    (void)ok;
    container_of(tag, struct rpc, down_tag)->server_down = true;
}

static void drain(struct rpc *rpc, int64_t until_ns)
{
    while (!(rpc->server_down && rpc->calls_out == 0) && rpc_now_ns() < until_ns) {
        rpc_serve_backlog(rpc);
        rpc_flush(rpc);
        if (rpc->backlog != NULL || (rpc->server_down && rpc->calls_out == 0))
            continue;
        bool written = list_empty(&rpc->streams_dirty);
        struct rpc_tag *tag = rpc_next_completion(rpc, written ? until_ns - rpc_now_ns() : 0);
        if (tag != NULL)
            tag->done(tag, tag->ok);
    }
}

void rpc_free(struct rpc *rpc, const char *text)
{
    if (rpc == NULL)
        return;
    int64_t now_ns = rpc_now_ns();
    rpc->stopping = true;
    door_close(rpc->door);
    rpc->down_tag.done = server_down;
    grpc_server_shutdown_and_notify(rpc->server, rpc->queue, &rpc->down_tag);
    rpc_links_stop(rpc);
    rpc_streams_stop(rpc, text);
    rpc_health_stop(rpc, text);
    drain(rpc, now_ns + ms_to_ns(SHUTDOWN_POLITE_MS));
    grpc_server_cancel_all_calls(rpc->server);
    drain(rpc, now_ns + ms_to_ns(SHUTDOWN_TOTAL_MS));
    CHECK(rpc->server_down && rpc->calls_out == 0);

    grpc_call_unref(rpc->wake_call);
    grpc_channel_destroy(rpc->lame);
    grpc_server_destroy(rpc->server);
    grpc_server_credentials_release(rpc->insecure);
    rpc_queue_destroy(rpc->queue);
    blob_unref(rpc->shared_blob);
    grpc_slice_unref(rpc->shared_slice);
    buffer_release(&rpc->joined);
    for (uint32_t i = 0; i < rpc->peers_count; i++)
        resolver_free(rpc->peers[i].resolver);
    connections_detach(&rpc->counts);
    free(rpc->streams);
    free(rpc);
    grpc_shutdown();
}

const struct rpc_addresses *rpc_addresses(const struct rpc *rpc)
{
    return &rpc->addresses;
}

uint32_t rpc_plain_connections(const struct rpc *rpc)
{
    return rpc->counts.plain;
}

uint32_t rpc_connections_of(const void *rpc, const char *principal)
{
    return connections_of(&((const struct rpc *)rpc)->counts, principal);
}

uint16_t rpc_port(const struct rpc *rpc)
{
    return rpc->port;
}
