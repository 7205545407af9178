/* view.h - a replica's report on itself.
 *
 * The comments describe a Paxos cell. A Byzantine cell approximates some fields, and leaves others
 * at zero (byzantine/replica/view.c). */
#ifndef COORD_CONTRACT_VIEW_H
#define COORD_CONTRACT_VIEW_H

#include <stdbool.h>

#include "coordd/contract/member.h"
#include "libcoord/base/fitness.h"

struct replica_view {
    const char *role; /* leader, follower, candidate, waiting, quarantined */
    uint32_t leader;  /* 0: unknown */
    uint64_t ballot, promised;
    uint64_t chosen, applied, last_slot;
    uint64_t leader_chosen;  /* the chosen slot in the last message from a leader with a quorum */
    int64_t leader_heard_ns; /* when that message arrived */
    uint64_t revision;
    uint64_t state_hash[2];
    uint64_t checkpoint, floor;
    bool lost;         /* the member has no usable state, and waits for a snapshot */
    bool quarantined;  /* its state differs from the majority's */
    bool crowded;      /* it holds so many unapplied entries that it accepts no more */
    bool copied;       /* its state is a copy that no comparison has confirmed (divergence.h) */
    uint64_t compared; /* the last slot at which its state matched the majority's */
    bool serving;      /* it leads, has applied its barrier, and is in contact with a quorum */
    /* True if this member is serving, or if the cell is open and the member follows a leader that
     * has a quorum. */
    bool led;
    bool has_admitted;     /* it has admitted a client since its start */
    bool awaits_root_list; /* its state may be a new cell's, before "/" got its access list */
    bool level_hold;       /* the feature level is on hold */
    enum fitness fitness;
    int64_t lease_until_ns; /* own lease as leader, 0 if none */
    uint64_t cell_open;     /* nonzero once it has applied ENTRY_OPEN */
    /* The state's size in memory, and its limit (0: none). A leader reports the lowest limit that
     * it knows among the voters, and any other member its own. */
    uint64_t state_bytes, state_bytes_max;
    uint64_t transfer_bytes;               /* state_bytes of the snapshot that is arriving */
    uint32_t awaited[REPLICA_MEMBERS_MAX]; /* the ids that it waits for until the cell is open */
    uint32_t awaited_count;
};

#endif
