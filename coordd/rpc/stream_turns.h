/* stream_turns.h - connects a session's stream to the port's turns (coordd/rpc/turns), and tells
 * them what the kernel knows of its connection.
 *
 * A large message goes into the stream's outbox. At its turn it moves to the stream's queue. When
 * gRPC has written it, the socket's byte count marks the end of the turn, and the stream may wait
 * for the next one. So a stream gets no further turn while gRPC cannot write its last one.
 *
 * A forwarded session is measured on its carrier, which is its way out of this server. */
#ifndef COORD_RPC_STREAM_TURNS_H
#define COORD_RPC_STREAM_TURNS_H

#include "coordd/rpc/internal.h"

struct stream_turns {
    struct rpc *rpc;                     /* borrowed */
    const struct connection *connection; /* borrowed from the stream; NULL: it takes no turns */
    struct outbox outbox;
    struct turn turn;
    bool is_sending;    /* gRPC has not written all of the last turn yet */
    uint64_t end_bytes; /* the connection's byte count after the last written turn */
};

void stream_turns_init(struct stream_turns *t, struct rpc *rpc, enum replica_stream_kind kind,
                       const struct connection *from);
/* Drops the waiting messages, and ends the turn. */
void stream_turns_clear(struct stream_turns *t);

/* Returns true if it has taken the message, which then waits for the stream's turn. */
bool stream_turns_keep(struct stream_turns *t, const struct blob *message);
/* Begins the turn that turns_next has returned, and appends its messages to *queue. */
void stream_turns_begin(struct stream_turns *t, struct buffer *queue);
/* Call this when gRPC has written all that the stream's turn had added to its queue. */
void stream_turns_written(struct stream_turns *t);
/* Appends all waiting messages to *queue, without a turn. */
void stream_turns_skip(struct stream_turns *t, struct buffer *queue);
/* Empties the outbox of a stream that ends. The messages go to *queue, or are dropped if more than
 * TURNS_COUNT_MIN streams wait for a turn. */
void stream_turns_finish(struct stream_turns *t, struct buffer *queue);

turn_reporter stream_turns_report;

#endif
