/* crowd.h - three replicas with thousands of scripted clients, in virtual time.
 *
 * A member works in rounds as the server does: what members and its disk have sent, some inputs of
 * clients, and REPLICA_EVENT_TIME if it is due. A round takes as long as its work (effects.work)
 * says, and what it sends leaves at its end. So a loop without a budget makes a long round, and a
 * long round deposes the leader. Nothing else fails, unless a test says so.
 *
 * To be quick, the crowd and the budget are `scale` times smaller than in a full cell, and the
 * processor is so many times slower. */
#ifndef TESTS_SIM_CROWD_H
#define TESTS_SIM_CROWD_H

#include "coord/v1/coord.pb-c.h"
#include "coordd/replica/replica.h"

enum { CROWD_MEMBERS = 3 };

struct crowd_post {
    struct replica_event event; /* its now_ns is when it arrives */
    struct blob *bytes;         /* owned, or NULL */
};

/* First in, first out. */
struct crowd_posts {
    struct crowd_post *list; /* owned */
    size_t first, count, capacity;
};

struct crowd_member {
    struct replica *replica; /* owned */
    struct crowd_posts from_members, from_clients;
    int64_t free_at_ns, wake_at_ns;
    bool dead, cut; /* cut: from the other members */
    bool stopped;   /* its input waits */
};

/* A session on a stream whose id is the client's index plus 1. */
struct crowd_client {
    uint32_t member;
    uint64_t session, seq;
    uint32_t answers, refusals, events, resyncs, invalidates;
    uint64_t invalidated;                     /* the number of the last Invalidate */
    uint64_t event_revision, answer_revision; /* the highest */
    bool cached;                              /* the last answer may be kept */
    bool redirected;
};

struct crowd {
    uint32_t scale;
    int64_t now_ns;
    struct crowd_member members[CROWD_MEMBERS];
    struct crowd_client *clients; /* owned */
    uint32_t clients_count;
    uint32_t leader; /* the index of the member that began to serve last */

    /* Since crowd_measure. */
    int64_t longest_round_ns; /* of any member */
    uint64_t leader_work;
    uint32_t terms;

    /* Broken promises: events behind an answer that shows them, and in a later message than
     * others of their revision. The second counts only for clients with one watch. */
    uint32_t late_events, torn_events;
};

struct crowd *crowd_new(uint32_t scale); /* it has a leader */
void crowd_free(struct crowd *c);
void crowd_measure(struct crowd *c);
void crowd_run(struct crowd *c, int64_t ms);
/* Runs until no member has had work beyond heartbeats for a while. */
void crowd_settle(struct crowd *c);
/* In a loop over clients: settles after each wave, so that no write is THROTTLED. */
void crowd_pace(struct crowd *c, uint32_t index);
const struct state *crowd_state(const struct crowd *c); /* the leader's */

/* Opens `count` sessions of a minute at the leader, and returns the index of the first.
 * `principal` is a constant. */
uint32_t crowd_open(struct crowd *c, uint32_t count, const char *principal);
void crowd_send(struct crowd *c, uint32_t client, const Coord__V1__SessionRequest *m);
/* Sends `times` copies in one message, each with the client's next seq. */
void crowd_request(struct crowd *c, uint32_t client, Coord__V1__Request request, uint32_t times);

#endif
