/* server.c - the port's life, and the call that comes in: which method is it?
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

#include "coordd/net/listener.h"
#include "coordd/net/trip.h"
#include "coordd/rpc/credentials.h"
#include "coordd/rpc/forward/forward.h"
#include "coordd/rpc/stream_turns.h"
#include "libcoord/base/avl.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum {
    SHUTDOWN_POLITE_MS = 500, /* for statuses to leave before calls are cut */
    SHUTDOWN_TOTAL_MS = 5000,
    JOINED_KEPT_BYTES = 256 * 1024,
};

/* ---- small things for the other files ---- */

bool rpc_message_bytes(struct port *port, grpc_byte_buffer *message, struct slice *ret)
{
    if (message->data.raw.compression != GRPC_COMPRESS_NONE)
        return false;
    grpc_byte_buffer_reader reader;
    if (!grpc_byte_buffer_reader_init(&reader, message))
        return false;
    size_t length = grpc_byte_buffer_length(message);
    grpc_slice *piece = NULL;
    if (port->joined.capacity > JOINED_KEPT_BYTES)
        buffer_release(&port->joined);
    buffer_clear(&port->joined);
    while (grpc_byte_buffer_reader_peek(&reader, &piece)) {
        /* Mostly the whole message is one piece. */
        if (GRPC_SLICE_LENGTH(*piece) == length) {
            *ret = slice_of(GRPC_SLICE_START_PTR(*piece), length);
            grpc_byte_buffer_reader_destroy(&reader);
            return true;
        }
        buffer_put(&port->joined, GRPC_SLICE_START_PTR(*piece), GRPC_SLICE_LENGTH(*piece));
    }
    grpc_byte_buffer_reader_destroy(&reader);
    *ret = buffer_slice(&port->joined);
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
    struct port *port = a->port;
    a->call = NULL;
    grpc_call_details_init(&a->details);
    grpc_metadata_array_init(&a->metadata);
    grpc_call_error error = grpc_server_request_call(a->server, &a->call, &a->details, &a->metadata,
                                                     port->queue, port->queue, &a->tag);
    CHECK(error == GRPC_CALL_OK);
}

const struct connection *rpc_connection_of(grpc_call *call)
{
    char *peer = grpc_call_get_peer(call);
    const struct connection *c = connection_hold_named(peer);
    gpr_free(peer);
    return c;
}

static const struct client_method *find_method(grpc_slice name, bool of_second_hop)
{
    static const struct client_method methods[] = {
        {"/coord.v1.Coord/Session", "/coord.v1.Forwarded/Session", REPLICA_STREAM_SESSION},
        {"/coord.v1.Coord/KeepAlive", "/coord.v1.Forwarded/KeepAlive", REPLICA_STREAM_KEEPALIVE},
        {"/coord.v1.Coord/Execute", "/coord.v1.Forwarded/Execute", REPLICA_STREAM_EXECUTE},
        {"/coord.v1.Coord/ExecuteAt", "/coord.v1.Forwarded/Execute", REPLICA_STREAM_EXECUTE},
        {"/coord.v1.Coord/StaleReads", "/coord.v1.Forwarded/StaleReads", REPLICA_STREAM_STALE},
        {"/coord.v1.Relay/ZooKeeper", "/coord.v1.Forwarded/ZooKeeper", REPLICA_STREAM_ZOOKEEPER},
    };
    for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++) {
        if (rpc_slice_is(name, of_second_hop ? methods[i].second_hop : methods[i].name))
            return &methods[i];
    }
    return NULL;
}

static void dispatch_method(struct accept *a, struct rpc *rpc, const struct connection *from)
{
    char why[RPC_WHY_BYTES];
    const struct client_method *method;
    enum reason reason;
    if (!rpc_greeting_allows(rpc, &a->metadata, &reason, why, sizeof why))
        port_refuse_for(rpc->port, a->call, GRPC_STATUS_FAILED_PRECONDITION, reason, why);
    else if ((method = find_method(a->details.method, false)) != NULL)
        forward_accept(rpc, a->call, method, &a->metadata, from);
    else if ((method = find_method(a->details.method, true)) != NULL)
        origin_accept(rpc, a->call, method->kind, &a->metadata, from);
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
}

static void accept_dispatch(struct accept *a)
{
    struct port *port = a->port;
    const struct connection *from = rpc_connection_of(a->call);
    struct slice authority =
        slice_of(GRPC_SLICE_START_PTR(a->details.host), GRPC_SLICE_LENGTH(a->details.host));
    struct rpc *rpc = NULL;
    if (from == NULL)
        port_refuse_call(port, a->call, GRPC_STATUS_UNAVAILABLE, "the connection has ended");
    else if (!admission_allows_call(&port->admission, from, authority))
        port_refuse_call(port, a->call, GRPC_STATUS_UNAUTHENTICATED, ADMISSION_WANTS_TLS);
    else
        rpc = port_route(port, a->call, a->details.method, &a->metadata, from);
    if (rpc != NULL)
        dispatch_method(a, rpc, from);
    connection_release(from);
}

static void accept_done(struct rpc_tag *tag, bool ok)
{
    struct accept *a = container_of(tag, struct accept, tag);
    if (ok && a->port->stopping)
        port_refuse_call(a->port, a->call, GRPC_STATUS_UNAVAILABLE, "the server is stopping");
    else if (ok)
        accept_dispatch(a);
    grpc_call_details_destroy(&a->details);
    grpc_metadata_array_destroy(&a->metadata);
    if (ok && !a->port->stopping)
        accept_post(a);
}

/* ---- waking ---- */

static void wake_done(struct rpc_tag *tag, bool ok)
{
    (void)ok;
    struct port *port = container_of(tag, struct port, wake_tag);
    atomic_store(&port->wake_posted, false);
}

/* Core has no public alarm. A batch without operations completes at once and
 * wakes whoever waits on the queue; any call will do, and one on a channel that
 * never connects costs nothing else. */
void port_wake(struct port *port)
{
    if (!atomic_exchange(&port->wake_posted, true))
        rpc_start_batch(port->wake_call, NULL, 0, &port->wake_tag);
}

/* ---- beginning ---- */

/* From the door's thread, as the next one. */
static void take_connection(void *context, int fd)
{
    struct port *port = context;
    int kind = trip_is_long(fd) ? SERVER_DISTANT : SERVER_NEAR;
    grpc_server_add_channel_from_fd(port->servers[kind].server, fd, port->insecure);
}

static void note_shortage(void *context)
{
    struct port *port = context;
    atomic_store(&port->files_short, true);
    port_wake(port);
}

static void note_refusal(void *context, const char *from, const char *who, const char *reason)
{
    const struct port *port = context;
    if (port->take_refusal != NULL)
        port->take_refusal(port->context, from, who, reason);
}

static void start_server(struct port *port, int kind)
{
    struct port_server *s = &port->servers[kind];
    struct args args;
    rpc_args_server(kind == SERVER_DISTANT, &args);
    s->server = grpc_server_create(&args.args, NULL);
    grpc_server_register_completion_queue(s->server, port->queue, NULL);
    grpc_server_start(s->server);
    for (int i = 0; i < RPC_ACCEPTS_POSTED; i++) {
        s->accepts[i] = (struct accept){
            .tag = {.done = accept_done, .of_client = true}, .port = port, .server = s->server};
        accept_post(&s->accepts[i]);
    }
}

static enum rpc_result begin(struct port *port, struct listeners *listeners, char *why)
{
    const struct listener_calls calls = {.pass = take_connection,
                                         .is_short = note_shortage,
                                         .refused = note_refusal,
                                         .admission = port->admission};
    /* Shows intake.c where gRPC polls, before there is any socket. */
    CHECK(rpc_next_completion(port, 0) == NULL);
    port->number = listeners->port;
    port->addresses = listeners->addresses;
    port->door = listener_thread_start(listeners, &calls, port);
    if (port->door != NULL)
        return RPC_OK;
    listeners_close(listeners);
    (void)snprintf(why, RPC_WHY_BYTES, "cannot create a thread or a file descriptor");
    return RPC_ADDRESS_FAILED;
}

static void open_wake_call(struct port *port)
{
    port->wake_tag.done = wake_done;
    port->lame = grpc_lame_client_channel_create("wake", GRPC_STATUS_UNAVAILABLE, "wake");
    port->wake_call = grpc_channel_create_call(port->lame, NULL, GRPC_PROPAGATE_DEFAULTS,
                                               port->queue, grpc_slice_from_static_string("/wake"),
                                               NULL, gpr_inf_future(GPR_CLOCK_REALTIME), NULL);
}

enum rpc_result port_new(const struct port_options *options, struct port **ret, char *why)
{
    grpc_init();
    if (!rpc_self_test(why))
        return RPC_GRPC_UNFIT;
    struct port *port = check_calloc(1, sizeof *port);
    port->take_warning = options->take_warning;
    port->take_refusal = options->take_refusal;
    port->admission =
        (struct admission){.tls = options->tls,
                           .self = options->self,
                           .local_users = options->local_users,
                           .connections_max = options->connections_max,
                           .quota = options->connection_quota,
                           .quota_context = options->context,
                           .further_cells = options->cells_count > 1 ? options->cells_count - 1 : 0,
                           .counts = &port->counts};
    port->context = options->context;
    port->shared_slice = grpc_empty_slice();
    turns_init(&port->turns, stream_turns_report, rpc_stream_ask);
    list_init(&port->streams_dirty);
    list_init(&port->streams_lagging);
    list_init(&port->streams_unread);
    list_init(&port->streams_linger);
    list_init(&port->closed);
    list_init(&port->flows_holding);
    list_init(&port->links_dirty);
    list_init(&port->links_paused);

    port->queue = grpc_completion_queue_create_for_next(NULL);
    /* A poll shows the intake which set gRPC uses, before the first link is dialled. */
    CHECK(rpc_next_completion(port, 0) == NULL);
    for (int kind = 0; kind < SERVERS_COUNT; kind++)
        start_server(port, kind);
    open_wake_call(port);
    port->insecure = grpc_insecure_server_credentials_create();
    struct listeners listeners = {.count = 0};
    enum rpc_result result = listeners_open(options->listen, &listeners, why);
    if (result == RPC_OK)
        result = begin(port, &listeners, why);
    if (result != RPC_OK) {
        port_free(port);
        return result;
    }
    *ret = port;
    return RPC_OK;
}

enum rpc_result port_try_listen(const char *listen, char *why)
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
    container_of(tag, struct port_server, down_tag)->is_down = true;
}

static bool is_drained(struct port *port)
{
    port_reap(port);
    return port->servers[SERVER_NEAR].is_down && port->servers[SERVER_DISTANT].is_down &&
           port->calls_out == 0 && list_empty(&port->closed);
}

static void drain(struct port *port, int64_t until_ns)
{
    while (!is_drained(port) && rpc_now_ns() < until_ns) {
        rpc_serve_backlog(port);
        port_flush(port);
        if (port->backlog != NULL || is_drained(port))
            continue;
        bool written = list_empty(&port->streams_dirty);
        struct rpc_tag *tag = rpc_next_completion(port, written ? until_ns - rpc_now_ns() : 0);
        if (tag != NULL)
            tag->done(tag, tag->ok);
    }
}

void port_stop(struct port *port)
{
    if (port == NULL || port->stopping)
        return;
    int64_t now_ns = rpc_now_ns();
    for (uint32_t i = 0; i < port->cells_count; i++)
        CHECK(port->cells[i].rpc == NULL);
    port->stopping = true;
    listener_thread_stop(port->door);
    for (struct port_server *s = port->servers; s < port->servers + SERVERS_COUNT; s++) {
        s->down_tag.done = server_down;
        grpc_server_shutdown_and_notify(s->server, port->queue, &s->down_tag);
    }
    drain(port, now_ns + ms_to_ns(SHUTDOWN_POLITE_MS));
    for (int kind = 0; kind < SERVERS_COUNT; kind++)
        grpc_server_cancel_all_calls(port->servers[kind].server);
    drain(port, now_ns + ms_to_ns(SHUTDOWN_TOTAL_MS));
    CHECK(is_drained(port));
}

void port_free(struct port *port)
{
    if (port == NULL)
        return;
    port_stop(port);
    grpc_call_unref(port->wake_call);
    grpc_channel_destroy(port->lame);
    for (int kind = 0; kind < SERVERS_COUNT; kind++)
        grpc_server_destroy(port->servers[kind].server);
    grpc_server_credentials_release(port->insecure);
    rpc_queue_destroy(port->queue);
    blob_unref(port->shared_blob);
    grpc_slice_unref(port->shared_slice);
    buffer_release(&port->joined);
    tls_parsed_release(&port->certificates);
    connections_detach(&port->counts);
    free(port->streams);
    free(port);
    grpc_shutdown();
}

const struct rpc_addresses *port_addresses(const struct port *port)
{
    return &port->addresses;
}

uint32_t port_client_connections(const struct port *port)
{
    return port->counts.clients;
}

uint32_t port_client_connections_max(const struct port *port)
{
    return port->admission.connections_max;
}

uint32_t port_plain_connections(const struct port *port)
{
    return port->counts.plain;
}

uint32_t port_connections_of(const void *port, const char *principal)
{
    return connections_of(&((const struct port *)port)->counts, principal, true);
}

enum tls_mode port_tls_mode(const struct port *port)
{
    return tls_mode(port->admission.tls);
}
