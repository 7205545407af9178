/* server.h - the engine of a Byzantine cell: its pure replica, with real keys. */
#ifndef COORD_BYZANTINE_SERVER_H
#define COORD_BYZANTINE_SERVER_H

#include "coordd/byzantine/host/keys.h"
#include "coordd/host/engine.h"

struct byzantine_server {
    struct engine engine;
    uint32_t self;               /* its id */
    struct bft_replica *replica; /* owned */
    struct keys *keys;           /* owned */
};

/* Such a cell always requires TLS, whatever the settings say. */
extern const struct tls_config byzantine_tls;

/* Refuses the settings that such a cell cannot have, and reads key.pem and members.pem. */
engine_new byzantine_server_new;

/* For an engine from byzantine_server_new. */
static inline struct byzantine_server *byzantine_server_of(const struct engine *e)
{
    return (struct byzantine_server *)(uintptr_t)e;
}

#endif
