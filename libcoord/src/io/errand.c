/* errand.c - the streams that the search opens for itself: a lookout asks a follower for the next
 * leader, and a probe asks a member for its status. */
#include "libcoord/src/inner.h"

/* Reports a lookout's answer, or its end if `r` is NULL. It ignores a stream that the search has
 * ended meanwhile. */
static void lookout_answered(struct conn *c, const struct stream *stream,
                             const Coord__V1__Redirect *r)
{
    struct conn *leader = r != NULL && r->term != 0 ? conn_get(c->client, r->address) : NULL;
    (void)search_enter(c->client);
    if (c->errands[ERRAND_LOOKOUT] == stream && r != NULL)
        search_lookout_answered(&c->remote, r->term, remote_of(leader));
    else if (c->errands[ERRAND_LOOKOUT] == stream)
        search_lookout_ended(&c->remote);
    search_leave(c->client);
}

static void on_lookout_message(void *owner, struct stream *stream, struct slice bytes)
{
    Coord__V1__KeepAliveReply *reply =
        coord__v1__keep_alive_reply__unpack(NULL, bytes.length, bytes.data);
    lookout_answered(owner, stream, reply != NULL ? reply->redirect : NULL);
    coord__v1__keep_alive_reply__free_unpacked(reply, NULL);
}

static void on_lookout_end(void *owner, struct stream *stream, enum h2_outcome outcome,
                           const char *why)
{
    (void)outcome, (void)why; /* no session depends on a lookout */
    lookout_answered(owner, stream, NULL);
}

static void on_probe_message(void *owner, struct stream *stream, struct slice bytes)
{
    (void)owner, (void)stream, (void)bytes; /* only the stream's end matters */
}

static void on_probe_end(void *owner, struct stream *stream, enum h2_outcome outcome,
                         const char *why)
{
    struct conn *c = owner;
    (void)search_enter(c->client);
    bool is_current = c->errands[ERRAND_PROBE] == stream;
    uint32_t channel = c->remote.probe_connection;
    if (is_current)
        search_probe_ended(&c->remote, outcome == H2_OK);
    search_leave(c->client);
    if (is_current && outcome == H2_UNAUTHENTICATED)
        conn_refused(c, channel, why);
}

void errand_begin(struct conn *c, const struct search_order *order)
{
    uint8_t packed[32];
    static const struct stream_calls calls[ERRANDS_COUNT] = {
        [ERRAND_LOOKOUT] = {.method = "/coord.v1.Coord/KeepAlive",
                            .joined_bytes_max = sizeof packed,
                            .message = on_lookout_message,
                            .end = on_lookout_end},
        [ERRAND_PROBE] = {
            .method = "/coord.v1.Coord/Execute", .message = on_probe_message, .end = on_probe_end}};
    Coord__V1__KeepAliveRequest request = COORD__V1__KEEP_ALIVE_REQUEST__INIT;
    Coord__V1__AwaitLeader await = COORD__V1__AWAIT_LEADER__INIT;
    await.after_term = order->after_term;
    request.await_leader = &await;
    size_t length = protobuf_c_message_pack(
        order->errand == ERRAND_LOOKOUT ? &request.base : &unary_status_request()->base, packed);
    static const char standby[] = "coord-standby\0"
                                  "1";
    struct buffer metadata = client_metadata(c->client);
    if (order->is_standby)
        buffer_put(&metadata, standby, sizeof standby);
    struct stream *stream = stream_open(c->channels[0], &calls[order->errand], c, metadata);
    c->errands[order->errand] = stream;
    stream_send(stream, slice_of(packed, length));
}
