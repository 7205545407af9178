/* leader.h - phase 2: proposing and counting. lease.h has the lease, and flow.h flow control.
 *
 * Invariants:
 *   L1  a slot counts as chosen by what an accept quorum holds durably in this
 *       ballot; a value of an older ballot counts only through this one.
 *   L2  the lease counts from before the round was sent that a quorum granted, for
 *       that round's firm part, shortened by the rate margin; it is void once a
 *       higher ballot is promised.
 *   L3  nothing is served before the barrier of this ballot is applied.
 *   L4  a leader that leaves its role, for whatever reason, releases its followers' grants. */
#ifndef COORD_PAXOS_LEADER_H
#define COORD_PAXOS_LEADER_H

#include "coordd/paxos/flow.h"
#include "coordd/paxos/lease.h"
#include "coordd/paxos/membership.h"
#include "coordd/paxos/rounds.h"
#include "coordd/paxos/stall.h"
#include "libcoord/base/histogram.h"

enum {
    LEADER_STALL_LEASES = 4, /* without getting on, if another would: step down */
    LEADER_OVERDUE_PART = 3, /* of a lease without a quorum's grants: send empty heartbeats */
    LEADER_DEAF_LEASES = 2,  /* without a quorum's answers: step down */
};

/* Of a time: never in this reign. */
#define LEADER_LONG_AGO_NS (INT64_MIN / 2)

struct leader_peer {
    struct flow flow;
    struct stall_peer stall;
    uint64_t held;       /* durable there: chosen or accepted in this ballot; 0: not known */
    uint32_t held_level; /* of the program that stored `held`; it outlasts the link */
    bool granting;       /* its last answer granted the lease */
    uint64_t answered_round;
    uint64_t asked_round;         /* the latest that it was sent only to confirm the leader */
    int64_t listed_ns;            /* since when this leader has had it as a peer */
    int64_t answered_ns;          /* sending time of the latest round it answered */
    int64_t granted_ns;           /* ... and granted the lease for */
    int64_t firm_until_ns;        /* the firm part of its grants lasts until then, by our clock */
    int64_t cut_told_ns;          /* when it was last told that what it lacks was cut */
    bool low;                     /* as it said last: its disk is full */
    struct histogram round_trips; /* to the first answer in each round; only shown */
    int64_t trip_ns;              /* the recent ones, smoothed */
    uint32_t fitness, unlinked;   /* as it said last */
};

struct leader {
    uint64_t ballot;
    uint64_t next_slot;
    uint64_t barrier_slot;
    uint64_t list_slot;   /* of the member list proposed last */
    uint64_t last_slot;   /* a change of voters ends the reign here; UINT64_MAX: none */
    uint32_t next_voters; /* mask, of that change */
    bool established;     /* the barrier is applied */
    bool opening;         /* an entry of the founding is proposed, not applied */
    int64_t began_ns;
    struct leader_lease lease;
    struct stall stall;
    int64_t heartbeat_at_ns;
    struct rounds rounds;
    bool dirty; /* something is to be sent in this step */
    struct leader_peer peers[PAXOS_MEMBERS_MAX];
};

#endif
