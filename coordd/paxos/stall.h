/* stall.h - whether a leader that waits for disks should step down.
 *
 * An election needs three syncs in a row, and KeepAlives and reads need none. So a leader stays if
 * no other would do better. It times how long each follower takes to store what it is sent. If its
 * own disk hangs in an idle cell, it asks for an empty entry, to time the others.
 *
 * Invariants:
 *   ST1  a leader that a quorum answers keeps its term and its lease while every quorum has a
 *        member whose disk is slow, or that nobody reaches.
 *   ST2  a leader whose disk has been silent for LEADER_STALL_LEASES steps down if a quorum of the
 *        others stores its entries within a lease. ST3 is the exception.
 *   ST3  for STALL_STAY_MS after the disks of a majority have hung, the leader does not step down
 *        because of its own disk. Storage in trouble is uneven: it can be quick for a few writes,
 *        and slow again in the election.
 *   ST4  neither a StepDown request nor a priority begins a hand-over while every quorum has a
 *        member whose disk is slow. */
#ifndef COORD_PAXOS_STALL_H
#define COORD_PAXOS_STALL_H

#include <stdbool.h>
#include <stdint.h>

/* One slow write counts until the next, or for so long. The second time is for a follower that
 * lags. It ends too, because only another leader may be able to bring that follower up to date. */
enum { STALL_SLOW_MS = 10 * 1000, STALL_LAGGING_MS = 30 * 1000 };
enum { STALL_STAY_MS = 60 * 1000 }; /* ST3 */

struct stall_peer {
    int64_t owed_ns;   /* since then it has had entries, and stored none; NEVER_NS: it has none */
    int64_t stored_ns; /* when it last stored entries of this leader */
    bool was_slow;     /* that took more than a lease */
};

struct stall {
    int64_t chosen_ns;  /* when something was last chosen, or nothing was outstanding */
    int64_t excused_ns; /* when the leader last waited for disks that every quorum needs */
    int64_t hung_ns;    /* when every quorum last had a member that reported a hung disk */
};

struct paxos;

/* Something was chosen, or nothing is outstanding. */
void stall_on_progress(struct paxos *p);
void stall_on_sent(struct paxos *p, uint32_t place);
/* What it was sent has not arrived, or was refused. */
void stall_on_lost(struct paxos *p, uint32_t place);
/* It holds more, and its flow knows. */
void stall_on_held(struct paxos *p, uint32_t place);
/* In each step of a leader. True if it should step down. */
bool stall_tick(struct paxos *p);
/* How long nothing has been chosen, although a quorum could have stored it. */
int64_t stall_length_ns(const struct paxos *p);
/* The follower has not stored for more than a lease what it was sent, or says that it cannot. */
bool stall_is_stuck(const struct paxos *p, uint32_t place);
/* The same, or its last write was slow. */
bool stall_is_slow(const struct paxos *p, uint32_t place);

#endif
