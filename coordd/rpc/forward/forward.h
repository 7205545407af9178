/* forward.h - passes a client's call on to another member, if the client asks (decision 69).
 *
 *   target.c    chooses the member, and does what is due in each round
 *   carrier.c   the connections to other members that carry such calls
 *   passage.c   one call: copies its messages and its status, without decoding them
 *   standby.c   clients' connections that wait for the next change of leader
 *   origin.c    the client's identity, as the forwarder writes it and the target reads it
 *
 * The second hop has methods of its own. So it is never forwarded again, and an older server
 * refuses it instead of taking it for the forwarder's own call. Only coordd/rpc includes this
 * file. */
#ifndef COORD_RPC_FORWARD_H
#define COORD_RPC_FORWARD_H

#include "coordd/rpc/linger.h"
#include "coordd/rpc/link.h"

enum {
    /* The most calls that one process forwards at a time; target.c declines further ones. That many
     * fit into one connection. */
    FORWARD_CALLS_MAX = 32000,
    /* The limit on messages that wait for their receivers. At this limit, the calls that have
     * waited longest end with RESOURCE_EXHAUSTED. */
    FORWARD_BYTES_MAX = 64 * 1024 * 1024,
    FORWARD_SMALL_BYTES = 1024, /* a smaller message, such as a KeepAlive, is not counted */
    /* The largest certificate chain that is forwarded. A chain travels as metadata, and the target
     * closes the whole connection when that exceeds its limit. The difference is room for the other
     * keys. */
    FORWARD_CHAIN_BYTES_MAX = RPC_METADATA_BYTES_MAX - 851,
    FORWARD_PING_MS = 1000,
    FORWARD_TIMEOUT_MS = RPC_UNREAD_MS_MAX + 1000, /* the target reads a carrier as a client */
};

#define FORWARD_BYZANTINE_TEXT "a Byzantine cell forwards no calls: connect to each member"

/* A method of the clients' services. */
struct client_method {
    const char *name, *second_hop;
    enum replica_stream_kind kind;
};

/* A connection to another member that carries forwarded calls. It has TLS exactly if its clients
 * have. So no name travels without proof, and the target applies its own `tls` setting to anonymous
 * clients. */
struct carrier {
    struct list place; /* in rpc->forwarding.carriers */
    uint32_t member;
    bool secure;
    bool is_used_up;                     /* it has no stream ids left, and gets no new calls */
    bool connects;                       /* a lookup or dial is under way, and calls wait for it */
    struct tls_dial *dial;               /* owned, while it connects */
    grpc_channel *channel;               /* owned; NULL unless it has connected */
    const struct connection *connection; /* held with `channel` */
    uint32_t calls_count, failures_count;
    int64_t used_ns, redial_ns;
};

/* One direction of a call. It holds at most one message, so flow control is passed on. */
struct flow {
    struct passage *passage; /* borrowed */
    struct rpc_tag on_read, on_written;
    grpc_byte_buffer *incoming;
    bool reading, writing;
    size_t held_bytes;
    struct list holding; /* in port->flows_holding, or alone */
};

struct passage {
    struct rpc *rpc; /* borrowed, like the next two */
    const struct client_method *method;
    struct carrier *carrier;
    const struct connection *from; /* held */
    bool for_leader;
    struct list place, due;  /* in those lists of rpc->forwarding; `due` may be alone */
    int64_t due_ns;          /* when the call is to be started or, once started, ended */
    struct lingering answer; /* of an Execute */

    grpc_call *client, *target; /* owned; `target` is NULL until the start */
    struct flow up, down;
    struct rpc_tag on_greeted, on_client_end, on_target_end, on_told;
    uint32_t tags_out;
    bool greeted, target_ended, over;
    int cancelled;
    grpc_metadata_array initial, trailing;
    grpc_status_code status;
    grpc_slice details;
};

/* Takes over a client's call, which may have the metadata coord-forward (target.c). */
void forward_accept(struct rpc *rpc, grpc_call *call, const struct client_method *method,
                    const grpc_metadata_array *metadata, const struct connection *from);
/* Does the due work for one slice. Call it when rpc->forwarding.wake_at_ns has come. */
void forward_serve_due(struct rpc *rpc, int64_t now_ns);
void forward_stop(struct rpc *rpc, const char *text);
void forward_wake_at(struct rpc *rpc, int64_t at_ns);
void forward_schedule(struct passage *p, int64_t at_ns);
void forward_free(struct passage *p);

/* carrier.c */
struct carrier *carrier_get(struct rpc *rpc, uint32_t member, bool secure);
/* Collects finished dials, and closes the carriers that are idle. */
void carriers_tend(struct rpc *rpc, int64_t now_ns);

/* passage.c */
void passage_start(struct passage *p);
void passage_abort(struct passage *p, grpc_status_code status, const char *text);

/* Takes over a KeepAlive call with the metadata coord-standby (standby.c). */
void standby_accept(struct rpc *rpc, grpc_call *call, const struct connection *from);
void standbys_tend(struct rpc *rpc, int64_t now_ns);

/* origin.c */
void origin_describe(struct greeting *g, const struct passage *p);
/* Takes over the second hop of a call. */
void origin_accept(struct rpc *rpc, grpc_call *call, enum replica_stream_kind kind,
                   const grpc_metadata_array *metadata, const struct connection *carrier);
/* Replaces connection_release for a connection of the kind CONNECTION_FORWARDED. */
void origin_release(struct rpc *rpc, const struct connection *client);
/* Returns the connection over which a forwarded client's messages leave this server. */
const struct connection *origin_carrier(const struct connection *client);
/* Applies new revocations, and stops counting the clients of silent forwarders. */
void origins_tend(struct rpc *rpc, int64_t now_ns);

#endif
