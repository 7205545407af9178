/* search.h - a client's search for the leader: which servers it dials, waits for, uses and drops.
 *
 * Pure. One state machine serves all sessions and calls of a client. README.md defines its terms
 * and lists its rules. A full step has three parts:
 *
 *   1. The caller sets the time with search_begin_step, and updates the state of each connection.
 *   2. It reports what has happened, or asks for a route, with a function of this header
 *      or of route.h.
 *   3. It carries out `orders` in their order, and calls search_tick no later than search_wake_at.
 *
 * io/conn.c does that with sockets, and tests/sim/search in virtual time. */
#ifndef LIBCOORD_SEARCH_H
#define LIBCOORD_SEARCH_H

#include "libcoord/base/avl.h"
#include "libcoord/base/list.h"
#include "libcoord/base/prng.h"
#include "libcoord/base/units.h"

enum {
    SEARCH_TRUSTED_MS = 2000, /* silence does not set is_doubted on a younger connection */
    /* remote_unanswered doubts a connection only after calls have waited on it for this long. */
    SEARCH_SILENCE_MS = 1000,
    /* The usual time that an attempt to connect gets before a forwarder, a hedge or another
     * follower is tried. RFC 8305 calls it the connection attempt delay. */
    SEARCH_ATTEMPT_MS = 250,
    SEARCH_AVOIDED_MS = 10000, /* see remote_failed_lately */
    /* Lookouts and hedges that no call needs any more may stay about this long, to serve the next
     * call. */
    SEARCH_LINGER_MS = 2000,
    SEARCH_HEDGES_MAX = 8, /* hedges to one server; a further one replaces the oldest */
    /* A cell of five survives the loss of its leader and one follower, so two are asked. */
    SEARCH_LOOKOUTS_MAX = 2,
};

enum dial_state {
    DIAL_NONE,
    DIAL_QUEUED, /* the dial has not begun, and may have to wait for other handshakes */
    DIAL_CONNECTING,
    DIAL_READY,
    DIAL_OVER, /* it has failed, or the server accepts no new stream on it */
};

/* One connection. The caller keeps all but since_ns up to date, unless the state is DIAL_NONE. */
struct dialled {
    enum dial_state state;
    bool is_full; /* only for a proxy: it allows no further stream on this connection */
    int64_t since_ns;
    int64_t ready_ns; /* 0: it has never been ready */
    int64_t heard_ns; /* when the last bytes came, or the attempt to connect last advanced */
};

/* The streams that the search opens for itself. A server has at most one of each. */
enum errand { ERRAND_LOOKOUT, ERRAND_PROBE, ERRAND_READS, ERRANDS_COUNT };

/* What the client knows of one address. */
struct remote {
    struct list link;             /* in search->remotes */
    struct client_search *search; /* borrowed */
    const char *address;          /* borrowed */
    bool keeps_identity;          /* the client shows its certificate there, if it has one */
    bool may_be_local;            /* the client may reach it by a UNIX socket */
    uint32_t member;              /* its id, or 0 */
    bool is_given;                /* the application gave this address */
    bool is_listed;               /* it is given, or in the latest member list */
    bool is_proxy;     /* it is given, and no member's address: it may be a load balancer */
    bool is_mapped;    /* another member answered at this address, as through a port mapping */
    int64_t heard_ns;  /* when a message last came on its first connection */
    int64_t failed_ns; /* when remote_failed was last called; 0 after a forwarded answer */
    int64_t broke_ns;  /* when remote_broke was last called */

    /* remote.c. The first connection is the one in use, and the others are hedges. */
    struct dialled connections[1 + SEARCH_HEDGES_MAX];
    uint32_t number;        /* of the first connection; it rises with each new one */
    uint32_t users_count;   /* the server's routes, calls and errands, on any connection */
    uint32_t errands_count; /* the errands among them */
    bool is_doubted;        /* the connection may be useless, so the next user gets another */
    bool is_misled;         /* a stream on this connection to a proxy has missed the leader */
    bool has_turned_away;   /* a call on this connection has got no usable answer */
    bool forwards;          /* it was asked to forward a session, and so the KeepAlives too */
    int64_t asked_ns;       /* if after heard_ns: since when calls have had no answer here */
    int64_t led_ns;         /* when remote_led was last called for this connection; 0: never */
    int64_t dead_end_ns;    /* if after led_ns: when this proxy began to miss the leader */
    int64_t beats_heard_ns; /* when the stream of KeepAlives was opened, or last had a message */
    uint32_t superseded;    /* the last connection that was silent while a hedge was not */

    struct hedges { /* hedges.c */
        bool are_wanted;
        uint32_t dialled_count; /* since hedges became wanted */
        int64_t next_ns;        /* when the next one is dialled */
        int64_t used_ns;        /* when a stream last asked for them */
        int64_t silent_ns;      /* since when a stream has waited in vain on the connection; or 0 */
    } hedges;

    /* forwarder.c */
    int64_t forwarded_ns; /* when it last answered through a forwarder; 0 after that failed */
    int64_t probe_ns;     /* its own address is not probed before this time */
    uint32_t probes_count;
    int64_t probe_until_ns;    /* the probe's deadline; 0: no probe is in progress */
    uint32_t probe_connection; /* the number of the probe's connection */

    struct reading {         /* reader.c */
        int64_t trip_ns;     /* its round trip, or 0 */
        int64_t timed_ns;    /* when that was measured */
        int64_t next_ns;     /* it gets no stream of stale reads before this time */
        uint32_t left_count; /* such streams that have ended since it was last a good home */
        bool is_old;         /* it lacks that stream */
    } reading;
};

/* A stream of stale reads (reader.h). */
struct read_link {
    struct remote *server; /* borrowed; NULL: there is no stream, and the rest is 0 */
    uint32_t connection;   /* the number of the stream's connection */
    uint32_t owed_count;   /* unanswered reads */
    uint32_t echoes_count; /* the round trips that were timed */
    int64_t trip_ns;       /* the shortest of them */
    int64_t echo_ns;       /* when the unanswered echo was asked for, or 0 */
    int64_t quiet_ns;      /* when the server was last heard, or began to owe something */
    int64_t nudged_ns;     /* when its silence last caused a nudge */
    int64_t doubt_ns;      /* 0 if it is in touch; else when it is asked about that again */
    int64_t partial_ns;    /* since when a reply has arrived only in part, or 0 */
    int64_t ticked_ns;     /* when reader_tick last ran */
    bool is_slow;          /* one reply has been arriving for too long */
    bool is_queued;        /* the server has said that a large reply waits for its turn */
    bool is_adrift;        /* it was still out of touch at doubt_ns */
};

struct stale_reader {
    struct read_link home, trial;
    bool is_used;             /* a read has come since a review last found no server to try */
    int64_t review_ns;        /* no review begins before this time */
    int64_t nearer_ns;        /* nor before this one, if the home serves well */
    int64_t patient_until_ns; /* no home counts as slow before this time */
};

/* A stream on which a follower names the next leader. */
struct lookout {
    struct remote *follower; /* borrowed; NULL: there is no stream */
    uint32_t connection;     /* the number of the stream's connection */
    uint64_t after_term;     /* the follower is asked for the leader of a later term */
    uint32_t failures_count; /* attempts in a row that failed or ended soon, without news */
    int64_t since_ns;        /* when it began to use its connection, or began to pause */
    int64_t delay_ns;        /* the random delay of the next dial, unless that is urgent */
    bool is_standby;         /* the follower knows that it may end the stream to make room */
    bool is_leaderless;      /* the follower has said that it has no leader */
};

struct search_order {
    enum search_order_kind {
        SEARCH_DIAL,    /* .slot: a new connection takes its place, and the old one is hung up */
        SEARCH_HANG_UP, /* .slot: the connection closes after its last stream */
        /* .slot: this hedge becomes the first connection. Unless the old one is ready, its streams
         * end as refused. */
        SEARCH_PROMOTE,
        SEARCH_NEXT_ADDRESS, /* the next dial prefers another address of the server's name */
        SEARCH_END_BEATS,    /* drop the stream of KeepAlives */
        SEARCH_BEGIN_ERRAND, /* .errand, on the first connection; a lookout also has .after_term and
                                .is_standby */
        SEARCH_END_ERRAND,   /* .errand */
        SEARCH_NUDGE,        /* send a request without reads on ERRAND_READS, with .wants_echo */
        SEARCH_WAKE,         /* every session and call gets a tick soon; no .remote */
    } kind;
    struct remote *remote;
    uint32_t slot;
    enum errand errand;
    uint64_t after_term;
    bool is_standby, wants_echo;
};

/* The remotes are borrowed, and any pointer to one may be NULL. */
struct client_search {
    int64_t now_ns;
    struct prng prng;
    struct list remotes; /* of struct remote */
    bool is_closed;
    /* The caller sets given_count after search_init, and the other four when it has found the
     * cell. */
    uint32_t given_count;
    bool has_cell, is_byzantine;
    uint32_t round_trip_ms; /* 0 for a nearby cell */
    bool members_forward;   /* the members are assumed to forward */

    struct remote *leader;       /* where the next session or call asks first */
    struct remote *named_leader; /* the leader that search_note_leader recorded last */
    int64_t named_leader_ns;
    struct remote *forwarder; /* the last forwarder that was needed, unless it is forgotten */
    bool has_proxy;
    int64_t members_until_ns; /* ends the shared wait for members' addresses; 0 once one answers */

    /* standby.c */
    uint32_t sessions_count; /* the routes with has_lease */
    int64_t spread_ns; /* the time in which all clients together may make one handshake each */
    int64_t scarce_until_ns; /* see search_set_scarce */
    int64_t standby_ns;      /* the client wants no standby before this time */

    /* lookout.c */
    uint64_t term; /* the latest known term; 0: none */
    struct remote *term_leader;
    struct remote *awaited;   /* the target of the latest route that asked for lookouts */
    uint32_t looking_count;   /* the routes that ask for lookouts */
    int64_t looking_until_ns; /* lookouts stay until then, although no route asks for them */
    int64_t lookouts_due_ns;  /* NEVER_NS: they need no tick */
    struct lookout lookouts[SEARCH_LOOKOUTS_MAX];

    struct stale_reader reader; /* reader.c */

    /* The orders of the current step, a bounded number for each remote. The caller resets the
     * count. */
    struct search_order *orders; /* owned */
    uint32_t orders_count, orders_capacity;
};

void search_init(struct client_search *s, uint64_t seed);
void search_release(struct client_search *s);
/* Sets the time. Two steps never have the same time, so times show the order of events. */
void search_begin_step(struct client_search *s, int64_t now_ns);
void search_tick(struct client_search *s);
int64_t search_wake_at(const struct client_search *s);
/* Hangs up all connections, now and after any later call. */
void search_close(struct client_search *s);
/* Asserts SR1 to SR3 of README.md. For tests. */
void search_check(const struct client_search *s);

/* Adds a server. The caller has set its address, keeps_identity, may_be_local and is_given, and
 * zeroed the rest. */
void search_add(struct client_search *s, struct remote *r);
static inline struct remote *search_next(const struct client_search *s, const struct remote *after)
{
    struct list *at = after != NULL ? after->link.next : s->remotes.next;
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it does not see list_remove change the head */
    return at != &s->remotes ? container_of(at, struct remote, link) : NULL;
}
/* Replaces the member list. */
void search_set_members(struct client_search *s, struct remote *const *members, const uint32_t *ids,
                        uint32_t count);
/* Gives up the standby until that time, because the process has few descriptors left. */
void search_set_scarce(struct client_search *s, int64_t until_ns);
/* Computes the spread from the number of sessions in the cell. */
void search_set_spread(struct client_search *s, uint64_t sessions_count);
/* Records the leader that a server has named. NULL: it knows none. */
void search_note_leader(struct client_search *s, struct remote *leader);
/* Sends later sessions and calls to this leader first, and closes unused connections to others. */
void search_set_leader(struct client_search *s, struct remote *leader);
void search_forget_leader(struct client_search *s, const struct remote *leader);
/* Sends later calls to this leader through a forwarder, as if the leader's address had failed. */
void search_set_leader_behind(struct client_search *s, struct remote *leader,
                              struct remote *forwarder);
/* Each server with has_turned_away gets a new connection for the next call, which a load balancer
 * may pass to another server. With `redials` false they keep theirs. Clears has_turned_away. */
void search_review_refusals(struct client_search *s, bool redials);

/* Reports a lookout's answer. The term is 0 if the follower has no leader. `leader` may be NULL. */
void search_lookout_answered(struct remote *follower, uint64_t term, struct remote *leader);
void search_lookout_ended(struct remote *follower);
void search_probe_ended(struct remote *member, bool is_answered);

/* ---- one server, for callers that need no route (route.h) ---- */

/* Counts the caller as a user until remote_leave, and returns the first connection's number. */
uint32_t remote_ask(struct remote *r);
void remote_leave(struct remote *r);
/* Provides a connection for a new stream of KeepAlives, which does not count as a user. */
void remote_begin_beats(struct remote *r);
void remote_beats_heard(struct remote *r);
/* Reports that a message has come over this connection. */
void remote_heard(struct remote *r, uint32_t connection);
/* Reports that the caller has had no answer on this connection since that time. */
void remote_doubt(struct remote *r, uint32_t connection, int64_t since_ns);
/* Reports that a call has had no answer on this connection until its deadline. */
void remote_unanswered(struct remote *r, uint32_t connection);
/* Reports that authentication has failed on this connection. It is replaced if that goes on,
 * because either side may get new TLS files. */
void remote_refused(struct remote *r, uint32_t connection, bool has_other_address);
/* Reports that a stream on this connection has not reached the leader. */
void remote_misled(struct remote *r, uint32_t connection);
/* Reports that the server gave no useful answer, or is unlikely to give one. */
void remote_failed(struct remote *r);
/* Returns whether the server has failed within SEARCH_AVOIDED_MS, and has sent nothing since. */
bool remote_failed_lately(const struct remote *r);
/* Reports that a call or stream to the server has failed, for example by an error or a timeout. */
void remote_broke(struct remote *r);

#endif
