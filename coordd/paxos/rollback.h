/* rollback.h - detects a member whose data directory went back in time.
 *
 * A directory restored from a snapshot, or a cloned machine, has the right incarnation but has
 * forgotten votes. Each member therefore keeps a table with the latest position that it has heard
 * of each member. It sends the table when a link comes up, and the leader broadcasts changes. A
 * member that finds its log older than its own row halts, before it handles a Prepare or Accept
 * from that link. If it has passed the barrier of a later ballot, it warns instead.
 *
 * Each member checks its own row, and no peer judges it. A late message can understate a
 * position, but the member's own log cannot.
 *
 * Invariants:
 *   RB1  every position in a table was durable in that member's log.
 *   RB2  a member votes only in ROLLBACK_CURRENT.
 *
 * An old or lost table detects fewer rollbacks, but never a false one. So no vote or answer waits
 * until the table is saved. */
#ifndef COORD_PAXOS_ROLLBACK_H
#define COORD_PAXOS_ROLLBACK_H

#include "coordd/paxos/membership.h"

enum {
    /* A delayed broadcast waits at least this long, so that the client's answer leaves first. */
    ROLLBACK_SHARE_DELAY_MS = 2,
    /* The least time between two delayed broadcasts. */
    ROLLBACK_SHARE_EVERY_MS = 50,
    /* After this long without a write, the next write's positions are broadcast without delay. */
    ROLLBACK_PAUSE_MS = 20,
    /* The least time for which an unconfirmed copy must keep enough links before it votes. A
     * running original would redial and take them back in that time. */
    ROLLBACK_CONFIRM_MS = 1000,
    /* A copy waits about this long for the others to elect a leader, or for its spares. */
    ROLLBACK_ELECTION_MS = 10000,
};

/* How far a member has voted. Positions are ordered by ballot, then by slot. The position of a
 * directory never falls. */
struct position {
    uint64_t ballot; /* the highest promise */
    uint64_t slot;   /* the last slot accepted in that ballot; 0: none known */
};

/* What a member knows of its own directory. The numbers are stored and sent. */
enum rollback_verdict {
    ROLLBACK_CURRENT = 0,
    ROLLBACK_UNCONFIRMED = 1, /* the directory is a copy, and is not confirmed yet */
    ROLLBACK_OUTDATED = 2,    /* the directory is an old copy; this verdict never changes */
};

/* A table is little-endian: verdict (1), then for each place incarnation (8), ballot (8), slot (8).
 * A non-zero level hold (4; hello.h) follows, because log.db has no room for it at level 1. */
struct rollback_table {
    enum rollback_verdict verdict; /* the verdict on the member that owns the table */
    uint64_t incarnations[PAXOS_MEMBERS_MAX];
    struct position positions[PAXOS_MEMBERS_MAX];
};

struct rollback {
    struct rollback_table table;
    uint32_t heard_mask;  /* peers that have spoken on their present link, while UNCONFIRMED */
    uint32_t copies_mask; /* peers whose last verdict on themselves was not CURRENT */
    uint32_t untold_mask; /* members not yet told that another peer's table raised their row */
    /* The first promise of this process, 0: none yet; and the position just before it. The
     * directory was never between the two, so a new promise does not hide a rollback. */
    uint64_t first_promise;
    struct position before_first_promise;
    bool leader_heard; /* while UNCONFIRMED: an Accept has come since a link last changed */
    bool late_told;    /* PAXOS_NOTE_ROLLBACK_LATE has been reported */
    int64_t share_at_ns, shared_ns, chosen_ns, confirm_at_ns;
};

/* Returns whether a saved table has a row of another member. */
bool rollback_names_peer(struct slice bytes, uint64_t own_incarnation);
/* Appends a table that knows no position, and holds this feature level. */
void rollback_put_hold(struct buffer *table, uint32_t level);

#endif
