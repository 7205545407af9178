/* inner.h - the types and functions that the files of this folder share; private. */
#ifndef COORD_SERVICE_ZOOKEEPER_INNER_H
#define COORD_SERVICE_ZOOKEEPER_INNER_H

#include "coord/v1/zookeeper.pb-c.h"
#include "coordd/service/inner.h"
#include "coordd/service/zookeeper/codec.h"
#include "coordd/service/zookeeper/zookeeper.h"
#include "libcoord/base/tally.h"

/* Unless something else is said, the connection that exceeds a bound is closed. */
enum {
    ZK_RELAY_CONNECTIONS_MAX = 256, /* of a stream; beyond it the stream ends */
    ZK_CONNECTIONS_MAX = 200000,    /* of all */
    ZK_REQUESTS_MAX = 1024,         /* unanswered, of a connection */
    ZK_REQUESTS_BYTES_MAX = 4 * 1024 * 1024,
    ZK_UNCREDITED_BYTES_WAIT = 1024 * 1024, /* from here on the connection's requests wait */
    ZK_UNCREDITED_BYTES_MAX = 8 * 1024 * 1024,
    ZK_UNSENT_BYTES_WAIT = 2 * 1024 * 1024,   /* of a stream's connections; likewise */
    ZK_HELD_BYTES_MAX = 512 * 1024 * 1024,    /* requests and output of all connections, ... */
    ZK_HELD_BYTES_HARMLESS = 4096,            /* ... unless this one has less */
    ZK_IDENTITIES_MAX = 64,                   /* of a connection; beyond it AUTHFAILED */
    ZK_IDENTITIES_BYTES_MAX = 16 * 1024,      /* of them together; likewise */
    ZK_WATCHES_MAX = 1000000,                 /* of all connections; beyond it SYSTEMERROR */
    ZK_WATCHES_BYTES_MAX = 256 * 1024 * 1024, /* of their paths; likewise */
    /* Replies that are expected of reads which writes have passed. Beyond it a write waits. */
    ZK_PASSED_BYTES_MAX = 1024 * 1024,
    ZK_ALL_PASSED_BYTES_MAX = 8 * 1024 * 1024,
    /* What they really come to, in one entry. Beyond it a read that has grown is not served. */
    ZK_PREPARED_BYTES_MAX = 32 * 1024 * 1024,
    ZK_WHOLE_BYTES_MAX = 4 * 1024 * 1024, /* a larger reply leaves in pieces, ... */
    ZK_LISTED_BYTES_MAX = 128 * 1024,     /* ... and a larger listing is also built so */
    /* Of a reply, without and with such listings; beyond them MARSHALLINGERROR. */
    ZK_BUILT_BYTES_MAX = 32 * 1024 * 1024,
    ZK_REPLY_BYTES_MAX = 1024 * 1024 * 1024,
    ZK_LONG_BYTES_MAX = 512 * 1024 * 1024, /* that all replies in pieces hold */
};

/* The kinds of watches that a connection has on a path. */
enum { ZK_WATCH_DATA = 1, ZK_WATCH_CHILDREN = 2, ZK_WATCH_PERSISTENT = 4, ZK_WATCH_RECURSIVE = 8 };

/* The counts of a principal's tally. It gets a share of the connections and watches. */
enum zk_usage { ZK_USES_RELAYS, ZK_USES_CONNECTIONS, ZK_USES_WATCHES, ZK_USES_WATCHES_BYTES };

/* A stream. */
struct zk_relay {
    struct client_stream *stream; /* borrowed: the relay goes with it */
    struct list place;            /* in zookeeper.relays */
    struct list waiting;          /* in zookeeper.relays_waiting or relays_ready */
    struct list dirty;            /* in zookeeper.dirty while `unsent` has a connection */
    struct avl connections;       /* by number */
    struct list unsent;           /* of connections with something to send */
    size_t unsent_bytes;
    size_t watches_count;
    uint64_t *used;               /* by its principal; borrowed from zookeeper.tallies */
    struct buffer opening;        /* the numbers of connections whose OpenSession is on its way */
    bool begun;                   /* the stream was told that the tree is served */
    uint64_t view, view_revision; /* acl_hash_readable of the tree, and when that last held */
    uint64_t probe;               /* not answered yet; 0: none */
    uint64_t wait_round;          /* as in zk_request, of `begun` or the probe */
    struct slice root;            /* in `text` */
    char text[];                  /* with a NUL */
};

enum zk_request_kind {
    ZK_HANDSHAKE, /* the body is the whole frame */
    ZK_AUTH,      /* the body is a packed ZooKeeperAuth */
    ZK_READS,     /* anything that is answered without the log */
    ZK_WRITES,
    ZK_BAD_FRAME, /* closes the connection when those before it are answered */
};

struct zk_request {
    struct list place;
    enum zk_request_kind kind;
    int32_t xid, opcode;
    uint32_t frame_bytes;
    enum zk_error refusal;  /* of a write that the leader answers itself; it then is ZK_READS */
    bool is_metered;        /* the principal's rate has admitted it */
    uint8_t watch;          /* the kind that its reply promises */
    uint64_t wait_slot;     /* to be applied before it is answered */
    uint64_t wait_round;    /* without trust in clocks: to be answered before; 0: none yet */
    uint64_t number;        /* of a write, once it is ordered */
    size_t passed_bytes;    /* not 0: later writes may be ordered before this is answered */
    struct buffer prepared; /* the reply, if one of them is being applied */
    struct {
        uint32_t at, list, left; /* in the body; the vector, from 1; what remains of that */
    } restoring;                 /* of a setWatches that takes several rounds */
    size_t length;
    uint8_t body[];
};

struct zk_connection {
    struct avl_node by_number, by_session;
    struct zk_relay *relay; /* borrowed; NULL once it is in zookeeper.dying */
    struct list turn;       /* in zookeeper.ready, .waiting or .dying, or in none */
    struct list unsent;     /* in its relay */
    uint64_t number;
    uint64_t session; /* 0: the handshake is not answered yet */
    uint32_t timeout_ms;
    uint8_t random[ZK_PASSWORD_BYTES];
    struct zk_identities who; /* owned; the first is its address */
    size_t who_bytes;
    bool has_handshake, is_opening, announces_session;
    bool has_had_turn;  /* at its principal's rate, in this zk_queue_advance */
    const char *closed; /* a constant that says why; NULL: it is open */

    struct list requests;                                    /* unanswered, in order */
    uint32_t requests_count, unordered_count, ordered_count; /* the last two count writes */
    size_t requests_bytes;
    /* The last request that was ordered or passed, and the last that the entry at hand has
     * reached. NULL: none in the queue. */
    struct zk_request *examined, *reached;
    size_t passed_bytes;
    size_t ordered_bytes, largest_bytes; /* of the writes on their way */
    uint64_t first_number;               /* earlier writes came on another connection */
    uint64_t attached_slot;              /* ... and are applied with this */

    struct zk_long_reply *long_reply; /* owned; NULL unless one is leaving */
    size_t piece_bytes;               /* of it, at the start of `out` */
    struct buffer out;
    size_t counted_bytes;                    /* of `out`: in the sums */
    size_t uncredited_bytes;                 /* that have left */
    uint32_t answered_count, answered_bytes; /* since the last item */

    struct avl watches;   /* of struct zk_watch, by path */
    size_t watches_bytes; /* of their paths */
    uint64_t told;        /* the last zk_delivery.serial that it had an event of */
};

struct zk_watch;

/* How far the entry at hand is delivered. */
struct zk_delivery {
    uint64_t slot;
    const struct zk_result *result; /* the next */
    uint32_t event;                 /* the next */
    bool tells_parent;              /* of that event; before, the node's own watchers are told */
    size_t name_length;             /* of the path whose watches are visited; 0: not begun */
    struct zk_watch *watch;         /* the next of them; NULL: none is left */
    uint64_t serial;                /* of the event that clients get */
    uint64_t listing;               /* the serial of the last that has seen the event */
    struct list *relay;             /* the next that an event about trees is looked at for */
};

struct zookeeper {
    struct list relays, relays_ready, relays_waiting, dirty;
    /* Connections. Those that wait for a write or for credit are in none of these lists. */
    struct list ready, waiting, dying;
    struct avl sessions; /* of connections, by session */
    struct avl tallies;  /* of the principals that have a relay */
    uint64_t connections_count;
    size_t held_bytes, passed_bytes;
    size_t prepared_bytes; /* built for the entry that is being applied */

    /* What those that wait are waiting for, as it was when they were last looked at. */
    uint64_t applied, round;
    bool lease_valid, look, queue_is_full;
    int64_t retry_at_ns;

    struct avl listings; /* that are under way, by path and serial */
    uint64_t last_listing;
    size_t long_bytes;

    struct avl names; /* of watched paths */
    size_t watches_count, watches_bytes, recursive_count;
    struct zk_delivery delivery;

    uint64_t reap_ballot, reap_cursor;
    int64_t reap_at_ns;
    int64_t warn_at_ns;
};

static inline struct slice zk_body(const struct zk_request *r)
{
    return slice_of(r->body, r->length);
}

static inline struct zk_request *zk_first_request(const struct zk_connection *c)
{
    struct list *first = list_first(&c->requests);

    return first == NULL ? NULL : container_of(first, struct zk_request, place);
}

/* The request behind `r`, or with NULL the first. NULL at the end. */
static inline struct zk_request *zk_next_request(const struct zk_connection *c,
                                                 const struct zk_request *r)
{
    struct list *next = r == NULL ? c->requests.next : r->place.next;

    return next == &c->requests ? NULL : container_of(next, struct zk_request, place);
}

/* zookeeper.c */
struct zookeeper *zk_of(struct service *sv); /* makes it if there is none */
/* Whether the state is the present one, for something that waits for this slot. If not, the caller
 * goes into a list of those that wait. `in_a_hurry`: the next heartbeat is too late. */
bool zk_is_certain(struct service *sv, uint64_t slot, uint64_t *round, bool in_a_hurry);
/* The protocol has no error texts, so the log names the limit. */
void zk_warn(struct service *sv, const struct zk_connection *c, const char *limit);

/* relays.c */
/* May its principal, which holds `own`, take more if `free_after` then stays free? */
bool zk_share_allows(const struct service *sv, const struct zk_relay *relay, uint64_t own,
                     int64_t free_after);
/* Whether its principal may read the same paths as when it began. */
bool zk_relay_keeps_view(const struct service *sv, struct zk_relay *relay);
void zk_relay_serve(struct service *sv, struct zk_relay *relay);
void zk_relay_flush(struct service *sv, struct zk_relay *relay);

/* connections.c */
struct zk_connection *zk_connection_new(struct service *sv, struct zk_relay *relay,
                                        uint64_t number);
struct zk_connection *zk_connection_find(const struct zk_relay *relay, uint64_t number);
struct zk_connection *zk_connection_of_session(const struct service *sv, uint64_t session);
void zk_connection_bind(struct service *sv, struct zk_connection *c, uint64_t session);
/* After something was put into c->out. It may close the connection. */
void zk_connection_wrote(struct service *sv, struct zk_connection *c);
/* The same for a piece of a long reply. */
void zk_connection_wrote_piece(struct service *sv, struct zk_connection *c);
/* So many bytes at the start of c->out have left. */
void zk_connection_sent(struct service *sv, struct zk_connection *c, size_t bytes);
void zk_connection_wake(struct service *sv, struct zk_connection *c);
/* These two free its requests. The first still sends what it has. */
void zk_connection_finish(struct service *sv, struct zk_connection *c, const char *why);
void zk_connection_close(struct service *sv, struct zk_connection *c, const char *why);
/* The relay knows that it is closed. Its memory lasts until the end of the step at least. */
void zk_connection_drop(struct service *sv, struct zk_connection *c);
void zk_connections_free_dying(struct service *sv);

/* queue.c */
/* These two may close the connection. */
void zk_queue_frames(struct service *sv, struct zk_connection *c, struct slice frames);
void zk_queue_auth(struct service *sv, struct zk_connection *c, const Coord__V1__ZooKeeperAuth *m);
void zk_queue_advance(struct service *sv, struct zk_connection *c);
/* The reply to the first request is in c->out. Frees the request. */
void zk_queue_answered(struct service *sv, struct zk_connection *c);
void zk_queue_clear(struct service *sv, struct zk_connection *c);

/* sessions.c */
/* False: the identities would exceed their bounds. */
bool zk_identities_add(struct zk_connection *c, Coord__V1__ZooKeeperId *const *list, size_t count);
void zk_identities_release(struct zk_connection *c);
void zk_answer_auth(struct service *sv, struct zk_connection *c, const struct zk_request *r);
/* False: it has to wait. */
bool zk_handshake(struct service *sv, struct zk_connection *c, struct zk_request *r);
/* False: the session is ending, and its client must not hear that all is well. */
bool zk_session_renew(struct service *sv, const struct zk_connection *c);

/* reads.c */
/* Answers the first request, or goes on with it. */
void zk_answer_read(struct service *sv, struct zk_connection *c, struct zk_request *r);
/* About the size of its reply after the connection's writes. 0: no write may pass it. */
size_t zk_read_estimate(const struct service *sv, const struct zk_connection *c,
                        const struct zk_request *r);
/* For a read with an estimate: its reply by the state as it is, and later the watch that it set.
 * Returns the bytes that were built, which an error may have replaced. SIZE_MAX: the reply has
 * grown too large to be prepared. */
size_t zk_read_into(struct service *sv, struct zk_connection *c, struct zk_request *r,
                    struct buffer *out);
void zk_read_set_watch(struct service *sv, struct zk_connection *c, const struct zk_request *r);
/* Whether the cell's access lists let the relay's principal read the path. */
bool zk_lists_allow(struct service *sv, const struct zk_connection *c, struct slice path);

/* listings.c. Both kinds leave out the children that an access list hides. */
struct zk_listing {
    struct avl_node by_path;
    struct list place; /* in its reply */
    struct zk_connection *c;
    uint64_t serial, zxid;
    size_t at;           /* in the reply's text */
    size_t bytes, count; /* of the whole listing */
    size_t missing_count;
    struct buffer path, last_name;
    struct buffer deleted; /* encoded names, of which ... */
    size_t deleted_at;     /* ... these have left */
};
size_t zk_listing_bytes(const struct znode *z); /* at most */
void zk_list_at_once(struct service *sv, const struct zk_connection *c, const struct znode *z,
                     struct slice path, struct buffer *out);
struct zk_listing *zk_listing_new(struct service *sv, struct zk_connection *c,
                                  const struct znode *z, struct slice path);
/* Adds about so many bytes to c->out. True at the end. It may close the connection. */
bool zk_listing_go_on(struct service *sv, struct zk_listing *l, size_t bytes);
void zk_listing_free(struct service *sv, struct zk_listing *l);
void zk_listings_free(struct service *sv, struct list *listings);
/* False: the budget did not suffice. */
bool zk_listings_see(struct service *sv, const struct state_event *event);

/* long_reply.c. All but the first and the last may close the connection. */
/* Takes the listings, and the reply that is new in c->out. */
void zk_long_reply_begin(struct service *sv, struct zk_connection *c, struct list *listings);
/* Moves what is new in c->out behind the reply. */
void zk_long_reply_defer(struct service *sv, struct zk_connection *c);
void zk_long_reply_hold(struct service *sv, struct zk_connection *c, size_t bytes);
void zk_long_reply_go_on(struct service *sv, struct zk_connection *c);
void zk_long_reply_free(struct service *sv, struct zk_connection *c);

/* levels.c */
bool zk_has_large_level(const struct service *sv);

/* writes.c */
bool zk_is_write(int32_t opcode);
/* False: the leader's queue is full. Else it has a number, or a refusal. */
bool zk_order_write(struct service *sv, struct zk_connection *c, struct zk_request *r);
void zk_put_write_reply(struct buffer *out, const struct zk_request *r,
                        const struct zk_result *result);

/* watches.c */
uint8_t zk_watch_kinds(const struct zk_connection *c, struct slice path);
bool zk_watches_have_quota(const struct service *sv, const struct zk_connection *c);
/* NULL, or the limit that forbids it. `is_restored`: the principal's quota does not, if the session
 * may have had the watch. */
const char *zk_watch_limit(struct service *sv, const struct zk_connection *c, struct slice path,
                           bool is_restored);
void zk_watch_add(struct service *sv, struct zk_connection *c, struct slice path, uint8_t kinds);
void zk_watch_remove(struct service *sv, struct zk_connection *c, struct slice path, uint8_t kinds);
/* The connection closes: its watches count for its principal no longer. */
void zk_watches_uncount(struct service *sv, struct zk_connection *c);
/* These two return false if the budget did not suffice. */
bool zk_watches_free(struct service *sv, struct zk_connection *c);
bool zk_watches_tell(struct service *sv, const struct state_event *event);
/* Sends the event if the connection may read the node. `acl` may be NULL. */
void zk_send_event(struct service *sv, struct zk_connection *c, enum zk_event_type type,
                   struct slice path, const struct zk_acl *acl);

/* watch_requests.c */
/* addWatch, checkWatches and removeWatches. */
enum zk_error zk_change_watch(struct service *sv, struct zk_connection *c, const struct zk_op *op,
                              struct buffer *out);
void zk_restore_watches(struct service *sv, struct zk_connection *c, struct zk_request *r);

/* reap.c */
void zk_reap(struct service *sv);

#endif
