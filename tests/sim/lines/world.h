/* world.h - what the files of coord-sim --lines share. Time advances in ticks. */
#ifndef TESTS_SIM_LINES_WORLD_H
#define TESTS_SIM_LINES_WORLD_H

#include "coordd/rpc/turns/outbox.h"
#include "coordd/rpc/turns/turns.h"
#include "libcoord/base/prng.h"
#include "libcoord/base/units.h"
#include "libcoord/src/session/session.h"
#include "tests/sim/journal.h"

enum { LINE_TICK_MS = 2, LINE_TRIP_TICKS_MAX = 128 };

enum line_tally {
    LINE_TALLY_TURNS,
    LINE_TALLY_SHARED_VALUES,
    LINE_TALLY_STALLS,
    LINE_TALLY_STOPPED,
    LINE_TALLY_GONE,
    LINE_TALLY_ASKED,
    LINE_TALLY_LATE_BEATS,
    LINE_TALLIES_COUNT
};

struct line_plan {
    uint32_t clients_count, value_bytes, changes_count;
    uint32_t line_bytes_ms; /* the leader's */
    uint32_t own_bytes_ms;  /* each client's; 0: no limit */
    uint32_t round_trip_ms;
    uint32_t stall_ppm;                 /* for each tick of a transfer on a full line */
    uint32_t stopped_count, gone_count; /* they are the first in the queue */
    uint32_t gone_last_count;           /* but so many of the gone are the last */
    bool route_has_grown;               /* the kernel still reports the round trip of before */
    bool has_old_clients;               /* which are not told that bytes arrive */
};

/* A message on its way to a client. */
struct line_message {
    struct list place;
    uint64_t end_bytes; /* of its connection */
    bool is_beat;       /* on the KeepAlive stream */
    struct buffer bytes;
};

/* One TCP connection, from the leader to a client. */
struct line_flow {
    struct list messages; /* owned */
    uint64_t written_bytes, sent_bytes, acked_bytes;
    uint64_t limit_bytes;                      /* what its client has room for */
    uint64_t sent_before[LINE_TRIP_TICKS_MAX]; /* sent_bytes, by tick */
    int64_t stalled_until_ns;
    bool is_gone;
};

/* A KeepAlive that waits until a majority has confirmed the leader. */
struct line_renewal {
    uint64_t stamp;
    int64_t due_ns; /* 0: none waits */
};

struct subscriber {
    struct line_world *world; /* borrowed */
    uint32_t index;
    struct line_flow flow;

    struct client_session *session; /* owned */
    int64_t wake_at_ns, transfer_ns;
    uint32_t links_count, changes_count; /* so far */
    bool is_healthy;

    /* The leader's side of its stream. */
    struct line_renewal renewals[2]; /* by is_apart */
    struct outbox outbox;
    struct turn turn;
    uint64_t counted_bytes, turn_end_bytes;
};

struct line_world {
    struct line_plan plan;
    struct prng random;
    struct journal journal;
    int64_t now_ns;
    uint64_t tallies[LINE_TALLIES_COUNT];
    struct subscriber *subscribers; /* owned */
    struct client_effects effects;
    struct buffer value; /* a change has its number in the first byte */
    struct turns turns;
    struct outboxes outboxes;
};

/* line.c */
void line_write(struct line_flow *f, struct slice bytes, bool is_beat);
/* Moves the bytes of one tick, and hands over the messages that arrive. */
void line_tick(struct line_world *w);
void line_clear(struct line_flow *f);

/* leader.c */
turn_reporter line_leader_report;
turn_asker line_leader_ask;
void line_leader_request(struct subscriber *s, struct slice bytes);
void line_leader_beat(struct subscriber *s, struct slice bytes);
void line_leader_change(struct line_world *w, uint32_t number);
void line_leader_tick(struct line_world *w);

/* subscriber.c */
void subscriber_init(struct subscriber *s, struct line_world *w, uint32_t index);
void subscriber_release(struct subscriber *s);
void subscriber_receive(struct subscriber *s, const struct line_message *m);
void subscriber_tick(struct subscriber *s);

#endif
