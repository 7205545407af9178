/* solo.h - one member of a founded cluster, whose peers the test plays.
 *
 * The other machines are paused. The test speaks for them, and reads what the member sends. So it
 * can show the member a message that is late, repeated or out of order. Machines are named by
 * index; the id of machine i is i + 1. */
#ifndef COORD_TESTS_PAXOS_SOLO_H
#define COORD_TESTS_PAXOS_SOLO_H

#include "tests/unit/paxos/cluster.h"

enum { PEER = 0, SELF = 1, OTHER = 2 }; /* machines; PEER leads unless SELF does */

struct solo {
    struct cluster *cluster; /* owned */
    struct machine *machine; /* SELF */
    uint64_t ballot, chosen; /* of the leader, when the others were paused */
    bool hellos_lack_state;  /* in solo_hello */
    uint64_t round;          /* of the last Accept that solo_accept has made */
};
extern struct solo solo;

/* Both take the cluster over. */
void solo_follow(struct cluster *c);
void solo_lead(struct cluster *c);
void solo_end(void);
struct paxos *solo_core(void);

/* Each of these first forgets what the member has sent so far. */
void solo_step(struct paxos_event e);
void solo_say(int from, struct message m); /* releases the message */
void solo_run(int ms);
/* After a link has come up, and after a restart, the peers greet the member. */
void solo_link(int peer, bool up);
void solo_restart(void);
void solo_link_silently(int peer, bool up); /* without the peer's Hello */
/* PEER names the member as its heir. Returns its ballot, when it has sent its Prepare. */
uint64_t solo_stand(void);
/* The Hello of a program of this level that has stored `stored`. `list` may be NULL. */
void solo_hello(int from, uint32_t level, uint32_t stored, const struct cell_config *list);
/* Plays a follower that stores and grants all that the leading member has proposed. */
void solo_acknowledge(int from);

/* The last message of this kind to that machine, or NULL. Borrowed until it is forgotten. */
const struct message *solo_sent(int to, enum message_kind kind);
/* Like solo_sent, but the test fails if there is none. */
const struct message *solo_expect(int to, enum message_kind kind);
/* The record on the member's disk. */
struct member_record solo_record(void);

/* A ballot of this machine, so many rounds above solo.ballot. */
uint64_t solo_ballot(int machine, uint64_t rounds);
/* PEER's next heartbeat. */
struct message solo_accept(void);
/* These return `m` with one more entry. */
struct message with_value(struct message m, uint64_t slot, uint64_t ballot, const char *text);
struct message with_list(struct message m, uint64_t slot, uint64_t ballot,
                         const struct cell_config *list);
/* The successor of the member's list. With a slot, machine OTHER loses its vote there. */
struct cell_config solo_next_list(uint64_t voters_slot);

#endif
