/* world.h - what the files of this folder share. */
#ifndef TESTS_SIM_ZOOKEEPER_WORLD_H
#define TESTS_SIM_ZOOKEEPER_WORLD_H

#include <inttypes.h>

#include "tests/sim/zookeeper/frames.h"
#include "tests/sim/zookeeper/zookeeper.h"

#define ZK_ROOT   "/zk"
#define ZK_DIGEST "user:hash" /* the identity that may read the secret node */

enum {
    ZK_PATHS = 7,
    ZK_SECRET = ZK_PATHS - 1, /* the path that only ZK_DIGEST may read */
    ZK_PARTS_MAX = 3,
    ZK_CLIENTS_MAX = 8,
    ZK_IN_FLIGHT_MAX = 48,
    ZK_XID_AUTH = -4,
    ZK_XID_RESTORE = -8,
};

/* ---- tree.c: the model. It shares no code with coordd/state ---- */

extern const char *const zk_paths[ZK_PATHS]; /* in the tree's order; the first is the root */
int zk_parent(int path);                     /* -1 for the root */
int zk_path_index(struct slice text);        /* -1: unknown */

struct zk_node {
    bool alive;
    uint64_t data; /* 0: empty */
    struct zk_stat stat;
};

struct zk_event {
    enum zk_event_type type;
    int path;
};

struct zk_part {
    int opcode, path;
    int32_t version;
    bool ephemeral;
    uint64_t data;
};

/* Who writes what. Equal writes of two connections differ in `connection`. */
struct zk_write {
    uint64_t session, connection;
    bool is_known; /* it has ZK_DIGEST */
    bool closes;
    uint32_t parts_count;
    struct zk_part parts[ZK_PARTS_MAX];
};

/* The tree at one revision, and what led to it. */
struct zk_version {
    struct zk_node nodes[ZK_PATHS];
    uint64_t time_ms;
    struct zk_write write; /* session 0: an expiry */
    uint32_t events_count;
    struct zk_event events[2 * ZK_PATHS];
};

struct zk_outcome {
    enum zk_error error;
    uint32_t failed;
    struct zk_stat stats[ZK_PARTS_MAX];
};

struct zk_session {
    bool alive, killed;
    uint64_t last_number;
    uint32_t ttl_ms;
    int64_t expired_ns;                       /* when that was chosen; 0: it was not */
    int64_t believed_ns;                      /* a reply has promised that it lives until then */
    uint64_t answered_connection;             /* the latest that has had a reply */
    uint64_t writer, written, written_before; /* the last writer's revision, and earlier ones' */
};

struct zk_tree_model {
    uint64_t slot, ballot, time_ms;
    uint64_t first, revision;    /* of the tree; 0: it is not made yet */
    struct zk_version *versions; /* owned; from `first` to `revision` */
    struct zk_session *sessions; /* owned; by id - 1 */
    uint64_t sessions_count;
};

const struct zk_version *zk_at(const struct zk_tree_model *m, uint64_t revision);
/* Makes *next of `before`. It has no events if the write fails or changes nothing. */
struct zk_outcome zk_try(const struct zk_version *before, const struct zk_write *w,
                         uint64_t revision, uint64_t time_ms, struct zk_version *next);
bool zk_same_write(const struct zk_write *a, const struct zk_write *b);

/* ---- clients and relays ---- */

enum { WATCH_DATA = 1, WATCH_EXISTS = 2, WATCH_CHILDREN = 4, WATCH_ALWAYS = 8, WATCH_BELOW = 16 };

struct zk_call {
    int32_t xid;
    int opcode, path;
    int number; /* whether it watches; or the mode or kind of a watch */
    struct zk_write write;
    int64_t sent_ns;
    uint64_t acknowledged; /* the highest zxid that anybody had seen by then */
};

struct zk_client {
    struct sim *sim; /* borrowed */
    uint32_t index;
    bool is_known, has_read_only, is_done;
    int64_t silent_until_ns;

    uint64_t session; /* 0: none */
    uint8_t password[ZK_PASSWORD_BYTES];
    uint32_t timeout_ms;
    uint64_t zxid;          /* the last that it has seen in this session */
    uint8_t held[ZK_PATHS]; /* its watches, as a real client keeps them */
    uint8_t due[ZK_PATHS];  /* the same as of `zxid`, by the model */

    uint64_t connection; /* 0: none */
    uint32_t host;
    bool is_established, lies, closes;
    bool restores; /* no reply with a zxid has come on this connection */
    int64_t heard_ns;
    int32_t last_xid;
    struct zk_call calls[ZK_IN_FLIGHT_MAX];
    uint32_t calls_count;
    struct buffer events; /* of struct zk_event: those since the last reply with a zxid */
};

struct zk_relay_model {
    bool tree_was_seen; /* by any client, before this stream began */
    uint64_t channel;   /* 0: none */
    uint32_t server;    /* to ask next, or NET_NOBODY */
    struct buffer out;
};

struct zk_world {
    struct prng random;
    struct zk_tree_model tree;
    struct zk_client clients[ZK_CLIENTS_MAX];
    struct zk_relay_model relays[NET_HOSTS_MAX];
    uint64_t last_connection, last_data, acknowledged;
};

#define zk_fail(c, format, ...)                                                               \
    journal_fail(&(c)->sim->journal, VERDICT_SAFETY, "ZooKeeper client %" PRIu32 ": " format, \
                 (c)->index, __VA_ARGS__)

/* relay.c */
void zk_relay_send(struct zk_client *c, Coord__V1__ZooKeeperUp *item);
void zk_relay_transmit(struct sim *s, uint32_t host);
/* A native request whose answer nobody waits for. */
void zk_execute(struct sim *s, const Coord__V1__ExecuteRequest *request);

/* client.c */
void zk_client_start(struct zk_client *c);
void zk_client_frame(struct zk_client *c, struct slice frame);
void zk_client_closed(struct zk_client *c);

/* check.c */
/* False: the session has expired, or the client lied about its password. */
bool zk_check_handshake(struct zk_client *c, struct slice frame);
void zk_check_reply(struct zk_client *c, const struct zk_call *call, struct slice frame);
void zk_check_belief(struct sim *s, uint64_t session);

/* check_events.c */
void zk_take_event(struct zk_client *c, struct slice frame);
/* The events that have come must be those up to this revision. */
void zk_check_events(struct zk_client *c, uint64_t revision);

#endif
