/* way.h - the way of one stream to one member: to its own address, or through a server that
 * forwards.
 *
 * Pure, and a part of the search (search.h). A stream goes to the member's address first. If it has
 * certainly not arrived there, it goes through a forwarder. A session takes a forwarder at once if
 * that saves it a handshake. The caller opens a stream to `server`
 * after way_begin, and reports what becomes of it. Its fields may be read outside a step. */
#ifndef LIBCOORD_WAY_H
#define LIBCOORD_WAY_H

#include "libcoord/src/search/search.h"

enum way_kind {
    WAY_MEMBER,  /* a call for this member */
    WAY_SURVEY,  /* the same, but a port mapping may lead it to another member */
    WAY_ADDRESS, /* a call for whoever is at the address; it is never forwarded */
    /* These seek the leader. The caller tries other members if the way fails (leader_search.h). */
    WAY_WRITE, /* a call that must not be repeated */
    WAY_READ,  /* one that may be, so it ends when there is a better way */
    WAY_SESSION,
};
static inline bool way_seeks_leader(enum way_kind kind)
{
    return kind >= WAY_WRITE;
}

/* How far the stream's connection has come. REACH_LOCAL is a connected UNIX socket. */
enum way_reach { REACH_NOTHING, REACH_SOCKET, REACH_LOCAL, REACH_SERVER };

/* Begins zeroed but for `kind`. After way_end it still says where the last stream went. */
struct way {
    enum way_kind kind;
    struct remote *target, *server; /* borrowed; the second forwards to the first, or is the same */
    uint32_t connection;            /* of `server` */
    bool is_open;
    bool is_forwarded;
    bool is_by_standby; /* it is forwarded to save a handshake */
    bool has_lease;     /* its session is counted in the search; this outlasts a stream */
    uint32_t member;    /* the target's id for the forwarder; 0: it has none yet, and leads */
    bool is_proxied;    /* `server` is a proxy */
    bool is_alone;      /* nobody else used the connection when it began */
    bool begins;        /* no session is attached on it */
    bool may_detour;    /* a forwarder may still take over */
    bool looks_out;     /* counted in the search; it outlasts a stream */
    int64_t since_ns;   /* of way_begin */
    int64_t wake_ns;    /* way_tick is due then */
    /* What the next way_begin does, after WAY_AGAIN. */
    bool is_bound;
    struct remote *detour; /* then; NULL: the target's own address */
};

enum way_verdict {
    WAY_STAYS,
    WAY_AGAIN, /* there is a better way: way_end, and way_begin with the same target */
    WAY_FAILS, /* the target cannot be reached */
};

void way_begin(struct way *w, struct remote *target);
/* The server has refused the stream unseen, and gets another. */
void way_renew(struct way *w);
void way_end(struct way *w);
/* Its session is over. */
void way_close(struct client_search *s, struct way *w);

/* At wake_ns and after SEARCH_WAKE. No connection may become ready between this call and the drop
 * of the stream. */
enum way_verdict way_tick(struct way *w, enum way_reach reach);
/* The stream has ended, and no server of the cell has acted on it. `is_outdated`: the server is of
 * an earlier epoch. */
enum way_verdict way_declined(struct way *w, bool is_outdated);
/* Another connection to the server has answered while this one was silent. */
bool way_is_superseded(const struct way *w);
/* The forwarder that a new way to the target would take, or NULL. */
struct remote *way_forwarder(struct remote *target, enum way_kind kind);

/* A message has come on a session's stream. */
void way_heard(struct way *w);
/* A call has got its answer. */
void way_answered(struct way *w);
/* That answer was the leader's. */
void way_leads(const struct way *w);
/* What the leader's answer to Open or Attach says. Leaders of earlier releases leave out the term
 * or the count, which are then 0. */
struct way_lease {
    uint64_t term;
    uint64_t sessions_count; /* of the cell */
};
/* The leader has taken the stream. `lease` is NULL if that is no session's. */
void way_attached(struct way *w, const struct way_lease *lease);
/* The server leads nowhere: it knows no leader, or does not forward to it. */
void way_dead_end(const struct way *w);
/* The server has refused a call, for whatever reason. */
void way_turned_away(const struct way *w);
/* A session has had no answer since then. */
void way_silent(const struct way *w, int64_t since_ns);
/* A call has had none until its deadline. */
void way_timed_out(const struct way *w);
/* No member has named a leader since then. Proxies get new connections. */
void way_none_found(struct client_search *s, int64_t since_ns);

/* While any way waits in silence, followers are asked for the next leader. It then shows in the
 * search's `term` and `term_leader`, after SEARCH_WAKE. */
void way_look_out(struct client_search *s, struct way *w, bool looks_out);

#endif
