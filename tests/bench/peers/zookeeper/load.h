/* load.h - what the files of zookeeper-load share. */
#ifndef ZOOKEEPER_LOAD_H
#define ZOOKEEPER_LOAD_H

#include "tests/bench/peers/common/peer.h"

enum { LEASE_MS = 12000, PASSWORD_BYTES = 16 };
enum { NO_NODE = -101, NODE_EXISTS = -110 }; /* errors of a reply */
enum { EPHEMERAL = 1, SEQUENTIAL = 2 };      /* flags of a create */

struct buffer {
    uint8_t *bytes; /* owned */
    size_t start, end, capacity;
};

/* A connection with its session. One thread uses it at a time. */
struct conn {
    int fd;
    uint32_t server, lease_ms;
    uint32_t xid;           /* of the last request */
    uint64_t session, zxid; /* zxid: the latest seen */
    uint8_t password[PASSWORD_BYTES];
    struct buffer in, out;
    uint64_t sent_ns;
    uint32_t events;           /* watch events received */
    struct call *first, *last; /* in flight, in the order of their replies */
    struct samples latencies;
};

struct reply {
    int32_t error;
    const uint8_t *at, *end; /* the unread body; borrowed until the connection reads again */
};

/* ---- wire.c: requests and replies. An ask_ function only queues its request. ---- */

void ask_create(struct conn *c, const char *path, uint32_t value_bytes, uint32_t flags);
void ask_delete(struct conn *c, const char *path);
void ask_get(struct conn *c, const char *path, bool watch);
void ask_set(struct conn *c, const char *path);
void ask_children(struct conn *c, const char *path);
void ask_sync(struct conn *c, const char *path);
void ask_close(struct conn *c);
void ask_ping(struct conn *c);
void ask_session(struct conn *c); /* a new one if c->session is 0 */

uint32_t reply_number(struct reply *r);
void reply_text(struct reply *r, char text[PATH_BYTES]);

/* These return false if the connection is lost. */
bool wire_send(struct conn *c);
bool wire_receive(struct conn *c); /* reads once, or times out */
/* These return false if the next one has not arrived. Ping replies and events are consumed. */
bool wire_reply(struct conn *c, struct reply *ret);
bool wire_session(struct conn *c); /* sets c->session to 0 if it has expired */

/* ---- conns.c: waiting for replies. Only the _try functions survive a lost connection. ---- */

extern struct conn conns[LINKS_MAX];
bool conn_try_open(struct conn *c); /* resumes c->session at c->server, or opens one */
void conn_open(struct conn *c, uint32_t server, uint32_t lease_ms);
void conn_close(struct conn *c);
bool conn_try_reply(struct conn *c, struct reply *ret); /* sends what is queued first */
/* Dies if the reply has an error other than `tolerated`. */
struct reply conn_reply(struct conn *c, int32_t tolerated);
void conn_await_event(struct conn *c); /* until c->events is not 0 */
bool conn_try_await_event(struct conn *c);
void conns_keep_alive(uint32_t count);
void node_make(struct conn *c, const char *path); /* a child of /bench; it may exist */

/* ---- the workloads ---- */

void lock_cycle(void); /* locks.c */
void lock_contended(void);
void lock_orders(void);
void lock_orders_16(void);
void lock_holder_killed(void);
void lock_hold(void);
void election(void);
void election_close(void);
void watch_fanout(void); /* waiting.c */
void watch_value(void);
void idle_sessions(void);
void failover(void); /* failover.c */
void failover_idle(void);
void leader_silent(void); /* silent.c */

#endif
