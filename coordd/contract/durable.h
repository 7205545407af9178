/* durable.h - the values that storage gives a replica at its start. */
#ifndef COORD_CONTRACT_DURABLE_H
#define COORD_CONTRACT_DURABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "libcoord/base/bytes.h"

/* An item that an EFFECT_PERSIST_ITEM has stored. */
struct stored_item {
    uint64_t key;
    struct blob *bytes; /* the holder of this struct owns one reference */
};

/* Values from log.db. The log's entries and the checkpoint are loaded separately. */
struct replica_durable {
    uint64_t promised;         /* the highest ballot promised, also to the member itself */
    uint32_t longest_lease_ms; /* the longest leader's lease that was stored; 0: none */
    uint64_t used;             /* non-zero if a server has loaded this directory before */
    uint64_t last_slot;        /* the log's last slot; `floor` if the log is empty */
    /* The log's rows cannot be read, so none is loaded; the member must not vote until a snapshot
     * from another member covers last_slot. */
    bool log_damaged;
    uint64_t floor;      /* the log begins after this slot (EFFECT_PERSIST_FLOOR); 0: at slot 1 */
    struct slice record; /* borrowed; the encoded member_record (cell_config.h), or empty */
    const struct stored_item *items; /* borrowed for the call; keys rising */
    size_t items_count;
};

#endif
