/* conn.c - one server: its channel, shared by all sessions of the client, and the
 * stream of KeepAlives for all of them, or none: one session alone needs no other stream.
 *
 * A channel that failed is replaced rather than waited for: gRPC would refuse
 * every call until its own pause is over, while the session logic has pauses of
 * its own. To a server on this machine the UNIX socket is preferred as often as
 * there is a choice.
 *
 * Each call says which cell it is for, so that a server of another cell, whose address
 * was another's before, refuses it instead of doing what was not meant for it. */
#include <grpc/grpc_security.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/inner.h"
#include "libcoord/src/io/lookup.h"

static const struct {
    const char *key;
    int value;
} channel_settings[] = {
    {"grpc.max_receive_message_length", CLIENT_SESSION_MESSAGE_BYTES_MAX},
    /* Sessions find out by their KeepAlives, and sooner; each ping wakes the server. */
    {"grpc.keepalive_time_ms", 10000},
    {"grpc.keepalive_timeout_ms", 2000},
    {"grpc.keepalive_permit_without_calls", 1},
    {"grpc.http2.max_pings_without_data", 0}, /* or a stopped server is never noticed when idle */
    {"grpc.initial_reconnect_backoff_ms", 100},
    /* The timeout of a connection attempt, which takes two round trips. With a longer one, TCP's
     * growing SYN intervals would delay the recovery from a partition. */
    {"grpc.min_reconnect_backoff_ms", 4000},
    {"grpc.max_reconnect_backoff_ms", 1000},
    {"grpc.dns_min_time_between_resolutions_ms", 1000},
    {"grpc.use_local_subchannel_pool", 1}, /* clients of one process are independent */
    {"grpc.enable_http_proxy", 0},         /* a proxy variable would hijack even loopback */
    {"grpc.enable_retries", 0},            /* the session retries, and knows what is safe */
    {"grpc.service_config_disable_resolution", 1},
    {"grpc.enable_channelz", 0},
    {"grpc.http2.bdp_probe", 0},
    {"grpc.per_message_compression", 0},
};
/* A server takes at most 8,192 beats in one message, and one is not shorter than 24
 * bytes: an id, a secret of 16, a stamp, and what is around them. */
enum { BEATS_BYTES_MAX = 8192 * 24 };
enum { SETTINGS_COUNT = sizeof channel_settings / sizeof channel_settings[0] };

/* `resolved` is NULL for a literal address, and while a first lookup is slow or has failed. Then
 * gRPC resolves the name too, and calls wait there without blocking a thread of the library. */
static grpc_channel *channel_new(struct conn *c, const char *resolved)
{
    static char authority[] = GRPC_ARG_DEFAULT_AUTHORITY;
    char local[sizeof c->address.target];
    const char *target = resolved != NULL ? resolved : c->address.target;
    if (address_local_listens(&c->address)) {
        (void)snprintf(local, sizeof local, "unix-abstract:%s", c->address.local);
        target = local;
    }
    grpc_arg list[SETTINGS_COUNT + 1];
    for (size_t i = 0; i < SETTINGS_COUNT; i++) {
        list[i] =
            (grpc_arg){.type = GRPC_ARG_INTEGER, .key = (char *)(uintptr_t)channel_settings[i].key};
        list[i].value.integer = channel_settings[i].value;
    }
    grpc_channel_args args = {.num_args = SETTINGS_COUNT, .args = list};
    if (target == resolved)
        list[args.num_args++] =
            (grpc_arg){.type = GRPC_ARG_STRING, .key = authority, .value.string = c->text};
    grpc_channel_credentials *credentials = grpc_insecure_credentials_create();
    grpc_channel *channel = grpc_channel_create(target, credentials, &args);
    grpc_channel_credentials_release(credentials);
    CHECK(channel != NULL); /* gRPC gives a channel that fails every call */
    return channel;
}

struct conn *conn_get(struct coord_client *client, const char *text)
{
    struct address address;
    if (!address_parse_endpoint(text, &address))
        return NULL;
    pthread_mutex_lock(&client->mutex);
    struct conn *c = NULL;
    for (struct list *at = client->conns.next; at != &client->conns && c == NULL; at = at->next)
        if (strcmp(container_of(at, struct conn, link)->text, text) == 0)
            c = container_of(at, struct conn, link);
    if (c == NULL && !client->closing && client->conns_count < CLIENT_CONNS_MAX) {
        c = check_calloc(1, sizeof *c);
        c->client = client;
        c->address = address;
        c->lookup = address.is_name ? lookup_new(text) : NULL;
        (void)snprintf(c->text, sizeof c->text, "%s", text);
        CHECK(pthread_mutex_init(&c->mutex, NULL) == 0);
        list_append(&client->conns, &c->link);
        client->conns_count++;
    }
    pthread_mutex_unlock(&client->mutex);
    return c;
}

static void drop_keepalive(struct conn *c)
{
    stream_drop(c->keepalive);
    c->keepalive = NULL;
}

/* The caller holds the mutex. */
static grpc_channel *channel_of(struct conn *c)
{
    char resolved[LOOKUP_TARGET_BYTES];
    grpc_connectivity_state state = c->channel != NULL
                                        ? grpc_channel_check_connectivity_state(c->channel, 0)
                                        : GRPC_CHANNEL_SHUTDOWN;
    if (state == GRPC_CHANNEL_READY && !c->doubted)
        return c->channel;
    uint32_t version = lookup_target(c->lookup, resolved);
    if (c->channel != NULL) {
        if (state != GRPC_CHANNEL_TRANSIENT_FAILURE && state != GRPC_CHANNEL_SHUTDOWN &&
            !c->doubted && version == c->lookup_version)
            return c->channel;
        drop_keepalive(c);
        grpc_channel_destroy(c->channel); /* its calls fail on their own, or go on */
    }
    c->channels_count++;
    c->channel_since_ns = now_ns();
    c->asked_ns = 0;
    c->doubted = false;
    c->lookup_version = version;
    c->channel = channel_new(c, version != 0 ? resolved : NULL);
    return c->channel;
}

void conn_greet(struct coord_client *client, grpc_op *op)
{
    if (client->cell[0] == '\0')
        return;
    op->data.send_initial_metadata.count = 1;
    op->data.send_initial_metadata.metadata = &client->greeting;
}

struct stream *conn_session_stream(struct conn *c, struct coord_session *s, bool *ret_alone,
                                   uint32_t *ret_channel)
{
    pthread_mutex_lock(&c->mutex);
    session_ref(s);
    struct stream *stream =
        stream_open(c->client, channel_of(c), "/coord.v1.Coord/Session", s, &session_stream_calls);
    c->users_count++;
    *ret_alone = c->users_count == 1 && c->keepalive == NULL;
    *ret_channel = c->channels_count;
    pthread_mutex_unlock(&c->mutex);
    return stream;
}

grpc_call *conn_call(struct conn *c, const char *method, gpr_timespec deadline,
                     uint32_t *ret_channel)
{
    pthread_mutex_lock(&c->mutex);
    grpc_call *call = grpc_channel_create_call(
        channel_of(c), NULL, GRPC_PROPAGATE_DEFAULTS, c->client->engine->queue,
        grpc_slice_from_static_string(method), NULL, deadline, NULL);
    if (c->asked_ns <= atomic_load(&c->heard_ns))
        c->asked_ns = now_ns();
    c->users_count++;
    *ret_channel = c->channels_count;
    pthread_mutex_unlock(&c->mutex);
    CHECK(call != NULL);
    return call;
}

void conn_leave(struct conn *c)
{
    pthread_mutex_lock(&c->mutex);
    CHECK(c->users_count > 0);
    c->users_count--;
    pthread_mutex_unlock(&c->mutex);
}

/* One that was never made is not given up either: the lookup of a name takes its time where
 * the first nameserver is dead, and would begin anew with another channel, for ever. */
static bool stands(const struct conn *c)
{
    return c->channel != NULL &&
           grpc_channel_check_connectivity_state(c->channel, 0) == GRPC_CHANNEL_READY;
}

/* A forwarder on the way may have lost its other side and still take all that is sent. Core
 * finds out by its pings, but a lease may be over by then. Mostly it is the server that is
 * slow, and many connections would not help it: so not while it answers anybody, and not if
 * this one is new. The caller holds the mutex. */
static void doubt(struct conn *c, uint32_t channel, int64_t since_ns)
{
    bool old = now_ns() - c->channel_since_ns >= ms_to_ns(CONN_TRUSTED_MS);
    if (c->channels_count == channel && old && atomic_load(&c->heard_ns) < since_ns && stands(c))
        c->doubted = true;
}

void conn_doubt(struct conn *c, uint32_t channel, int64_t since_ns)
{
    pthread_mutex_lock(&c->mutex);
    doubt(c, channel, since_ns);
    pthread_mutex_unlock(&c->mutex);
}

/* Its own deadline may have been short: what counts is how long any call has waited. */
void conn_unanswered(struct conn *c, uint32_t channel)
{
    pthread_mutex_lock(&c->mutex);
    if (!stands(c))
        c->asked_ns = 0; /* nobody was asked yet */
    else if (now_ns() - c->asked_ns >= ms_to_ns(CONN_SILENCE_MS))
        doubt(c, channel, c->asked_ns);
    pthread_mutex_unlock(&c->mutex);
}

/* Without the mutex: each message comes by here. An old channel says nothing of the new one. */
void conn_heard(struct conn *c, uint32_t channel)
{
    if (atomic_load(&c->channels_count) == channel)
        atomic_store(&c->heard_ns, now_ns());
}

void conn_failed(struct conn *c)
{
    atomic_store(&c->failed_ns, now_ns());
}

bool conn_failed_lately(const struct conn *c)
{
    int64_t failed_ns = atomic_load(&c->failed_ns);
    return failed_ns > atomic_load(&c->heard_ns) &&
           now_ns() - failed_ns < ms_to_ns(CONN_AVOIDED_MS);
}

/* ---- who leads ---- */

static struct conn *conn_after(struct coord_client *client, const struct list *at)
{
    pthread_mutex_lock(&client->mutex);
    struct list *next = at->next;
    pthread_mutex_unlock(&client->mutex);
    return next != &client->conns ? container_of(next, struct conn, link) : NULL;
}

static void close_if_unused(struct conn *c)
{
    pthread_mutex_lock(&c->mutex);
    if (c->users_count == 0 && c->channel != NULL) {
        drop_keepalive(c);
        grpc_channel_destroy(c->channel);
        c->channel = NULL;
    }
    pthread_mutex_unlock(&c->mutex);
}

void conn_leads(struct conn *c)
{
    pthread_mutex_lock(&c->client->mutex);
    c->client->leader = c;
    pthread_mutex_unlock(&c->client->mutex);
    struct conn *other = conn_after(c->client, &c->client->conns);
    for (; other != NULL; other = conn_after(c->client, &other->link))
        if (other != c)
            close_if_unused(other);
}

void conn_leads_not(struct conn *c)
{
    pthread_mutex_lock(&c->client->mutex);
    if (c->client->leader == c)
        c->client->leader = NULL;
    pthread_mutex_unlock(&c->client->mutex);
}

/* ---- KeepAlives ---- */

static void keepalive_message(void *owner, struct stream *stream, struct slice bytes)
{
    struct conn *c = owner;
    pthread_mutex_lock(&c->mutex);
    if (c->keepalive == stream) /* else it is of an old channel */
        conn_heard(c, c->channels_count);
    pthread_mutex_unlock(&c->mutex);
    /* An answer is good whichever stream it comes on: it bears its stamp. */
    Coord__V1__KeepAliveReply *reply =
        coord__v1__keep_alive_reply__unpack(NULL, bytes.length, bytes.data);
    if (reply == NULL)
        return;
    session_keepalive(c->client, reply, c);
    coord__v1__keep_alive_reply__free_unpacked(reply, NULL);
}

static void keepalive_end(void *owner, struct stream *stream, const char *why)
{
    (void)why; /* sessions notice by themselves that their beats are not answered */
    struct conn *c = owner;
    pthread_mutex_lock(&c->mutex);
    if (c->keepalive == stream)
        drop_keepalive(c);
    pthread_mutex_unlock(&c->mutex);
}

static void keepalive_gone(void *owner)
{
    (void)owner; /* it lives as long as the client */
}

void conn_beat(struct conn *c, struct slice beat)
{
    static const struct stream_calls calls = {
        .message = keepalive_message,
        .end = keepalive_end,
        .gone = keepalive_gone,
        .joined_bytes_max = BEATS_BYTES_MAX,
    };
    pthread_mutex_lock(&c->mutex);
    if (c->keepalive == NULL)
        c->keepalive =
            stream_open(c->client, channel_of(c), "/coord.v1.Coord/KeepAlive", c, &calls);
    stream_send(c->keepalive, beat);
    pthread_mutex_unlock(&c->mutex);
}

/* ---- the end ---- */

void conn_close(struct conn *c)
{
    pthread_mutex_lock(&c->mutex);
    drop_keepalive(c);
    pthread_mutex_unlock(&c->mutex);
}

void conn_free(struct conn *c)
{
    list_remove(&c->link);
    if (c->channel != NULL)
        grpc_channel_destroy(c->channel);
    lookup_free(c->lookup);
    pthread_mutex_destroy(&c->mutex);
    free(c);
}
