/* flow.h - flow control: how much a leader may send to one follower, and when it resends.
 *
 * A link keeps the order, so a heartbeat waits for the entries that were sent before it. The window
 * of bytes therefore starts small and follows what the link delivers. leader.c decides what is sent
 * and what is chosen. Safety does not depend on this file. Design: docs/internals/protocol.md.
 *
 * Invariants:
 *   FC1  an entry leaves only while the bytes in flight are below the window, and the window is
 *        between FLOW_BYTES_MIN and FLOW_BYTES_MAX.
 *   FC2  at most FLOW_RING entries are in flight, and flight_bytes is the sum of their lengths.
 *   FC3  fastest_ns rises only to a round trip that has met no queue of this flow's own making. */
#ifndef COORD_PAXOS_FLOW_H
#define COORD_PAXOS_FLOW_H

#include "coordd/paxos/message.h"

/* An entry is in flight from when it is sent until the follower reports that it has stored it, or
 * the leader goes back to send it again. */
enum {
    FLOW_ENTRIES = 128,     /* the limit on entries in flight to a near follower */
    FLOW_ENTRIES_MAX = 448, /* the limit grows with the round trip, up to this */
    FLOW_RING = 512,        /* has room for that limit and the last message, which may exceed it */
    /* The bounds of the window of bytes. The last entry may exceed the window. */
    FLOW_BYTES_MIN = 32 * 1024,
    FLOW_BYTES_MAX = 4 * 1024 * 1024, /* PAXOS_WINDOW batches of BATCH_BYTES_MAX */
    FLOW_RESEND_MS = 150, /* entries are sent again if they arrived this long ago, unstored */
};

/* If all answers are slower than fastest_ns, the route may have become longer. But the answers may
 * also have waited for a sync, or for entries on the link. These steps rule out those causes in
 * turn. FLOW_SAMPLE_AFTER_MS, FLOW_AGE_MS and FLOW_DRAIN_MS count from the first slower answer. */
enum {
    FLOW_NOISE_MS = 5,           /* a slower answer exceeds fastest_ns by this plus a sixteenth */
    FLOW_SAMPLE_AFTER_MS = 1000, /* the follower gets extra heartbeats, which wait for no sync */
    FLOW_SAMPLE_EVERY_MS = 200,  /* the interval of those heartbeats */
    FLOW_AGE_MS = 2000,          /* fastest_ns rises, if the link has had no queue */
    FLOW_EMPTY_MS = 500,         /* the time for which the link must have had no queue */
    FLOW_DRAIN_MS = 10 * 1000,   /* the window drops to FLOW_BYTES_MIN, so that the queue empties */
};

/* An unbroken series of answers that were slower than flow.fastest_ns. */
struct flow_doubt {
    bool exists;
    int64_t since_ns;   /* when the first slower answer came */
    int64_t lasted_ns;  /* the time from since_ns until the latest answered round was sent */
    int64_t fastest_ns; /* the shortest round trip in the series */
    int64_t sampled_ns; /* when the last extra heartbeat was sent */
};

/* The leader's flow control for one follower. `held` below is the slot up to which the follower has
 * stored the log, like Raft's match index. */
struct flow {
    uint64_t next;               /* the slot to send next */
    uint64_t anchor;             /* the slots after this one and before `next` are in flight */
    uint64_t flight_bytes;       /* the bytes of the entries in flight */
    uint32_t lengths[FLOW_RING]; /* the bytes of each entry in flight, at slot % FLOW_RING */
    uint64_t window_bytes;       /* no entry is sent while flight_bytes is at least this */
    uint64_t allowed_bytes;      /* window_bytes when the last entry was sent */
    uint64_t overdue_bytes;      /* flight_bytes when probing began */
    int64_t fastest_ns;          /* the shortest recent round trip; NEVER_NS: none yet */
    struct flow_doubt doubt;     /* the evidence that fastest_ns is too short */
    int64_t loaded_ns;   /* when an answer last found more in flight than FLOW_BYTES_MIN allows */
    int64_t stalest_ns;  /* the highest age of the latest answered round since `held` last rose */
    uint64_t gap_held;   /* `held` when the leader last went back to send entries again */
    uint64_t gap_round;  /* the round in which it sent the first of those entries */
    int64_t progress_ns; /* when `held` last rose, or sending began or started over */
    /* When the follower first answered a round that was sent after progress_ns. Links keep the
     * order, so the entries before that round had arrived by then. It counts only while it is later
     * than progress_ns. */
    int64_t arrived_ns;
    bool probing;        /* the entries in flight were overdue, so one is sent at a time */
    uint64_t read_token; /* names the pending read of `next` from the storage; 0: none */
};

/* Starts flow control for a follower that is assumed to have every slot up to `held`. */
void flow_init(struct flow *f, uint64_t held, int64_t now_ns);

/* Returns the number of entries in flight at which no further message of entries is sent. */
uint64_t flow_window_entries(const struct flow *f);
/* True if the limits on entries and on bytes both allow another entry. */
bool flow_has_room(const struct flow *f);
/* Returns the unused bytes of the window. flow_has_room must be true. */
uint64_t flow_room_bytes(const struct flow *f);

/* True if the caller must send a heartbeat ahead of the entries now, to time the link. The flow
 * then counts that heartbeat as sent. */
bool flow_take_sample(struct flow *f, int64_t now_ns);
/* Counts the entries of `sent`, which begin at `next`, as in flight. */
void flow_on_sent(struct flow *f, const struct message *sent, int64_t now_ns);
/* Times the follower's answer to a round that was sent at `sent_ns`. The latest round that it had
 * answered before was sent at `answered_ns`. Returns true if fastest_ns has changed. */
bool flow_on_answer(struct flow *f, int64_t sent_ns, int64_t answered_ns, int64_t now_ns);
/* The follower has stored further entries, up to `held`. Frees their room and adapts the window. */
void flow_on_held(struct flow *f, uint64_t held, uint32_t lease_ms, uint32_t heartbeat_ms,
                  int64_t now_ns);
/* The follower's answer to `round` reports a gap after `held`. Returns true if the entries after
 * `held` must be sent again. */
bool flow_on_gap(struct flow *f, uint64_t held, uint64_t round);
/* Starts over, as on a new link: resets the window, and goes back to the slot after `held`. If the
 * leader does not know `held`, it passes 0, and `anchor` is used instead. */
void flow_on_link(struct flow *f, uint64_t held, int64_t now_ns);
/* Returns true, and begins probing, if the entries in flight are overdue and must be sent again.
 * `held` is 0 if the leader does not know it. */
bool flow_tick(struct flow *f, uint64_t held, int64_t now_ns);
/* Returns NULL, or a constant that names the broken invariant. */
const char *flow_check(const struct flow *f);

#endif
