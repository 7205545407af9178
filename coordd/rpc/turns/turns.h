/* turns.h - decides when a stream may begin to send a large message.
 *
 * Transfers that share the server's network link (its line) slow each other down, and the answer to
 * a KeepAlive waits behind the transfer on its connection. So a server runs only as many transfers
 * as its line finishes quickly. A stream's permission for one transfer is a turn. The other streams
 * wait. A look is one pass over the running turns, which reads their progress from the kernel.
 *
 * Turns go to the oldest and the newest waiter alternately. If a long queue were served in the
 * order of arrival, every answer would come too late to be cached, and its client would ask again,
 * for ever.
 *
 * A turn should end within its horizon: TURN_HORIZON_MS, plus the round trips of TCP's slow start.
 * Its load is its size divided by its horizon. A turn begins while one of two limits has room:
 *
 *   rate    The loads add up to less than the highest rate at which clients have lately
 *           acknowledged bytes, as in the congestion control BBR. The first
 *           packets of a few turns already show a fast line, so distant clients hardly wait.
 *   count   Few turns run. The count doubles for as long as that slows no turn down, which
 *           serves a fleet whose clients are slower than the server's line.
 *
 * Slow clients look like a slow line, and would keep all turns. So each stream is ranked by the
 * speed of its last turn, and a waiter needs no room if it outranks all active turns. That exceeds
 * the limits by at most two turns.
 *
 * A turn is paused while its client reads nothing, and then counts against neither limit. It counts
 * again if the client goes on, so transfers do not pile up in a fleet that is short of CPU time. A
 * turn ends when its last byte is acknowledged, or TURN_LATE_MS after its horizon. A late transfer
 * goes on, but no longer keeps others waiting.
 *
 * Answers to stale reads are shared turns: all servers send them at the same time, perhaps over one
 * line to their clients. Each server would then fill that line. So a shared turn counts more
 * against both limits, and runs alone until one has ended. If it uses the line for TURN_JAM_MS, the
 * line is too slow for several servers, and a crowd of shared waiters is dismissed. Clients that
 * follow a value then ask the leader, which paces them all.
 *
 * Machines often die together, and each would hold a turn until it is paused. So when a turn shows
 * that its client is gone, all waiters are asked: each is sent an empty message, and is passed over
 * until its connection acknowledges something.
 *
 * Invariants:
 * TU1  `load_bytes_s` and the counts are the sums over the turns that run and that wait.
 * TU2  A turn begins only while a limit has room or it outranks all active turns. Every second turn
 *      of the first kind goes to the oldest waiter.
 * TU3  After a look, no turn runs that is older than its horizon plus TURN_LATE_MS.
 * TU4  A waiter that was asked begins no turn before it has answered.
 * TU5  No shared turn begins during a jam.
 *
 * Pure. Design: docs/internals/decisions/0073-large-messages-take-turns.md. */
#ifndef COORD_RPC_TURNS_TURNS_H
#define COORD_RPC_TURNS_TURNS_H

#include <stdint.h>

#include "coordd/rpc/turns/line_speed.h"
#include "libcoord/base/list.h"

enum {
    TURN_HORIZON_MS = 125,
    TURN_ROUND_TRIPS = 7,         /* in a horizon; slow start and HTTP/2 need them for 256 KiB */
    TURN_ROUND_TRIP_MS_MAX = 500, /* a longer round trip counts as this */
    /* Each of the next three times is added to the turn's horizon. */
    TURN_STOPPED_MS = 125, /* a turn pauses after this long without progress or bytes in flight */
    TURN_GONE_MS = 375,    /* a turn pauses if its first acknowledgement takes this long */
    TURN_LATE_MS = 2000,   /* a turn ends after this long, even if it is unfinished */
    TURNS_COUNT_MIN = 2,
    TURN_SHARERS = 5,  /* the load of a shared turn counts so many times */
    TURN_JAM_MS = 250, /* a jam then lasts for TURN_LATE_MS */
    /* may_try_more refuses above this horizon, because a transfer could then last over a second. */
    TURN_TRY_HORIZON_MS_MAX = 375,
};

/* What the kernel knows of the connection of a turn. */
struct turn_report {
    int64_t at_ns;            /* the time of the report, read after the other fields */
    int64_t round_trip_ns;    /* the connection's shortest round trip of the last minutes */
    uint64_t delivered_bytes; /* since the connection began, with those acknowledged selectively */
    uint64_t in_flight_bytes;
    uint32_t resent_count; /* of segments, since the connection began */
    bool has_gap;          /* later bytes are acknowledged, and earlier ones not */
    bool is_done;          /* the turn's last byte is acknowledged, or the connection has ended */
};

/* Whether a stream's last turn was seen to outlast its horizon. The best rank is first. */
enum turn_rank { TURN_PROMPT, TURN_UNTRIED, TURN_SLOW, TURN_RANKS };

/* The state of one stream. A stream may wait for its next turn while its last one runs. */
struct turn {
    struct list waiting, running; /* links in those lists of struct turns; see `is_asked` */
    uint64_t *counted_bytes;      /* borrowed; see turn_init */
    uint64_t bytes, delivered_bytes;
    uint64_t began_bytes; /* delivered_bytes when the turn began */
    int64_t horizon_ns, began_ns, moved_ns;
    struct list in_rank; /* in turns.waiting_by_rank while it waits, unless `is_asked` */
    enum turn_rank rank, running_rank; /* the ranks of its next and its running turn */
    uint64_t asked_bytes;              /* the connection's delivered_bytes when it was asked */
    bool is_asked; /* it has yet to answer; `waiting` is in turns.asked, and `in_rank` in no list */
    struct list in_shared; /* in turns.shared while it waits, if `is_shared` */
    int64_t line_ns;       /* how long it has had bytes in flight */
    uint32_t resent_count; /* the connection's when the turn began */
    bool is_shared;        /* the caller may set it after turn_init */
    bool is_paused;
    bool began_idle; /* nothing was in flight when the turn began */
};

typedef void turn_reporter(const struct turn *turn, struct turn_report *ret);
/* Sends the stream an empty message, ahead of those that wait. */
typedef void turn_asker(struct turn *turn);

/* Bytes that clients have acknowledged since a time. */
struct turns_tally {
    int64_t since_ns;
    uint64_t bytes;
};

/* The turns of one line. */
struct turns {
    turn_reporter *report;
    turn_asker *ask;
    struct list waiting, asked, running;   /* borrowed until turns_leave */
    uint32_t waiting_count, running_count; /* waiting_count includes the list `asked` */
    int64_t asked_ns, listens_ns; /* when waiters were last asked; when answers are next checked */
    uint32_t active_count;        /* the running turns that are not paused, by their weights */
    struct list waiting_by_rank[TURN_RANKS], shared;
    uint32_t active_by_rank[TURN_RANKS];
    uint64_t load_bytes_s;
    bool serves_newest; /* the newest waiter is next, and not the oldest */
    int64_t looked_ns;
    /* The shortest time to the first acknowledgement of a turn that began idle, or NEVER_NS. */
    int64_t first_ack_ns;
    uint32_t first_acks_count; /* the turns that it covers, up to the few that are needed */

    struct turns_tally sample; /* covers some milliseconds; for the limit on the rate */
    /* The best sample of this period, and that of the one before or else an assumed rate. */
    uint64_t peak_bytes_s[2];

    struct turns_tally period; /* covers more than a horizon; for the limit on the count */
    int64_t turns_ns;          /* the sum of the times that turns used the line in this period */
    bool was_full;             /* a waiter found no room in this period */
    uint64_t last_bytes_s;     /* the throughput of the last period that was measured */
    int64_t late_ns;           /* when a turn that was not paused last ended late; or 0 */
    int64_t jammed_ns;         /* when a look last found a jam; or 0 */
    struct line_evidence line;
    int64_t times_at_ns;    /* when young turns are next timed; 0 if all are ended or old */
    bool is_probing;        /* only shared turns have begun, and none has ended */
    uint64_t largest_bytes; /* the size of the largest turn at the last look */
    uint32_t count_max;
    bool is_trying;  /* adapt_count has set count_max as an experiment */
    bool has_slowed; /* more turns have made each of them slower */
    /* The throughputs that adapt_count compares a period with: in total, and per turn. */
    uint64_t best_bytes_s, each_bytes_s;
};

void turns_init(struct turns *t, turn_reporter *report, turn_asker *ask);
/* All streams of one connection share *counted_bytes, so that its bytes count once. */
void turn_init(struct turn *turn, uint64_t *counted_bytes);

/* Puts the stream at the end of the queue, unless it waits already. */
void turns_wait(struct turns *t, struct turn *turn);
/* Returns the stream whose turn has come, or NULL. The caller must then call turns_begin, unless
 * turns_dismisses says that it must withdraw the stream and end it. */
struct turn *turns_next(struct turns *t, int64_t now_ns);
bool turns_dismisses(const struct turns *t, const struct turn *turn);
void turns_begin(struct turns *t, struct turn *turn, uint64_t bytes);
/* Takes the stream out of the queue. A turn that runs goes on. */
void turns_withdraw(struct turns *t, struct turn *turn);
/* Takes the stream out of the queue, and ends its turn. */
void turns_leave(struct turns *t, struct turn *turn);
/* Returns when to call turns_next again, or NEVER_NS if no stream waits. */
int64_t turns_wake_at_ns(const struct turns *t);

/* While the speed is unknown, this also reads the progress of the turns that have just begun. */
enum line_speed turns_line_speed(struct turns *t, int64_t now_ns);

/* Ends the process unless TU1 and TU3 hold. For tests: it visits every turn. */
void turns_check(const struct turns *t);

#endif
