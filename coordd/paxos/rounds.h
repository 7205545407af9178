/* rounds.h - numbers the leader's messages, so that an answer says what its follower has heard.
 *
 * If a quorum answers a round in this ballot, nobody led a higher one when that round began. So a
 * round confirms the leader for every request that arrived before it, whatever the clocks do.
 *
 * Readers can ask for many rounds in a millisecond. The rounds that begin within
 * LEADER_ROUND_MIN_MS therefore share one sending time, which is that of the first. So the leader
 * still knows it when a distant follower answers. */
#ifndef COORD_PAXOS_ROUNDS_H
#define COORD_PAXOS_ROUNDS_H

#include <stdbool.h>
#include <stdint.h>

enum {
    LEADER_ROUNDS = 512,     /* sending times that are remembered; an older answer has no time */
    LEADER_ROUND_MIN_MS = 2, /* what is sent within this time shares a sending time */
    LEADER_ASK_ALL_MS = 5,   /* readers wait this long for the quickest followers alone */
    /* A client with the shortest lease leaves a leader whose renewal takes 333 ms. So the wait for
     * a heartbeat is cut so that it and the round trip take at most this long. */
    LEADER_RENEWAL_MS = 250,
    LEADER_AWAIT_MS_MIN = 20, /* it is cut no further */
};

/* The round `first`, and those that follow it until the next sending. */
struct sending {
    uint64_t first;
    int64_t sent_ns;
    int64_t lead_ns; /* paxos.lead_ns at that time */
    uint32_t firm_ms;
};

struct rounds {
    uint64_t latest;
    uint64_t confirmed; /* the latest that a quorum has answered */
    uint64_t asked;     /* the latest of PAXOS_EVENT_CONFIRM */
    int64_t ask_all_ns; /* until then only `quickest` are sent that round; NEVER_NS: all are */
    uint32_t quickest;  /* mask of the followers whose answers confirmed a round last */
    int64_t due_ns;     /* an awaited round then goes out without entries; 0: none is awaited */
    bool is_stale;      /* a request has arrived since the latest began, and waits for the next */
    uint64_t sendings_count;
    struct sending sendings[LEADER_ROUNDS]; /* a ring */
};

struct paxos;

/* Begins a round with a sending time of its own. */
void rounds_begin(struct paxos *p);
/* Returns the round of a message that is sent now. It begins one if that is due. */
uint64_t rounds_take(struct paxos *p);
/* Returns NULL if the round has not begun, or is forgotten. Borrowed until the next round. */
const struct sending *rounds_find(const struct rounds *r, uint64_t round);
/* Updates `confirmed`. Call it when a peer has answered a later round than before. */
void rounds_count(struct paxos *p);

#endif
