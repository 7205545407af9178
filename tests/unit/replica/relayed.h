/* relayed.h - a cell (cell.h) with the ZooKeeper tree /zk, and a relay's stream to its leader.
 *
 * Connections are numbered from 1. Requests gather until a function lets time pass, so they arrive
 * pipelined. Replies and events are read as text, joined by "; ":
 *
 *   ok  or  -101        a reply without a body, or an error
 *   /a                  a path                       [a,b]   a vector
 *   v1 c2 a0            a Stat's versions            {...}   the parts of a multi
 *   !3 /a               an event of type 3           closed  the end of the connection */
#ifndef COORD_TESTS_REPLICA_RELAYED_H
#define COORD_TESTS_REPLICA_RELAYED_H

#include <CUnit/CUnit.h>

#include "tests/sim/zookeeper/frames.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/admin_cell.h"

enum { RELAYED_CONNECTIONS = 8, RELAYED_SOON_MS = 80 };

struct relayed_connection {
    struct buffer text, input; /* the latter has the start of a frame */
    uint64_t session, zxid;    /* the latter of its last reply */
    uint8_t password[ZK_PASSWORD_BYTES];
    bool is_established, reads_nothing;
    uint32_t unread_bytes;
};

struct relayed {
    struct cell *cell;
    uint64_t stream;
    int begun;          /* its status, or -1 */
    uint64_t most_work; /* of one step, since relayed_note_work */
    struct buffer out;
    struct relayed_connection connections[RELAYED_CONNECTIONS];
};

/* Connection 1 has a session of 60 s. */
struct relayed *relayed_new(uint32_t members_count);
struct relayed *relayed_new_on(struct cell *cell);
void relayed_free(struct relayed *r); /* checks the state's invariants */
/* A new stream to this member. */
void relayed_dial(struct relayed *r, int member, const char *root);
void relayed_run(struct relayed *r, int ms);
void relayed_note_work(struct relayed *r);
const struct state *relayed_state(struct relayed *r);

/* These three only queue. `session_of` 0: a new session; else that connection's. */
void relayed_connect(struct relayed *r, int n, int session_of, int timeout_ms);
void relayed_auth(struct relayed *r, int n, const char *scheme, const char *id);
void relayed_ask(struct relayed *r, int n, int opcode, const char *format, ...); /* frames.h */
void relayed_item(struct relayed *r, int n, Coord__V1__ZooKeeperUp *item);
/* Runs a little. What the connection has got since the last call; valid until the next one. */
const char *relayed_heard(struct relayed *r, int n);

/* A native write without a session: its status. */
int relayed_native(struct relayed *r, Coord__V1__Write__OpCase op, void *arguments);

bool relayed_same(const char *got, const char *wanted); /* prints a difference */
#define HEARS(r, n, wanted)            CU_ASSERT(relayed_same(relayed_heard(r, n), wanted))
#define CREATE(r, n, path, data, mode) relayed_ask(r, n, ZK_OP_CREATE, "ssoi", path, data, mode)
#define SET(r, n, path, data)          relayed_ask(r, n, ZK_OP_SET_DATA, "ssi", path, data, -1)
#define DELETE(r, n, path)             relayed_ask(r, n, ZK_OP_DELETE, "si", path, -1)
#define GET(r, n, path, watch)         relayed_ask(r, n, ZK_OP_GET_DATA, "sb", path, watch)
#define EXISTS(r, n, path, watch)      relayed_ask(r, n, ZK_OP_EXISTS, "sb", path, watch)
#define LIST(r, n, path, watch)        relayed_ask(r, n, ZK_OP_GET_CHILDREN, "sb", path, watch)

#endif
