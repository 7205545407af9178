/* service.h - the part of a replica that serves clients: streams, requests, session leases,
 * watches and client caches.
 *
 * The replica calls the service, never the reverse. The service reads the state machine and
 * consensus (status.h) and changes neither: the replica collects its batches and its requests
 * for a quorum round or a hand-over. The replica may read struct service, and changes it only
 * through these functions. Pure. */
#ifndef COORD_SERVICE_SERVICE_H
#define COORD_SERVICE_SERVICE_H

#include "coord/v1/coord.pb-c.h"
#include "coordd/contract/config.h"
#include "coordd/contract/effects.h"
#include "coordd/contract/view.h"
#include "coordd/service/activity.h"
#include "coordd/service/batch.h"
#include "coordd/service/budget.h"
#include "coordd/service/caches.h"
#include "coordd/service/keeps.h"
#include "coordd/service/meters.h"
#include "coordd/state/state.h"
#include "libcoord/base/arena.h"

enum {
    ARENA_BYTES_MAX = 64 * 1024 * 1024, /* of one message, decoded */
    PIPELINE_COMMANDS_MIN = 64,         /* a smaller batch waits for all slots under way */
    ADMIN_WAITING_MAX = 32,             /* requests; beyond it THROTTLED */
    FORCE_SLOTS = 256, /* sessions share them by their ids; then one waits for the other's */
};

/* What all that is deferred waits for, as it was when it was last looked at. */
struct deferred_look {
    uint64_t applied;
    bool lease_valid, handing_over;
    bool again; /* somebody waits for something of its own: room, or watches that are behind */
};

/* The last slot with a command that may pass a lock on, of sessions that share this. */
struct force_slot {
    uint64_t last;
};

struct admin_request {
    uint64_t stream;
    Coord__V1__Admin *request; /* owned */
    char *principal;           /* owned: the stream may close before the request takes effect */
};

struct admin_queue {
    bool asked;           /* a request came in this step */
    uint64_t hold_stream; /* not 0: it is a LevelHold, which is never queued */
    uint32_t count;
    struct admin_request waiting[ADMIN_WAITING_MAX];
};

/* A visit to the streams that existed when it began, in the order of their ids. */
struct sweep {
    uint64_t after, last; /* it is over when they are equal */
};

struct watch;

/* The entry that was applied last, while its results go out (deliver.c). */
struct delivery {
    enum {
        DELIVERY_DONE,
        DELIVERY_EVENTS,
        DELIVERY_ANSWERS,
        DELIVERY_NOTES,
        DELIVERY_AUDITS
    } stage;
    const struct state_output *said; /* borrowed: no entry is applied before it is done */
    uint64_t slot;
    uint32_t next;          /* in the list of the stage */
    bool ends_sessions;     /* so its events may start lock delays */
    size_t name_length;     /* the next event: of the name whose watches are told; 0: not begun */
    struct watch *watch;    /* ... and the next of them; NULL: none is left */
    uint64_t torn_revision; /* it is told in part: the streams that have some of it wait; 0: none */
};

struct link_host;
struct paxos;

/* The result of comparing the members' states; used only in status answers. */
struct service_health {
    bool quarantined;
    uint64_t compared;
};

struct service {
    /* Borrowed from the replica. */
    const struct replica_config *config;
    const struct state *state;
    const struct paxos *paxos;         /* read only by status.h and status.c */
    const struct link_host *link_host; /* in its place in a Byzantine cell (link.h), else NULL */
    struct service_health health;

    struct arena arena;
    struct buffer scratch;
    struct buffer reworded; /* the error answer that is being sent */

    struct effects *out; /* of the step under way */
    int64_t now_ns, last_step_ns;
    int64_t wake_at_ns; /* as the last step asked */

    struct budget budget;
    struct delivery delivery;
    struct sweep marks, announcement, dismissal; /* progress marks, the member list, redirects */

    struct avl streams;
    struct list dirty;
    struct list torn, whole;    /* streams that wait for the rest of a revision, and that got it */
    struct list waiting;        /* of struct client_stream */
    struct list waiting_todo;   /* those that are to be looked at */
    struct list redirects;      /* likewise, in the order in which they came */
    struct list leader_watches; /* likewise */
    struct list renewals;       /* likewise: their KeepAlive or cache lease waits for the lease */
    struct deferred_look looked;
    size_t deferred_bytes; /* of all that is deferred, and what it takes to keep it */
    struct caches caches;
    struct meters meters;
    struct list blocking;    /* of struct client_stream */
    struct list blocked_own; /* of struct blocked: commands of the leader's own */
    struct list blocking_todo, blocked_own_todo; /* of these two: what is to be looked at */
    uint32_t blocked_count;                      /* of all of them */
    size_t blocked_bytes;                        /* of the streams' */
    struct avl watched;                          /* of struct watched, by path */

    int64_t progress_at_ns; /* of the next marks */

    struct avl leases, deadlines;
    struct avl delays, delay_deadlines;
    bool delays_unread;         /* the state may have delays that have no timer, ... */
    struct buffer delays_after; /* ... behind this path */
    int64_t stalled_ns;         /* in sum */
    int64_t speed_ppm;          /* of the timers: leases_init */
    int64_t waited_ns;          /* for the majority, since it last answered in time */
    bool write_is_unawaited;    /* of the request that is being queued */
    int64_t unread_ns;          /* as the last TIME said */

    struct batch_queue queue;
    struct list in_flight; /* of struct batch, by slot */
    uint64_t in_flight_work;
    struct force_slot forces[FORCE_SLOTS];
    uint64_t steps;
    enum { TERM_NONE, TERM_BEGINS, TERM_RUNS, TERM_ENDS } term;
    uint64_t term_session; /* while it begins: the last that has its lease */
    bool has_admitted;     /* a client has passed epoch_wait_refuses */
    bool leading;          /* TERM_RUNS: established, and the cell is open */
    uint64_t leading_ballot;
    bool state_full;           /* what makes the state larger was refused last, for its size */
    bool handing_over;         /* nothing new is taken */
    uint32_t successor;        /* member id, 0: whoever has most */
    uint64_t hand_over_stream; /* who asked */
    uint64_t hand_over_slot;   /* of the last entry, 0: not proposed yet */
    bool hand_over_due;        /* it is applied */
    uint64_t round_asked;      /* for reads by quorum: under way, 0: none */
    bool round_wanted;         /* and another one after it */
    bool round_answered;       /* since what is deferred was looked at */
    bool lease_wanted;         /* since the last step that ended under the lease */
    bool lease_awaited;        /* likewise, but the next heartbeat is soon enough */

    /* A StepDown request that waits for a slot of service_time_disks. */
    struct pending_step_down {
        uint64_t stream; /* 0: there is no such request */
        uint64_t slot;
        uint32_t successor;
    } step_down;

    struct keep_timer keeps;
    const int64_t *wall_ms; /* borrowed from the replica: the Unix time of the step */

    struct admin_queue admin;
    int64_t level_rise_at_ns; /* these two are only for status answers */
    uint64_t transfer_bytes;
    struct activity activity;
    struct zookeeper *zookeeper; /* owned; see zookeeper/zookeeper.h */
};

/* ---- life ---- */

/* *sv must be zeroed. */
void service_init(struct service *sv, const struct replica_config *config,
                  const struct paxos *paxos, const struct state *state, const int64_t *wall_ms);
void service_release(struct service *sv);
void service_loaded(struct service *sv, int64_t now_ns);
/* A snapshot has replaced the state. */
void service_set_state(struct service *sv, const struct state *state);
/* Fills all fields but checkpoint and copied, which are left 0. */
void service_view(const struct service *sv, struct service_health health, int64_t now_ns,
                  struct replica_view *ret);
struct quota;
/* Fills QUOTA_KINDS values. `principal`: whose usage counts for a quota of QUOTA_WHO. A pattern
 * has none. */
void service_quota_usage(const struct service *sv, const struct quota *q, const char *principal,
                         uint64_t *ret);

/* ---- every step ---- */

void service_begin_step(struct service *sv, int64_t now_ns, bool ends_round, struct effects *out);
/* Takes any REPLICA_EVENT_STREAM_* event. */
void service_stream_event(struct service *sv, const struct replica_event *e,
                          struct service_health health);
/* Goes on with redirects, and turns the streams' pending output into effects. */
void service_flush(struct service *sv);
/* Last in a step: lowers out->wake_at_ns to the service's next deadline. */
void service_end_step(struct service *sv);

/* ---- at the leader ---- */

/* False: the service does not lead yet, and this is to be called in the next steps too. */
bool service_begin_leading(struct service *sv, uint64_t ballot);
/* Also of a term that is only beginning. */
void service_end_leading(struct service *sv);
/* Queues unblocked writes and, if all input has been read, expired leases and delays. */
void service_queue_due(struct service *sv, bool all_is_read);
/* Queues a command of the replica that changes no node; false if the queue is full. */
bool service_queue_own(struct service *sv, const Coord__V1__Command *command);
/* Whether the first batch is held briefly so that more commands can join it. */
bool service_batch_waits(const struct service *sv);
/* The value for the next slot, or NULL. The caller must propose it and drop the reference. */
struct blob *service_take_batch(struct service *sv, int64_t wall_ms);
/* Delivers the answers and events of an applied batch, as far as the budget allows. */
void service_applied(struct service *sv, uint64_t slot, const struct state_output *said);
/* Some are left. While the term lasts, no other entry may be applied. */
static inline bool service_delivers(const struct service *sv)
{
    return sv->delivery.stage != DELIVERY_DONE;
}
void service_deliver_more(struct service *sv);
/* If true, the caller must begin a quorum round now and call service_round_begun. */
bool service_take_round(struct service *sv);
void service_round_begun(struct service *sv, uint64_t round);
/* A request uses the lease, or waits for it. */
static inline void service_want_lease(struct service *sv)
{
    sv->lease_wanted = true;
}
/* After service_answer_due. True: a round is to renew the lease now. */
bool service_take_lease_round(struct service *sv);
/* Serves the deferred requests that are ready, and sends progress marks. */
void service_answer_due(struct service *sv, struct service_health health);
/* Returns a slot that is not chosen yet, and queues an empty batch if there is none. When that slot
 * is applied, paxos_election_would_wait describes the present disks, even in an idle cell. */
uint64_t service_time_disks(struct service *sv);
/* Refuses the pending StepDown request, begins its hand-over, or lets it wait for its slot. */
void service_decide_step_down(struct service *sv);
/* Stops taking requests. `successor` 0: any member; `stream` 0: no client asked. */
void service_begin_hand_over(struct service *sv, uint32_t successor, uint64_t stream);
/* During a hand-over: queues the HandOver entry once all earlier commands are chosen. */
void service_queue_hand_over(struct service *sv);

/* ---- members and levels ---- */

void service_set_level_rise(struct service *sv, int64_t at_ns); /* NEVER_NS: none is due */
void service_set_transfer_bytes(struct service *sv, uint64_t bytes);
/* Clears admin.asked, and answers the LevelHold if there is one. */
void service_admin_noticed(struct service *sv);
/* The oldest request whose client still waits, or NULL. The next three functions refer to it. */
const Coord__V1__Admin *service_admin_first(struct service *sv);
void service_admin_refuse(struct service *sv, enum err why, const char *text);
void service_admin_ordered(struct service *sv, uint64_t slot); /* it may take effect from now on */
void service_admin_done(struct service *sv, uint32_t invited);
/* Queues an empty batch and returns its slot. The caller may propose another entry in its place. */
uint64_t service_reserve_slot(struct service *sv);
/* Sends the list to every attached session. */
void service_announce_members(struct service *sv);

#endif
