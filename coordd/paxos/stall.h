/* stall.h - whether a leader that waits for disks should step down.
 *
 * An election needs three syncs in a row, and KeepAlives and reads need none. So a leader stays if
 * no other would do better. The leader times how long each follower takes to store entries. If its
 * own disk hangs in an idle cell, it proposes an empty entry to time the other disks.
 *
 * Invariants:
 *   ST1  a leader that a quorum answers keeps its term and its lease while every quorum has a
 *        member whose disk is slow, or that nobody reaches.
 *   ST2  a leader whose disk has been silent for LEADER_STALL_LEASES steps down if a quorum of the
 *        others stores its entries within a lease. ST3 is the exception.
 *   ST3  for STALL_STAY_MS after a majority has reported hung disks, the leader does not step down
 *        because of its own disk, or because nothing is chosen. Storage in trouble is uneven: it
 *        can be quick for a few writes, and slow again in the election.
 *   ST4  neither a StepDown request nor a priority begins a hand-over while every quorum has a
 *        member whose disk is slow. */
#ifndef COORD_PAXOS_STALL_H
#define COORD_PAXOS_STALL_H

#include <stdbool.h>
#include <stdint.h>

/* After a slow write, a follower counts as slow until its next write, or for STALL_SLOW_MS.
 * STALL_LAGGING_MS applies instead if the follower lacks chosen entries. That time is limited too,
 * because it may take another leader to bring the follower up to date. */
enum { STALL_SLOW_MS = 10 * 1000, STALL_LAGGING_MS = 30 * 1000 };
enum { STALL_STAY_MS = 60 * 1000 }; /* ST3 */

struct stall_peer {
    /* Since when the follower has had entries in flight, and stored none; NEVER_NS: not timed. */
    int64_t owed_ns;
    int64_t stored_ns; /* when the follower's last timed write ended */
    bool was_slow;     /* that write took longer than a lease plus the round trip */
};

struct stall {
    int64_t chosen_ns;  /* when something was last chosen, or nothing was outstanding */
    int64_t excused_ns; /* when the leader last tolerated a stall (ST1, ST3) */
    int64_t hung_ns;    /* when every quorum last had a member that reported a hung disk */
};

struct paxos;

/* Restarts the stall timer, because a slot was chosen or none is outstanding. */
void stall_on_progress(struct paxos *p);
/* Starts to time the follower at `place`, which was sent entries, unless it is being timed or
 * already holds them. */
void stall_on_sent(struct paxos *p, uint32_t place);
/* Stops timing the follower, because its entries were refused or may be lost. */
void stall_on_lost(struct paxos *p, uint32_t place);
/* Records that the follower has stored further entries. Call it after flow_on_held. */
void stall_on_held(struct paxos *p, uint32_t place);
/* Returns true if the leader should step down. leader_tick calls it. */
bool stall_tick(struct paxos *p);
/* Returns the time since the stall timer was restarted, or the leader last tolerated a stall. */
int64_t stall_length_ns(const struct paxos *p);
/* True if the follower has stored none of its entries in flight for more than a lease plus the
 * round trip, or reports a hung or full disk. */
bool stall_is_stuck(const struct paxos *p, uint32_t place);
/* True if the follower is stuck, or its last write was slow and recent (STALL_SLOW_MS or
 * STALL_LAGGING_MS). */
bool stall_is_slow(const struct paxos *p, uint32_t place);

#endif
