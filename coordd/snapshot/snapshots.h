/* snapshots.h - what checkpoints (checkpoint.h) and transfers (transfer.h) of one replica share.
 *
 * This folder knows no consensus. The replica passes in its state and its slots; effects and the
 * state to install come out.
 *
 * Pure. */
#ifndef COORD_SNAPSHOT_SNAPSHOTS_H
#define COORD_SNAPSHOT_SNAPSHOTS_H

#include "coordd/service/budget.h"
#include "coordd/snapshot/checkpoint.h"
#include "coordd/snapshot/transfer.h"
#include "coordd/state/state.h"

/* All pointers in this struct are borrowed from the replica. */
struct snapshots {
    const struct replica_config *config;
    struct budget *budget;
    transfer_encoder *encode;
    /* Set if a peer may lie, and ask for a chunk for ever to keep a checkpoint open. */
    bool distrusts_peers;
    struct state *state; /* transfer_install replaces it */

    struct effects *out; /* the replica sets it and now_ns at the start of a step */
    int64_t now_ns;

    struct checkpointer checkpoint;
    struct transfers transfers;
};

#endif
