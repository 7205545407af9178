/* durable.h - the values that storage gives a replica at its start. */
#ifndef COORD_CONTRACT_DURABLE_H
#define COORD_CONTRACT_DURABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "libcoord/base/bytes.h"

/* Of an EFFECT_PERSIST_ITEM. */
struct stored_item {
    uint64_t key;
    struct blob *bytes; /* a reference of whoever holds the struct */
};

/* What the directory holds besides the log. */
struct replica_durable {
    uint64_t promised;         /* also the highest ballot ever used */
    uint32_t longest_lease_ms; /* 0 only in a directory that was never used */
    uint64_t used;             /* non-zero if this directory ever served */
    uint64_t last_slot;        /* of the log; 0: it is empty */
    bool log_damaged;          /* its rows cannot be read, and none is loaded: no vote before the
                                  state of another reaches last_slot */
    uint64_t floor;            /* of EFFECT_PERSIST_FLOOR: the log begins behind it; 0: at slot 1 */
    struct slice record;       /* of the last EFFECT_PERSIST_RECORD, or empty; borrowed */
    const struct stored_item *items; /* borrowed for the call; keys rising */
    size_t items_count;
};

#endif
