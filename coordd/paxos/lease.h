/* lease.h - what a leader may conclude from its followers' grants.
 *
 * A grant binds its follower for lease_ms. If the link to the leader breaks, it binds only for
 * its firm part, so that the followers of a dead process can elect the next leader at once.
 *
 *   lease    the firm parts of a quorum's grants. Nobody else can lead before it ends. It is short:
 *            only a round without entries is firm until the next heartbeat.
 *   contact  the whole grants. It says that the leader is probably well, and proves nothing.
 *
 * Both count from before the round was sent, less the rate margin (L2). */
#ifndef COORD_PAXOS_LEASE_H
#define COORD_PAXOS_LEASE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    LEASE_FIRM_TRIPS = 4, /* the firm part is at least so many round trips to a quorum */
    /* The lease lapses between heartbeats that are further apart. Otherwise a long lease_ms would
     * also delay the successor of a dead process. */
    LEASE_BRIDGED_MS_MAX = 110,
};

struct leader_lease {
    int64_t until_ns;   /* NEVER_NS: the leader is a quorum by itself */
    int64_t granted_ns; /* sending time of the latest round that a quorum granted */
    int64_t trip_ns;    /* how long a quorum takes to grant, smoothed; 0: not known */
    int64_t renew_ns;   /* no further round is begun for the lease before then */
    bool quiet;         /* paxos_set_quiet */
};

struct paxos;

void lease_begin(struct paxos *p);
/* The firm part to ask for in a new round. */
uint32_t lease_firm_ms(const struct paxos *p);
/* When the next round is due, if one goes to all peers now. */
int64_t lease_next_heartbeat_ns(const struct paxos *p);
/* The latest round has gone to all peers. */
void lease_asked(struct paxos *p);
/* The peer has granted this round, which is one of the last LEADER_ROUNDS. */
void lease_granted(struct paxos *p, uint32_t place, uint64_t round);

#endif
