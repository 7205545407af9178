/* fixture.h - one server, and one client with a call to it. */
#ifndef COORD_TESTS_RPC_FIXTURE_H
#define COORD_TESTS_RPC_FIXTURE_H

#include <string.h>

#include "tests/unit/rpc/bench.h"

struct fixture {
    struct server server;
    struct client client;
    struct bench bench;
    unsigned want; /* messages */
};

/* @cell: as the client's greeting says; NULL: it says nothing. */
static inline struct fixture *fixture_start(const char *target, const char *method,
                                            const char *cell, bool reads)
{
    static struct fixture f; /* large; one at a time */
    memset(&f, 0, sizeof f);
    server_open(&f.server, 1, 7);
    client_open(&f.client, target);
    f.bench.servers[f.bench.servers_count++] = &f.server;
    f.bench.clients[f.bench.clients_count++] = &f.client;
    if (cell != NULL)
        client_header(&f.client, "coord-cell", cell);
    client_start(&f.client, method, reads);
    return &f;
}

static inline void fixture_close(struct fixture *f)
{
    client_close(&f->client);
    server_close(&f->server);
}

static inline bool ended(void *f)
{
    return ((struct fixture *)f)->client.ended;
}

#endif
