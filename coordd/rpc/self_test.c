/* self_test.c - checks at the start that this gRPC behaves as the server needs.
 *
 * The server relies on behaviour that gRPC does not document (decision 36). Without it
 * TLS would be bypassed, or calls would have no principal. So one call is made between a server
 * and a channel of the test's own, over a pair of sockets. */
#define _GNU_SOURCE
#include <errno.h>
#include <grpc/grpc_posix.h>
#include <stdio.h>
#include <string.h>

#include "coordd/rpc/credentials.h"
#include "coordd/rpc/internal.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum { PATIENCE_MS = 20000, POLL_MS = 1 }; /* the whole test takes a few milliseconds */

struct self_test {
    grpc_completion_queue *queue;
    grpc_server *server;
    grpc_channel *channel;
    grpc_call *dialled, *accepted;
    grpc_call_details details;
    grpc_metadata_array metadata;
    const struct connection *connection; /* held */
    unsigned pending;                    /* operations that have not completed */
    bool failed;                         /* an operation has failed */
};

/* Waits for the pending operations. Returns false if they do not all succeed in time, or if the
 * connection is not closed when it should be. */
static bool finish_operations(struct self_test *t, bool until_closed)
{
    int64_t until_ns = rpc_now_ns() + ms_to_ns(PATIENCE_MS);
    while (t->pending > 0 || (until_closed && !t->connection->closed)) {
        if (rpc_now_ns() > until_ns)
            return false;
        gpr_timespec soon = gpr_time_from_millis(POLL_MS, GPR_TIMESPAN);
        grpc_event event = grpc_completion_queue_next(
            t->queue, gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), soon), NULL);
        t->pending -= event.type == GRPC_OP_COMPLETE;
        t->failed |= event.type == GRPC_OP_COMPLETE && !event.success;
    }
    return !t->failed;
}

static bool run(struct self_test *t, grpc_call *call, grpc_op op)
{
    t->pending++;
    rpc_start_batch(call, &op, 1, NULL);
    return finish_operations(t, false);
}

static void connect_both(struct self_test *t, const int sockets[2])
{
    struct args args;
    rpc_args_server(false, &args);
    t->queue = grpc_completion_queue_create_for_next(NULL);
    t->server = grpc_server_create(&args.args, NULL);
    grpc_server_register_completion_queue(t->server, t->queue, NULL);
    grpc_server_start(t->server);
    grpc_call_details_init(&t->details);
    grpc_metadata_array_init(&t->metadata);
    t->pending++;
    CHECK(grpc_server_request_call(t->server, &t->accepted, &t->details, &t->metadata, t->queue,
                                   t->queue, NULL) == GRPC_CALL_OK);
    connection_add(sockets[0], &(struct connection){.principal = ""});
    t->connection = connection_hold(connection_find(sockets[0]));
    grpc_server_credentials *insecure = grpc_insecure_server_credentials_create();
    grpc_server_add_channel_from_fd(t->server, sockets[0], insecure);
    grpc_server_credentials_release(insecure);
    t->channel = rpc_socket_channel(sockets[1]);
    t->dialled = grpc_channel_create_call(t->channel, NULL, GRPC_PROPAGATE_DEFAULTS, t->queue,
                                          grpc_slice_from_static_string(LINK_METHOD), NULL,
                                          gpr_inf_future(GPR_CLOCK_REALTIME), NULL);
}

static bool closes_the_socket(struct self_test *t)
{
    grpc_call_unref(t->accepted);
    grpc_call_unref(t->dialled);
    grpc_channel_destroy(t->channel);
    t->pending++;
    grpc_server_shutdown_and_notify(t->server, t->queue, NULL);
    grpc_server_cancel_all_calls(t->server);
    return finish_operations(t, true);
}

/* Returns what gRPC fails to do, or NULL if it passes. */
static const char *find_error(struct self_test *t)
{
    const grpc_op greet = {.op = GRPC_OP_SEND_INITIAL_METADATA};
    if (!run(t, t->dialled, greet) || !run(t, t->accepted, greet))
        return "carry a call over a socket that it is handed";
    const struct connection *from = rpc_connection_of(t->accepted);
    bool is_known = from == t->connection;
    connection_release(from);
    if (!is_known)
        return "tell which connection a call came from";
    if (!t->connection->was_read || !t->connection->was_written)
        return "use recvmsg and sendmsg for its sockets, which TLS needs";
    return closes_the_socket(t) ? NULL : "use close for its sockets";
}

bool rpc_self_test(char *why)
{
    static struct self_test t; /* after a failure, gRPC may still write to it */
    static bool passed;
    int sockets[2];
    if (passed)
        return true;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, sockets) != 0) {
        (void)snprintf(why, RPC_WHY_BYTES, "cannot create a socket: %s", strerror(errno));
        return false;
    }
    t = (struct self_test){0};
    connect_both(&t, sockets);
    const char *error = find_error(&t);
    if (error != NULL) {
        (void)snprintf(why, RPC_WHY_BYTES,
                       "this gRPC (core %s) does not %s; build coordd with gRPC 1.51 or 1.83",
                       grpc_version_string(), error);
        return false;
    }
    connection_release(t.connection);
    grpc_call_details_destroy(&t.details);
    grpc_metadata_array_destroy(&t.metadata);
    grpc_server_destroy(t.server);
    rpc_queue_destroy(t.queue);
    passed = true;
    return true;
}
