/* flow.h - flow control: how much a leader may send to one follower, and when it sends it again.
 *
 * A link keeps the order, so a heartbeat waits behind the entries. The window of bytes therefore
 * starts small and follows what the link delivers. leader.c decides what is sent and what is
 * chosen. Safety does not depend on this file. Design: docs/internals/protocol.md.
 *
 * Invariants:
 *   FC1  an entry leaves only while the bytes in flight are below the window, and the window is
 *        between FLOW_BYTES_MIN and FLOW_BYTES_MAX.
 *   FC2  at most FLOW_RING entries are in flight, and flight_bytes is the sum of their lengths.
 *   FC3  fastest_ns rises only to a round trip that has met no queue of this flow's own making. */
#ifndef COORD_PAXOS_FLOW_H
#define COORD_PAXOS_FLOW_H

#include "coordd/paxos/message.h"

enum {
    FLOW_ENTRIES = 128,     /* sent to a near follower and not held by it */
    FLOW_ENTRIES_MAX = 448, /* a distant one gets those that its link holds, too */
    FLOW_RING = 512,        /* with the last message, which may go beyond it */
    /* The window of bytes. The last entry may go beyond it. */
    FLOW_BYTES_MIN = 32 * 1024,
    FLOW_BYTES_MAX = 4 * 1024 * 1024, /* PAXOS_WINDOW slots never need more */
    FLOW_RESEND_MS = 150, /* without progress at a follower that has got it all: send again */
};

/* A route can grow. Answers that are all slower than fastest_ns may also have waited for a sync, or
 * behind entries. The times count from the first such answer, and rule these causes out in turn. */
enum {
    FLOW_NOISE_MS = 5,           /* so much more, and a sixteenth, is not slower */
    FLOW_SAMPLE_AFTER_MS = 1000, /* from then on it gets heartbeats, which wait for no sync, */
    FLOW_SAMPLE_EVERY_MS = 200,  /* so often */
    FLOW_AGE_MS = 2000,          /* fastest_ns rises, if the link has had no queue */
    FLOW_EMPTY_MS = 500,         /* ... for so long */
    FLOW_DRAIN_MS = 10 * 1000,   /* the window starts anew, once the queue is empty */
};

struct flow_doubt {
    bool exists;
    int64_t since_ns;   /* when the first slower answer came */
    int64_t lasted_ns;  /* from then until the latest answered round left */
    int64_t fastest_ns; /* of these answers */
    int64_t sampled_ns; /* when the last heartbeat left for it */
};

struct flow {
    uint64_t next;               /* slot to send next */
    uint64_t anchor;             /* what was sent behind this is in flight */
    uint64_t flight_bytes;       /* so much of it */
    uint32_t lengths[FLOW_RING]; /* of each slot in flight, by slot modulo that */
    uint64_t window_bytes;       /* in flight, at which no more is sent */
    uint64_t allowed_bytes;      /* the window in force when the last entry left */
    uint64_t overdue_bytes;      /* in flight when probing began */
    int64_t fastest_ns;          /* the shortest recent round trip; NEVER_NS: none yet */
    struct flow_doubt doubt;     /* about that */
    int64_t loaded_ns;           /* when it last had more in flight than the least window allows */
    int64_t stalest_ns;          /* the highest age of its last answer since held last rose */
    uint64_t gap_held;           /* what it said when it last reported a gap, */
    uint64_t gap_round;          /* and the round in which it was sent what closes that */
    int64_t progress_ns;         /* when held last rose, or nothing was outstanding */
    int64_t arrived_ns;  /* when it first answered what left after that: links keep the order */
    bool probing;        /* it got on with nothing that was sent: one entry at a time */
    uint64_t read_token; /* of a read of `next` from the storage, 0: none; void when that moves */
};

/* The follower has every slot up to `held`. */
void flow_init(struct flow *f, uint64_t held, int64_t now_ns);

uint64_t flow_window_entries(const struct flow *f);
bool flow_has_room(const struct flow *f);
uint64_t flow_room_bytes(const struct flow *f); /* flow_has_room holds */

/* True if a heartbeat is to go ahead of the entries now, to time the link. It counts as sent. */
bool flow_take_sample(struct flow *f, int64_t now_ns);
/* The entries of `sent`, which begin at `next`, have left. */
void flow_on_sent(struct flow *f, const struct message *sent, int64_t now_ns);
/* The follower has answered a round that left at `sent_ns`. The latest one that it had answered
 * before left at `answered_ns`. True if fastest_ns has changed. */
bool flow_on_answer(struct flow *f, int64_t sent_ns, int64_t answered_ns, int64_t now_ns);
/* It holds more than before: every slot up to `held`. */
void flow_on_held(struct flow *f, uint64_t held, uint32_t lease_ms, uint32_t heartbeat_ms,
                  int64_t now_ns);
/* Its answer to `round` reports a gap behind `held`. True if the rest is to be sent again. */
bool flow_on_gap(struct flow *f, uint64_t held, uint64_t round);
/* In these two, `held` is what it is known to hold, or 0. */
void flow_on_link(struct flow *f, uint64_t held, int64_t now_ns);
/* True if what is in flight is overdue, and is to be sent again. */
bool flow_tick(struct flow *f, uint64_t held, int64_t now_ns);
/* NULL, or a constant that names the broken invariant. */
const char *flow_check(const struct flow *f);

#endif
