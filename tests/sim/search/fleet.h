/* fleet.h - one run: clients with the shipped session and search, and a model of their cell. */
#ifndef TESTS_SIM_SEARCH_FLEET_H
#define TESTS_SIM_SEARCH_FLEET_H

#include "libcoord/src/search/route.h"
#include "libcoord/src/session/session.h"
#include "tests/sim/journal.h"
#include "tests/sim/queue.h"

enum {
    MODEL_MEMBERS_MAX = 5,
    SITES_COUNT = 3,
    ADDRESSES_COUNT = 1 + MODEL_MEMBERS_MAX, /* the balancer's, and each member's by its id */
    BALANCER = 0,
    NS_PER_US = 1000,
    MODEL_LEASE_MS = 350,
    MODEL_TTL_MS = CLIENT_SESSION_TTL_MS_DEFAULT,
    TO_NOBODY = -1, /* in place of a member to which a stream is forwarded */
    TO_LEADER = 0,
};

enum fleet_tally {
    TALLY_KILLS,
    TALLY_SILENCES,
    TALLY_STEP_DOWNS,
    TALLY_CUTS,
    TALLY_FORGETTINGS,
    TALLY_BALANCED_RUNS,
    TALLY_HANDSHAKES,
    TALLY_STANDBY_ATTACHES,
    TALLY_MOVES,
    TALLY_HEDGES,
    TALLY_JOBS,           /* each counts once for each fault that it must survive */
    TALLY_UNCHECKED_JOBS, /* likewise, for a fault that its balancer cannot see */
    TALLY_UNCHECKED_ENDED,
    TALLY_SLOW_SEARCHES,
    /* Each of these fails a run, unless it only counts. */
    TALLY_ENDED_JOBS,
    TALLY_LATE_SEARCHES,
    TALLY_OTHER_FAILURES,
    FLEET_TALLIES_COUNT
};

struct fleet_plan {
    uint32_t members_count, clients_count;
    uint32_t unseen_count; /* further sessions that the leader counts, but that do nothing */
    uint32_t sites[ADDRESSES_COUNT]; /* of the members */
    uint32_t delay_us, election_ms;
    uint32_t handshake_us; /* of a server's CPU time, for one after the other */
    bool has_balancer;     /* it is the clients' only endpoint */
    bool hides_members;    /* then: a firewall drops packets to their own addresses */
    bool
        checks_readiness; /* then: it follows the manual's recipe for haproxy, not that for nginx */
    bool is_crowd;        /* its handshakes take longer than a lease, and only the leader fails */
    uint32_t faults_count;
    bool forgets;     /* after these faults, a firewall forgets the clients' connections */
    bool only_counts; /* a failed check is counted, and the run goes on */
};

/* A connection of a client, or a carrier between two members. It lives until the run ends. */
struct line {
    struct list all, queued; /* in fleet->lines, and in member->handshakes or alone */
    struct fleet *fleet;
    struct holder *holder;        /* NULL for a carrier */
    struct model_member *dialler; /* of a carrier */
    struct model_member *member;  /* NULL until it has connected */
    uint32_t address;
    struct dialled seen; /* by the client */
    struct list calls;   /* that are open */
    bool has_tls;        /* the server has answered the handshake */
    bool is_released;
    bool is_stuck; /* it has lost a packet, and carries nothing more */
};

enum call_kind { CALL_SESSION, CALL_BEATS, CALL_LOOKOUT, CALL_PROBE };

/* A stream. It lives until the run ends. */
struct model_call {
    struct list all, on_line; /* in fleet->calls, and in line->calls or alone */
    struct list at_member;    /* in the calls of line->member, or alone */
    struct line *line;
    enum call_kind kind;
    int forward;
    uint64_t after_term;
    bool is_standby;
    bool is_over; /* for the client */
    /* At the server. */
    struct model_member *target; /* to which it is forwarded, or NULL */
    struct blob *unsent;         /* owned: what waits for the connection, a carrier or a leader */
    uint64_t term;               /* in which a leader has taken the session; or 0 */
    int64_t held_until_ns;       /* for the lack of a leader */
};

enum member_state { MEMBER_RUNS, MEMBER_KILLED, MEMBER_SILENT };

struct model_member {
    struct fleet *fleet;
    uint32_t id;
    enum member_state state;
    uint64_t term;         /* that it leads or follows; 0: it has no leader */
    int64_t heard_ns;      /* from that leader, or as the leader from a majority */
    int64_t busy_until_ns; /* its network thread */
    struct list calls, handshakes;
    bool shakes_hands;
    uint32_t standbys_count;
    struct line *carriers[ADDRESSES_COUNT]; /* or NULL */
};

enum holder_kind { HOLDER_IDLE, HOLDER_READS, HOLDER_WAITS, HOLDER_KINDS_COUNT };

/* A client with one session. */
struct holder {
    struct fleet *fleet;
    uint32_t index, site;
    enum holder_kind kind;
    struct client_search search;
    struct holder_server { /* what struct conn is in the library */
        struct remote remote;
        struct line *lines[1 + SEARCH_HEDGES_MAX];
        struct model_call *errands[ERRANDS_COUNT], *beats;
    } servers[ADDRESSES_COUNT];
    struct client_session *session; /* owned */
    struct route route;
    struct model_call *call; /* of `route`, or NULL */
    uint64_t link, token;
    bool link_is_new, is_alone;
    int64_t session_wake_ns, search_wake_ns;
    int64_t left_ns;   /* since when it is not attached; 0: it is */
    bool may_lose;     /* it is new, or the last fault has cut it off from the cell */
    bool has_lost_job; /* since the last fault */
};

/* The load balancer of one site. */
struct balancer {
    uint32_t turn;                     /* all clients of the site share it */
    int64_t ready_ns[ADDRESSES_COUNT]; /* when each member last passed its check */
};

struct fleet {
    struct fleet_plan plan;
    struct prng random;
    struct queue queue;
    struct journal journal;
    int64_t now_ns;
    int64_t changed_ns;     /* the last fault, repair or election */
    int64_t rests_until_ns; /* no fault comes before that */
    uint64_t tallies[FLEET_TALLIES_COUNT], renewals_count;
    struct list lines, calls; /* owned */
    struct holder *holders;   /* owned */
    struct client_effects effects;
    struct model_member members[ADDRESSES_COUNT];
    bool is_cut[SITES_COUNT][SITES_COUNT];
    struct balancer balancers[SITES_COUNT];
    bool is_unchecked; /* the last fault left bad servers in the balancers' turns */
    uint64_t term;     /* the latest */
    uint32_t heir;     /* 0: none was named */
    int64_t leaderless_ns;
    uint64_t sessions_count;
};

extern const char *const fleet_addresses[ADDRESSES_COUNT];
static inline uint32_t leader_of_term(uint64_t term)
{
    return (uint16_t)term;
}

/* run.c */
void fleet_after(struct fleet *f, int64_t wait_ns, queue_run *run, void *object, uint64_t a,
                 struct blob *bytes);
/* Returns how much longer the run rests, in whole steps of `step_ms`. Nothing happens in the cell
 * then, so its ticks and the clients' reads are left out. That halves the cost of a run. */
int64_t fleet_rest_ns(const struct fleet *f, int64_t step_ms);

/* checks.c */
/* Checks the route that the client has just begun. */
void fleet_check_route(struct holder *h);
/* Checks how long the client has searched. It has just attached. */
void fleet_check_attached(struct holder *h);
/* Checks that a guardian would still let the client's job run. */
void fleet_check_job(struct holder *h);
/* Checks that each client that can be served is attached, or has only just begun to search. */
void fleet_check_served(struct fleet *f, const char *when);
/* Checks the connections of each client in a healthy cell. */
void fleet_check_settled(struct fleet *f);

/* balancer.c */
void balancers_check(struct fleet *f);
/* Returns the member that gets the next connection of this site's balancer. */
struct model_member *balancer_choose(struct fleet *f, uint32_t site);

/* network.c */
bool members_are_linked(const struct model_member *a, const struct model_member *b);
bool holder_reaches(const struct holder *h, const struct model_member *m);
struct line *line_dial(struct holder *h, uint32_t address);
struct line *line_dial_carrier(struct model_member *from, struct model_member *to);
void line_release(struct line *l); /* accepts NULL */
void line_close(struct line *l);
struct model_call *call_open(struct line *l, enum call_kind kind, int forward);
/* These three take `bytes` over, which may be NULL. */
void call_send(struct model_call *c, struct blob *bytes);
void call_reply(struct model_call *c, uint64_t term, struct blob *bytes);
void call_reply_confirmed(struct model_call *c, struct blob *bytes); /* after a heartbeat's round */
void call_greet(struct model_call *c);
void call_end(struct model_call *c);  /* by the server */
void call_drop(struct model_call *c); /* by the client; accepts NULL */
/* The clients' open connections fall silent. New ones work. */
void network_forget(struct fleet *f);
void network_release(struct fleet *f);

/* member.c */
void member_accept(struct model_member *m, struct model_call *c);
void member_receive(struct model_call *c, struct blob *bytes);
void member_forget(struct model_call *c);
/* Its term has changed, a carrier has connected, or time has passed. */
void member_review(struct model_member *m);

/* consensus.c */
void consensus_tick(struct fleet *f);
/* The member that leads with a majority, or NULL. */
struct model_member *consensus_leader(struct fleet *f);
void member_set_state(struct model_member *m, enum member_state state);
void member_step_down(struct model_member *m, uint32_t heir);

/* holder.c */
void holder_init(struct fleet *f, uint32_t index);
void holder_release(struct holder *h);
void holder_line_has_advanced(struct holder *h);
void holder_message(struct model_call *c, uint64_t term, struct slice bytes);
void holder_call_ended(struct model_call *c);
/* Its session has a stream that the present leader has taken. */
bool holder_is_served(const struct holder *h);

#endif
