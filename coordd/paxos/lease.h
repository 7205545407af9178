/* lease.h - what a leader may conclude from its followers' grants.
 *
 * A grant binds its follower for lease_ms. If the link to the leader breaks, it binds only for
 * its firm part, so that the followers of a dead process can elect the next leader at once.
 *
 *   lease    the firm parts of a quorum's grants. Nobody else can lead before it ends. The lease is
 *            short: it is extended to the next heartbeat only if no slot is outstanding.
 *   contact  a quorum's whole grants. Contact suggests that the leader is well, but proves nothing.
 *
 * Both count from just before the round was sent, and are shortened by the margin for clock rates
 * (leader.h, L2). */
#ifndef COORD_PAXOS_LEASE_H
#define COORD_PAXOS_LEASE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    LEASE_FIRM_TRIPS = 4, /* the least firm part, in round trips to a quorum; lease_ms caps it */
    /* The longest interval between heartbeats that is added to the firm part. With a longer one,
     * the lease can lapse in between. Without this limit, a long lease_ms would also delay the
     * successor of a dead process. */
    LEASE_BRIDGED_MS_MAX = 110,
};

struct leader_lease {
    int64_t until_ns;   /* the end of the lease; NEVER_NS: the leader is a quorum by itself */
    int64_t granted_ns; /* sending time of the latest round that a quorum granted */
    int64_t trip_ns;    /* how long a quorum takes to grant, smoothed; 0: not known */
    int64_t renew_ns;   /* the earliest time for an extra round to renew the lease */
    bool quiet;         /* clients are idle, so heartbeats may be fewer (paxos_set_quiet) */
};

struct paxos;
struct sending;

/* Initializes the lease of a new leader, which has no grants yet. */
void lease_begin(struct paxos *p);
/* Returns the firm part that a new round asks for. */
uint32_t lease_firm_ms(const struct paxos *p);
/* Returns when the next heartbeat is due, if a round goes to all peers now. */
int64_t lease_next_heartbeat_ns(const struct paxos *p);
/* Postpones the next renewal. The leader calls it when a round has gone to all peers. */
void lease_asked(struct paxos *p);
/* Counts the grant of the peer at `place` for a round of that sending. */
void lease_granted(struct paxos *p, uint32_t place, const struct sending *sending);

#endif
