/* args.c - the settings of gRPC's core that differ from its defaults, and why. */
#include <grpc/grpc.h>
#include <grpc/grpc_posix.h>

#include "coordd/net/trip.h"
#include "coordd/rpc/credentials.h"
#include "coordd/rpc/forward/forward.h"
#include "libcoord/base/check.h"

enum {
    /* A peer that is stopped or cut off is noticed after at most the sum. */
    PEER_KEEPALIVE_MS = 500,
    PEER_KEEPALIVE_TIMEOUT_MS = RPC_PEER_TIMEOUT_MS,
    /* Clients notice a dead server themselves; this only frees what a client
     * that vanished has left here. It is longer than the client's pause before a PING. */
    CLIENT_KEEPALIVE_MS = 30000,
    CLIENT_KEEPALIVE_TIMEOUT_MS = 10000,
    PING_INTERVAL_MS_MIN = 100, /* clients may ask as often as this */
    /* Connecting takes two round trips: TCP, then the settings of HTTP/2. */
    CONNECT_TIMEOUT_MS = 2 * PEER_KEEPALIVE_TIMEOUT_MS,
    /* Streams of one connection: the sessions of one process share one. */
    CONNECTION_STREAMS_MAX = 32768,
    /* The least read buffer; it grows with the traffic. An idle connection keeps one, but a
     * message that crosses its end costs a second read and a window update. */
    READ_BUFFER_BYTES = 1024,
    PEER_READ_BUFFER_BYTES = 8192,
    IDENTITY_ONLY = 1, /* bit set of compression algorithms: none */
};

/* Core takes keys as char * but does not write to them. */
static grpc_arg integer(const char *key, int value)
{
    grpc_arg arg = {.type = GRPC_ARG_INTEGER};
    arg.key = (char *)(uintptr_t)key;
    arg.value.integer = value;
    return arg;
}

/* Without it a connection takes in 64 KiB for each round trip, and with it 4 MiB or twice what the
 * link holds. It costs a ping at times. */
#define WIDE_WINDOWS "grpc.http2.bdp_probe"

#define COMMON                                                                                   \
    {"grpc.max_receive_message_length", RPC_PEER_MESSAGE_BYTES_MAX},                             \
        {"grpc.max_send_message_length",                                                         \
         RPC_PEER_MESSAGE_BYTES_MAX}, /* Each costs more than it brings for small messages. */   \
        {"grpc.enable_channelz", 0}, {"grpc.per_message_compression", 0},                        \
        {"grpc.compression_enabled_algorithms_bitset", IDENTITY_ONLY},                           \
        {"grpc.max_metadata_size", RPC_METADATA_BYTES_MAX}, /* Without this a stopped peer on an \
                                                           idle stream is never noticed. */      \
        {"grpc.http2.max_pings_without_data", 0},                                                \
    {                                                                                            \
        "grpc.keepalive_permit_without_calls", 1                                                 \
    }

struct setting {
    const char *key;
    int value;
};

static const struct setting server_settings[] = {
    COMMON,
    {"grpc.keepalive_time_ms", CLIENT_KEEPALIVE_MS},
    {"grpc.keepalive_timeout_ms", CLIENT_KEEPALIVE_TIMEOUT_MS},
    /* Or core hangs up on those who ask often, with too_many_pings. */
    {"grpc.http2.min_ping_interval_without_data_ms", PING_INTERVAL_MS_MIN},
    {"grpc.http2.max_ping_strikes", 0},
    {"grpc.max_concurrent_streams", CONNECTION_STREAMS_MAX},
    /* Idle sessions are many, and each of these costs memory for every call or connection.
     * Clients keep their deadlines themselves and end a call that is late; who compresses is
     * refused before; and nothing is sent without a copy. */
    {"grpc.enable_deadline_checking", 0},
    {"grpc.per_message_decompression", 0},
    {"grpc.experimental.tcp_tx_zerocopy_max_simultaneous_sends", 1},
    {"grpc.experimental.tcp_read_chunk_size", READ_BUFFER_BYTES},
    {"grpc.experimental.tcp_min_read_chunk_size", READ_BUFFER_BYTES},
    /* The rest is for versions after 1.51, which would otherwise refuse calls that wait for their
     * turn, and allow fewer streams to a client that has cancelled many. */
    {"grpc.server.max_pending_requests", RPC_STREAMS_MAX},
    {"grpc.server.max_pending_requests_hard_limit", RPC_STREAMS_MAX},
    {"grpc.http.overload_protection", 0},
    {"grpc.http2.ping_timeout_ms", CLIENT_KEEPALIVE_TIMEOUT_MS},
};

static const struct setting peer_settings[] = {
    COMMON,
    /* A channel lives for one attempt (links.c), so this is its time limit. */
    {"grpc.min_reconnect_backoff_ms", CONNECT_TIMEOUT_MS},
    {"grpc.initial_reconnect_backoff_ms", CONNECT_TIMEOUT_MS},
    {"grpc.use_local_subchannel_pool", 1},
    {"grpc.experimental.tcp_min_read_chunk_size", PEER_READ_BUFFER_BYTES},
    /* A proxy variable in the environment would hijack even loopback. */
    {"grpc.enable_http_proxy", 0},
    {"grpc.enable_retries", 0},
    {"grpc.service_config_disable_resolution", 1},
    /* Versions after 1.51 take this for the announced size above. */
    {"grpc.absolute_max_metadata_size", RPC_METADATA_BYTES_MAX},
};

/* Core copies what it needs when the channel or server is made. */
static void fill(const struct setting *settings, size_t count, struct args *ret)
{
    CHECK(count <= ARGS_MAX);
    for (size_t i = 0; i < count; i++)
        ret->list[i] = integer(settings[i].key, settings[i].value);
    ret->args.num_args = count;
    ret->args.args = ret->list;
}

void rpc_args_server(bool is_distant, struct args *ret)
{
    fill(server_settings, sizeof server_settings / sizeof server_settings[0], ret);
    CHECK(ret->args.num_args < ARGS_MAX);
    ret->list[ret->args.num_args++] = integer(WIDE_WINDOWS, is_distant);
}

static void fill_dialled(int ping_ms, int timeout_ms, bool is_distant, struct args *ret)
{
    fill(peer_settings, sizeof peer_settings / sizeof peer_settings[0], ret);
    CHECK(ret->args.num_args + 4 <= ARGS_MAX);
    ret->list[ret->args.num_args++] = integer(WIDE_WINDOWS, is_distant);
    ret->list[ret->args.num_args++] = integer("grpc.keepalive_time_ms", ping_ms);
    ret->list[ret->args.num_args++] = integer("grpc.keepalive_timeout_ms", timeout_ms);
    /* The name of the timeout after version 1.51. */
    ret->list[ret->args.num_args++] = integer("grpc.http2.ping_timeout_ms", timeout_ms);
}

grpc_channel *rpc_plain_channel(const char *target)
{
    struct args args;
    fill_dialled(PEER_KEEPALIVE_MS, PEER_KEEPALIVE_TIMEOUT_MS, true, &args);
    grpc_channel_credentials *insecure = grpc_insecure_credentials_create();
    grpc_channel *channel = grpc_channel_create(target, insecure, &args.args);
    grpc_channel_credentials_release(insecure);
    return channel;
}

/* Nothing arrives on a new distant link for a round trip, so core pings. That ping can take a
 * second round trip, and the timeout would then break each new link. */
static grpc_channel *socket_channel(int fd, int ping_ms, int timeout_ms)
{
    struct args args;
    struct trip_progress trip;
    if (trip_read_progress(fd, &trip))
        timeout_ms += (int)(trip.round_trip_us / 1000);
    fill_dialled(ping_ms, timeout_ms, trip_is_long(fd), &args);
    grpc_channel_credentials *insecure = grpc_insecure_credentials_create();
    grpc_channel *channel = grpc_channel_create_from_fd("member", fd, insecure, &args.args);
    grpc_channel_credentials_release(insecure);
    return channel;
}

grpc_channel *rpc_socket_channel(int fd)
{
    return socket_channel(fd, PEER_KEEPALIVE_MS, PEER_KEEPALIVE_TIMEOUT_MS);
}

grpc_channel *rpc_carrier_channel(int fd)
{
    return socket_channel(fd, FORWARD_PING_MS, FORWARD_TIMEOUT_MS);
}
