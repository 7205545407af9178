/* bench.h - a server under test that keeps a record of all its events, and
 * moves servers and clients on until something has come true. */
#ifndef COORD_TESTS_RPC_BENCH_H
#define COORD_TESTS_RPC_BENCH_H

#include "coordd/rpc/rpc.h"
#include "tests/unit/rpc/client.h"

enum {
    BENCH_SERVERS_MAX = 4,
    BENCH_CLIENTS_MAX = 4,
    BENCH_WAIT_MS_MAX = 60000, /* only ends a test that hangs */
    BENCH_EVENTS_MAX = 4096,
    BENCH_TEXT_BYTES = 160,
    BENCH_NOBODY = 4,
};

/* What an event was, without what it borrowed. */
struct seen {
    enum replica_event_kind kind;
    enum replica_link link;
    uint32_t peer;
    uint64_t stream;
    size_t length;
    uint8_t first; /* byte of the message */
};

struct server {
    struct port *port;
    bool borrows_port;
    struct port_cell *cell;
    struct rpc *rpc;
    bool echoes;     /* every message of a client goes back to it */
    int message_ms;  /* serving a message of a client takes at least this long */
    int peer_cpu_ms; /* a member's message costs so much CPU time */
    int64_t peer_served_ns, peer_pause_ns; /* the end of the last one, and the shortest pause */
    struct seen seen[BENCH_EVENTS_MAX];
    unsigned seen_count;
    uint64_t stream; /* the last one opened */
    unsigned opened, messages, closed, lagged, drained;
    char principal[TLS_NAME_BYTES]; /* of the last event of a stream */
    enum rpc_note note;
    char noted[BENCH_TEXT_BYTES];
    unsigned notes;
};

struct bench {
    struct server *servers[BENCH_SERVERS_MAX];
    unsigned servers_count;
    struct client *clients[BENCH_CLIENTS_MAX];
    unsigned clients_count;
};

/* Where members 1 to 3 listen, in this process, and 4 does not; and how to dial them. */
uint16_t bench_port(uint32_t member);
const char *bench_address(uint32_t member);
const char *bench_target(uint32_t member);

/* Member `self` of a cell of 1 to 3; `cell` fills the cell id. */
void server_open(struct server *s, uint32_t self, uint8_t cell);
struct cell_config bench_members(void);
void server_open_with(struct server *s, uint32_t self, uint8_t cell,
                      const struct cell_config *members);
/* Fills in the address, the incarnation and the callbacks. */
void server_open_as(struct server *s, uint8_t cell, struct port_options port,
                    const struct cell_config *members);
/* Makes `s` a further cell on the port of `first`, which is to be closed last. */
void server_open_beside(struct server *s, const struct server *first, uint32_t self, uint8_t cell,
                        const char *name);
void server_close(struct server *s);
enum replica_link server_link(const struct server *s, uint32_t peer); /* as told last */

/* True as soon as `done` says so; false when it did not within BENCH_WAIT_MS_MAX. */
bool bench_until(struct bench *b, bool (*done)(void *context), void *context);
/* Moves everything on for a while, for what must not happen. */
void bench_for_ms(struct bench *b, int ms);

#endif
