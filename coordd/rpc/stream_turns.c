/* stream_turns.c - see stream_turns.h. */
#include "coordd/rpc/stream_turns.h"

#include "coordd/net/trip.h"
#include "coordd/rpc/forward/forward.h"

/* While others wait, a turn takes no further large message once it has this much. */
enum { TURN_ENOUGH_BYTES = 128 * 1024 };

/* Only a session's stream and one of stale reads take turns, because their clients can ask whether
 * the server lives. A single call would take the server for silent. A relay's stream has the pings
 * of all its clients. A Byzantine cell's client needs four members' answers at the same time. */
void stream_turns_init(struct stream_turns *t, struct rpc *rpc, enum replica_stream_kind kind,
                       const struct connection *from)
{
    const struct connection *c = from->kind == CONNECTION_FORWARDED ? origin_carrier(from) : from;
    bool takes_turns = (kind == REPLICA_STREAM_SESSION || kind == REPLICA_STREAM_STALE) &&
                       !tls_is_byzantine(rpc->port->admission.tls);

    *t = (struct stream_turns){.rpc = rpc, .connection = takes_turns ? c : NULL};
    outbox_init(&t->outbox);
    turn_init(&t->turn, connection_counted_bytes(c));
    t->turn.is_shared = kind == REPLICA_STREAM_STALE;
}

static void drop_waiting(struct stream_turns *t)
{
    t->rpc->counters.waiting_bytes -= t->outbox.bytes;
    outbox_clear(&t->rpc->port->outboxes, &t->outbox);
    turns_withdraw(&t->rpc->port->turns, &t->turn);
}

void stream_turns_clear(struct stream_turns *t)
{
    drop_waiting(t);
    turns_leave(&t->rpc->port->turns, &t->turn);
}

static bool read_progress(const struct stream_turns *t, struct trip_progress *ret)
{
    return !t->connection->closed && trip_read_progress(t->connection->fd, ret);
}

bool stream_turns_keep(struct stream_turns *t, const struct blob *message)
{
    struct port *port = t->rpc->port;
    struct trip_progress progress;

    if (t->connection == NULL || !outbox_wants(&t->outbox, message))
        return false;
    if (t->outbox.bytes == 0 && !read_progress(t, &progress))
        return false; /* a UNIX socket or a closed one takes no turns */
    outbox_put(&port->outboxes, &t->outbox, (struct blob *)(uintptr_t)message);
    t->rpc->counters.waiting_bytes += message->length;
    if (!t->is_sending)
        turns_wait(&port->turns, &t->turn);
    return true;
}

static size_t take(struct stream_turns *t, size_t enough_bytes, struct buffer *queue)
{
    size_t bytes = outbox_take(&t->rpc->port->outboxes, &t->outbox, enough_bytes, queue);

    t->rpc->counters.waiting_bytes -= bytes;
    t->rpc->port->queued_bytes += bytes;
    return bytes;
}

void stream_turns_begin(struct stream_turns *t, struct buffer *queue)
{
    struct turns *turns = &t->rpc->port->turns;

    t->is_sending = true;
    turns_begin(turns, &t->turn,
                take(t, turns->waiting_count > 1 ? TURN_ENOUGH_BYTES : SIZE_MAX, queue));
}

void stream_turns_written(struct stream_turns *t)
{
    if (!t->is_sending)
        return;
    t->is_sending = false;
    t->end_bytes = t->connection->closed ? 0 : trip_written_bytes(t->connection->fd);
    if (t->outbox.bytes > 0)
        turns_wait(&t->rpc->port->turns, &t->turn);
}

void stream_turns_skip(struct stream_turns *t, struct buffer *queue)
{
    (void)take(t, SIZE_MAX, queue);
    turns_withdraw(&t->rpc->port->turns, &t->turn);
}

/* If many streams wait, the messages are dropped: a leader that steps down ends all its streams,
 * and must not flood the network. To a client, that is a connection that broke a little earlier. */
void stream_turns_finish(struct stream_turns *t, struct buffer *queue)
{
    if (t->rpc->port->turns.waiting_count <= TURNS_COUNT_MIN)
        stream_turns_skip(t, queue);
    drop_waiting(t);
}

void stream_turns_report(const struct turn *turn, struct turn_report *ret)
{
    const struct stream_turns *t =
        container_of((struct turn *)(uintptr_t)turn, struct stream_turns, turn);
    struct trip_progress progress = {0};
    bool is_open = read_progress(t, &progress);

    *ret = (struct turn_report){
        .at_ns = rpc_now_ns(),
        .round_trip_ns = (int64_t)progress.round_trip_us * 1000,
        .delivered_bytes = progress.acked_bytes + progress.sacked_bytes,
        .in_flight_bytes = progress.in_flight_bytes,
        .resent_count = progress.resent_count,
        .has_gap = progress.sacked_bytes > 0,
        .is_done = !is_open || (!t->is_sending && progress.acked_bytes >= t->end_bytes),
    };
}
