/* sharing.h - spreads certificate revocation lists to all members, and into the state.
 *
 * A replica knows the lists of its state, those of its own files and those that peers sent. It
 * sends each list to every peer when it learns of the list, and again on every new link. That needs
 * no leader, and a member that joins or was away gets the lists without waiting for the state. The
 * leader puts what the state lacks into the log, so that backups have it too. */
#ifndef COORD_REPLICA_SHARING_H
#define COORD_REPLICA_SHARING_H

#include "coordd/contract/cell_config.h"
#include "coordd/state/revocations.h"

struct replica;

enum {
    SHARING_LOOK_MS = 250, /* the interval of checks for a new leader, level or snapshot */
    /* The interval of resends while the state lacks a list, which a peer may have dropped. */
    SHARING_REPEAT_MS = 5000,
};

struct sharing {
    struct revocations known;
    /* For each member, by its index in the list: the last change of `known` that it was sent. */
    uint64_t sent[CELL_MEMBERS_MAX];
    uint64_t proposed, proposed_ballot; /* the last change proposed, and in which ballot */
    uint64_t state_changes;             /* revocations.changes of the state, at the last check */
    int64_t look_at_ns, repeat_at_ns;
    bool has_work;
};

/* Forgets which revocation lists `member` was sent, because its link has opened or closed. */
void sharing_link(struct replica *r, uint32_t member);
/* Makes the next sharing_step check for lists to send, because a peer has reported its level. */
void sharing_hello(struct replica *r);
/* Sends at most one revocation list to each peer, and queues at most one for the log. Call it in
 * every step, before the leader proposes. */
void sharing_step(struct replica *r);
int64_t sharing_wake_at(const struct replica *r);

#endif
