/* stats.h - a copy of a replica's counters and gauges, for metrics.
 *
 * No decision depends on them. Taking the copy visits the members, the quotas and locks with
 * waiters, but no session, node or watch. Counters start at 0 with the replica, except a Byzantine
 * cell's `elections`, which is its view. Pure. */
#ifndef COORD_REPLICA_STATS_H
#define COORD_REPLICA_STATS_H

#include "coordd/contract/cell_config.h"
#include "coordd/state/quota.h"
#include "coordd/state/state.h"
#include "libcoord/base/histogram.h"

struct engine;
struct service;

struct peer_stats {
    uint32_t id;
    bool linked;
    /* Metrics use these fields only at the leader. The round trips are those of this term. */
    bool alive, votes, counts;
    uint64_t behind;
    struct histogram round_trips;
};

struct replica_stats {
    bool leads;
    uint64_t epoch, elections, leader_changes;
    uint32_t level, voters_count, priority;
    int64_t quorum_trip_ns; /* round trip to the nearest quorum; 0: unknown or not applicable */
    uint32_t voters_alive;  /* only if `leads` */
    int failures_tolerated; /* only if `leads` */
    struct peer_stats peers[CELL_MEMBERS_MAX];
    uint32_t peers_count;
    bool byzantine; /* if false, `view` and `liars` are 0 */
    uint64_t view;
    uint32_t liars; /* bit N - 1: this member has proof that member N has lied */

    uint64_t reads, writes;
    struct histogram write_times, read_waits;
    uint64_t refused_overload, refused_quota, refused_space;
    uint64_t errors, denials, sessions_expired;
    uint64_t oldest_wait_since_ms; /* Unix time, or 0; see lock_oldest_wait_ms */

    uint64_t nodes, sessions, watches;
    struct state_locks locks;
    double quota_ratios[QUOTA_KINDS]; /* used / limit of the fullest quota of each kind */

    uint64_t checkpoints, snapshots;
    uint64_t backup_every_ms, backup_time_ms; /* as in struct backup_status */
    bool backup_failed;
};

/* Copies the replica's counters and gauges to *ret. Call it between steps. */
void replica_stats(const struct engine *e, struct replica_stats *ret);
/* Fills in the stats of clients, the state and backups, and sets the rest of *ret to 0. */
void stats_of_service(const struct service *sv, struct replica_stats *ret);

#endif
