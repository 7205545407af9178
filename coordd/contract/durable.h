/* durable.h - the values that storage gives a replica at its start. */
#ifndef COORD_CONTRACT_DURABLE_H
#define COORD_CONTRACT_DURABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "libcoord/base/bytes.h"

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
};

#endif
