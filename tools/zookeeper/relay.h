/* relay.h - the parts of `coord-zookeeper serve`. One thread runs them all, in rounds.
 *
 * A round reads the sockets and streams that are ready, and marks connections as due. Then each due
 * connection passes on its requests and writes its answers, and each uplink sends one message. Only
 * connections_settle frees a connection, so every other function may keep its pointers. */
#ifndef ZOOKEEPER_RELAY_H
#define ZOOKEEPER_RELAY_H

#include "coord/v1/zookeeper.pb-c.h"
#include "coordd/daemon/listen.h"
#include "libcoord/base/arena.h"
#include "libcoord/src/io/io.h"
#include "tools/zookeeper/monitor.h"
#include "tools/zookeeper/options.h"
#include "tools/zookeeper/sasl/acceptor.h"
#include "tools/zookeeper/security.h"
#include "tools/zookeeper/socket.h"

enum {
    UPLINK_CONNECTIONS_MAX = 256, /* then another uplink is opened */
    WORD_BYTES = 4,
};

enum phase {
    PHASE_NEW,     /* the handshake or a four-letter word has not arrived */
    PHASE_HELD,    /* the handshake waits for an uplink */
    PHASE_OPENING, /* the leader has the handshake */
    PHASE_OPEN,
    PHASE_ASKING,   /* a four-letter word waits for the leader's figures */
    PHASE_CLOSING,  /* the last output is being written */
    PHASE_DRAINING, /* input is discarded: closing with unread input could destroy that output */
    PHASE_OVER,
};

/* A client's connection. */
struct connection {
    struct relay *relay;
    struct list link;  /* in relay.connections */
    struct list queue; /* in the relay's list for its phase, if there is one */
    struct list due;   /* in relay.due, or in none */
    enum phase phase;
    bool is_counted; /* its end is, with a cause */
    struct timer timer;
    int64_t deadline_ns; /* of the phase */

    struct socket socket;
    struct source source;
    uint32_t events; /* that are polled for */
    char address[INET6_ADDRSTRLEN];
    uint16_t port;
    char *subject;         /* owned; of its certificate, or NULL */
    struct buffer in, out; /* `in` has less than a frame and a read; credit bounds `out` */
    size_t written_bytes;  /* of `out` */
    bool takes_no_more;    /* it closes when the requests that were passed on are answered */

    struct acceptor_exchange *exchange; /* owned; NULL unless a SASL exchange is under way */
    bool has_sasl_id;

    struct uplink *uplink; /* borrowed; NULL before PHASE_OPENING and after PHASE_OPEN */
    struct avl_node by_number;
    uint64_t number, session;
    uint64_t passed_count, answered_count, sent_count;
    size_t unanswered_bytes, uncredited_bytes;
    size_t frame_rest_bytes; /* of a reply that comes in pieces */
    uint64_t timed_number;   /* in the order of passed_count; 0: no request is being timed */
    int64_t timed_ns;
    uint64_t probe; /* of PHASE_ASKING */
};

/* A stream to the leader. */
struct uplink {
    struct relay *relay;
    struct list link;   /* in relay.uplinks */
    struct route route; /* to the leader */
    uint32_t member;
    struct stream *stream; /* owned; NULL once dropped, and the end of the stream frees the rest */
    struct avl connections;
    struct buffer batch; /* a ZooKeeperRequest */
    bool begun;
    bool is_suspect; /* a probe is overdue */
    struct timer timer;
    int64_t heard_ns, probed_ns; /* probed_ns is 0 unless a probe is unanswered */
};

/* The search for the leader. */
struct search {
    struct unary *unary; /* owned; NULL unless servers are being asked */
    struct unary_found found;
    struct timer timer;
    int64_t since_ns;          /* 0: the relay has the uplinks that it needs */
    int64_t asked_ns, next_ns; /* when the last round began, and when the next may */
    uint32_t tries_left;       /* of the uplink that is being opened */
    char logged[DETAIL_BYTES]; /* the last reason for having no leader */
    int64_t logged_ns;
};

struct listening_socket {
    struct relay *relay;
    struct source source;
    struct timer timer; /* ends a pause */
};

struct relay {
    const struct options *options; /* borrowed */
    struct coord_client *client;   /* owned */
    struct poller *poller;         /* of the client */
    struct security *security;     /* owned; NULL: clients have no TLS */
    struct monitor *monitor;       /* owned; NULL: no metrics */
    struct counters counters;
    int64_t started_ns;
    bool stops;
    struct source signals;
    struct timer second;
    uint32_t warnings_count; /* about connections, in this second */

    struct listeners listeners;
    struct listening_socket sockets[LISTENERS_MAX];
    struct list connections, due;
    struct list newcomers, held, asking; /* by phase, the oldest first */

    struct list uplinks;
    struct search search;
    uint64_t tree_epoch;   /* in which the tree was last found or provided */
    uint64_t leader_epoch; /* in which a leader last said whether there is a tree */
    struct arena arena;    /* for one message of the leader */
    uint64_t numbers_count, probes_count;
    Coord__V1__ZooKeeperFigures figures; /* the latest */
};

/* ---- accepting (listener.c) ---- */

/* Polls relay.listeners. Returns 0 or an errno value; either way listening_close follows. */
int listening_open(struct relay *r);
void listening_close(struct relay *r);

/* ---- connections (connection.c) ---- */

/* Takes the socket. */
void connection_new(struct relay *r, int fd, const struct socket_address *from);
/* Writes what is left, and closes. `why` is logged unless it is "". */
void connection_close(struct connection *c, enum cause cause, const char *why);
/* Closes without writing. */
void connection_cut(struct connection *c, enum cause cause, const char *why);
void connection_take(struct connection *c, const Coord__V1__ZooKeeperDown *item);
/* Answers the four-letter words whose figures have come, or never will. */
void connections_take_stats(struct relay *r);
void connections_settle(struct relay *r);
/* Once a second: says how many warnings were left out. */
void connections_end_warnings(struct relay *r);

/* ---- streams to the leader (uplink.c) ---- */

struct uplink *uplink_open(struct relay *r, struct conn *target, uint32_t member);
/* Closes its connections. */
void uplink_drop(struct uplink *u, const char *why);
/* One that has begun, or NULL. The relay counts as serving while there is one. */
struct uplink *uplink_any(const struct relay *r);
/* One that also has room and is not suspect, or NULL. */
struct uplink *uplink_vacant(const struct relay *r);
void uplink_add(struct uplink *u, struct connection *c);
/* `tells`: the leader does not know of it yet. */
void uplink_remove(struct connection *c, bool tells);
/* Sets the item's connection, and queues it. */
void uplink_put(struct connection *c, Coord__V1__ZooKeeperUp *item);
/* Returns the number that the figures will have. */
uint64_t uplink_probe(struct uplink *u);
void uplinks_flush(struct relay *r);

/* ---- finding the leader (leader.c) ---- */

void leader_init(struct relay *r);
/* After each round: searches while an uplink is missing or suspect. */
void leader_settle(struct relay *r);
/* The uplink was redirected or is silent. True: it is dropped, and a load balancer gets another. */
bool leader_tries_again(struct uplink *u, bool was_silent);
/* Logs why no leader serves, unless that was logged a moment ago. */
void leader_explain(struct relay *r, const char *why);
void leader_release(struct relay *r);

/* ---- four-letter words (words.c) ---- */

/* Whether the first WORD_BYTES of a connection are a word, and not a length. */
bool word_is(const uint8_t *start);
bool word_needs_stats(const uint8_t *word);
void word_answer(const struct relay *r, const uint8_t *word, struct buffer *out);

#endif
