/* rpc.h - the network of one replica: its share of the port (port.h), behind a few calls that
 * move bytes. Nothing here knows what a message means.
 *
 * Clients' streams and links between replicas become replica_events, handed to
 * the callback given at rpc_new; what the replica wants sent is queued here.
 *
 * - Nothing is written to a socket before port_flush (or the next port_poll): all
 *   that a round of events made for one stream leaves as one message. That works
 *   because serialized messages of one type merge by being joined; links carry
 *   one message for each envelope.
 * - A call handed to the callback may call every rpc_send_* and rpc_close_*;
 *   no callback is ever made from inside those.
 * - STREAM_LAGS comes right after the callback whose sending was too much, or at
 *   the begin of the next port_poll if it was sent outside of one.
 * - Messages to one stream or over one link arrive in order or the stream ends.
 * - A large message to a session waits for its turn, and that session's later messages with it.
 *
 * May include: coordd/replica (the contract's structs), proto, libcoord/base, gRPC. */
#ifndef COORD_RPC_RPC_H
#define COORD_RPC_RPC_H

#include "coordd/contract/config.h"
#include "coordd/contract/effects.h"
#include "coordd/contract/member.h"
#include "coordd/net/tls_socket.h"
#include "coordd/rpc/port.h"

enum {
    /* A message from a client; a larger one ends its stream with RESOURCE_EXHAUSTED. */
    RPC_CLIENT_MESSAGE_BYTES_MAX = 4 * 1024 * 1024,
    /* A message between replicas; a larger one breaks the link. Paxos stays below 8 MiB. */
    RPC_PEER_MESSAGE_BYTES_MAX = (8 * 1024 + 128) * 1024,
    /* Clients' streams at one time, one for each session and one for each connection's
     * KeepAlives; one more is refused with RESOURCE_EXHAUSTED. All cells share this bound and the
     * next, and each of several gets one more only while it has fewer than are free. */
    RPC_STREAMS_MAX = 131072,
    /* Calls of grpc.health.v1.Health at one time; one more is refused likewise. */
    RPC_HEALTH_CALLS_MAX = 1024,
    /* What may wait for one client to read; at the bound its stream is ended with
     * RESOURCE_EXHAUSTED, so that one slow reader costs nobody else. */
    RPC_STREAM_QUEUE_BYTES_MAX = 8 * 1024 * 1024,
    /* The same over all clients' streams: those with the longest queues are ended. A value that
     * waits for several streams counts once. */
    RPC_ALL_QUEUES_BYTES_MAX = 256 * 1024 * 1024,
    /* What may wait for one peer; at the bound the link is broken. */
    RPC_LINK_QUEUE_BYTES_MAX = 64 * 1024 * 1024,
    /* Links of callers that the member list does not name; one more is refused. */
    RPC_GUESTS_MAX = 16,
    RPC_GUEST_MS = 10000,  /* until such a link is closed */
    RPC_DROPPED_MS = 2000, /* the same for a member that left the list */
    /* A higher id that has not dialled for this long is dialled instead. */
    RPC_CALL_BACK_MS = 1000,
    /* A stream that is to end waits this long for its client to read the rest. */
    RPC_LINGER_MS = 5000,
    /* Completions taken before what they caused is written. */
    RPC_ROUND_EVENTS_MAX = 64,
    /* A round spends about this long on each kind of work for clients: serving their input, and
     * writing to their streams. The next round goes on with the rest. */
    RPC_SLICE_MS = 5,
    RPC_UNREAD_MS_MAX = 3000, /* see port_unread_ns */
};

enum rpc_note {
    RPC_NOTE_LINK_REJECTED, /* the peer refused us: wrong cell, wrong member */
    RPC_NOTE_LINK_REFUSED,  /* we refused somebody */
    RPC_NOTE_LINK_BROKEN,   /* a link that stood ended */
    RPC_NOTE_UNRESOLVED,    /* the lookup of a member's name failed */
};

/* The event has no time yet; it and its bytes are borrowed. */
typedef void rpc_take_event(void *context, struct replica_event *event);
/* For the log file. `peer` is a member id or 0. */
typedef void rpc_take_note(void *context, enum rpc_note note, uint32_t peer, const char *text);

struct rpc_options {
    uint32_t self;
    uint64_t incarnation;
    const struct cell_config *members; /* copied */
    /* Until rpc_set_founded, refuse links with members that were initialised differently. */
    bool founding;
    rpc_take_refusal *take_refusal; /* of a link; may be NULL */
    /* Returns whether a member's principal is unknown, and may forward no call. May be NULL. */
    bool (*is_stranger)(void *context, const char *principal);
    rpc_take_event *take_event;
    rpc_take_note *take_note; /* may be NULL */
    void *context;
};

struct rpc;

/* Serves the cell, which has an id and no rpc. Links are dialled by the next port_poll. */
struct rpc *rpc_new(struct port_cell *cell, const struct rpc_options *options);

/* Ends every client's stream with UNAVAILABLE and `text`, and breaks the links. No callback comes
 * any more, and new calls get the same answer. Must not be called from a callback. Accepts NULL. */
void rpc_free(struct rpc *rpc, const char *text);

/* It may keep a reference to the bytes, which must not change. A stream that is unknown or ending
 * is ignored. The answer to an Execute ends its stream. */
void rpc_send_stream(struct rpc *rpc, uint64_t stream, const struct blob *bytes);
/* Sends all messages of the stream that wait for their turn, in their order. */
void rpc_hurry_stream(struct rpc *rpc, uint64_t stream);
/* What was queued leaves first, except for messages that wait in a crowd for their turn.
 * STREAM_CLOSED follows as an event. */
void rpc_close_stream(struct rpc *rpc, uint64_t stream, enum stream_status status,
                      enum reason reason, const char *text);
/* Dropped if no link stands. The same blob sent to several peers in a row is
 * copied once. */
void rpc_send_peer(struct rpc *rpc, uint32_t peer, struct blob *bytes);

/* Whether clients that come here get on: what grpc.health.v1.Health says of
 * coord.v1.Coord and of the whole server. False at first. */
void rpc_set_serving(struct rpc *rpc, bool serving);
/* The health service "coord.v1.Leader" is SERVING only if this is true as well. */
void rpc_set_leading(struct rpc *rpc, bool leading);
/* Where calls for the leader are forwarded; 0: unknown. Makes no callback. */
void rpc_set_leader(struct rpc *rpc, uint32_t leader);

/* Adds, drops and re-addresses links. Makes no callback, and may be called from one. If a guest
 * becomes a member its link stays, and the next port_poll reports LINK_UP again. */
void rpc_set_members(struct rpc *rpc, const struct cell_config *members);

bool rpc_is_linked(struct rpc *rpc, uint32_t id);

enum { RPC_PINS_COUNT = 5 };
/* Only in a Byzantine cell, which links with nobody before: member `id` must have this key. Breaks
 * a link that has another. Makes no callback. */
void rpc_pin_key(struct rpc *rpc, uint32_t id, const uint8_t key[TLS_KEY_BYTES]);

/* The cell is founded: member lists are no longer compared. */
void rpc_set_founded(struct rpc *rpc);

/* Starts writing what is queued for members; also from within a callback. */
void rpc_flush_peers(struct rpc *rpc);

struct rpc_counters {
    uint32_t streams_count, links_count, forwarded_count, standbys_count; /* open now */
    uint64_t waiting_bytes; /* for their turn; a shared value counts for each stream */
    /* Since rpc_new. */
    uint64_t streams_opened, streams_refused, forwarded_total;
    uint64_t client_bytes_in, client_bytes_out, peer_bytes_in, peer_bytes_out;
};
struct rpc_counters rpc_counters(const struct rpc *rpc);
/* Reports the certificates of the clients that have a session's stream here, forwarded or not.
 * Short-lived certificates are skipped. */
void rpc_report_certificates(const struct rpc *rpc, struct client_certificates *ret);

#endif
