/* engine.h - makes the replica that a host runs. */
#ifndef COORD_HOST_ENGINE_H
#define COORD_HOST_ENGINE_H

#include "coordd/replica/engine.h"
#include "coordd/settings/config.h"

/* The inputs of engine_new, all borrowed for the call. */
struct engine_start {
    const struct serve_config *settings;
    const struct replica_config *config;
    const struct replica_durable *durable;
};

/* Creates a replica in *ret. Returns an exit status, and logs any failure. */
typedef int engine_new(const struct engine_start *start, struct engine **ret);

engine_new engine_new_paxos;

#endif
