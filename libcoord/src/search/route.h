/* route.h - how one stream reaches one member: at its own address, or through a forwarder.
 *
 * Pure, and a part of the search (search.h). A stream normally goes to the member's address first.
 * If it has certainly not arrived there, it may go through a forwarder. It may take one at once
 * if one is remembered for the member (forwarder.c), or if that saves a session a handshake. After
 * route_begin, the caller opens a stream to `server`, and reports what becomes of it. The fields of
 * a route may be read outside a step. */
#ifndef LIBCOORD_ROUTE_H
#define LIBCOORD_ROUTE_H

#include "libcoord/src/search/search.h"

enum route_kind {
    ROUTE_MEMBER,  /* a call for this member */
    ROUTE_SURVEY,  /* like ROUTE_MEMBER, but a port mapping may lead it to another member */
    ROUTE_ADDRESS, /* a call for whoever is at the address; it is never forwarded */
    /* The kinds below seek the leader. The caller tries other members if the route fails
     * (leader_search.h). */
    ROUTE_WRITE, /* a call that must not be repeated */
    ROUTE_READ,  /* a call that may be repeated, so it ends when there is a better route */
    ROUTE_SESSION,
};
static inline bool route_seeks_leader(enum route_kind kind)
{
    return kind >= ROUTE_WRITE;
}

/* How far the stream's connection has come. REACH_LOCAL is a connected UNIX socket. */
enum route_reach { REACH_NOTHING, REACH_SOCKET, REACH_LOCAL, REACH_SERVER };

/* The caller zeroes a route, and sets its `kind`. After route_end it still says where the last
 * stream went. */
struct route {
    enum route_kind kind;
    struct remote *target, *server; /* borrowed; `server` forwards to `target`, or is the same */
    uint32_t connection;            /* the number of the connection to `server` */
    bool is_open;
    bool is_forwarded;
    bool is_by_standby; /* a session's stream is forwarded by a member with a ready connection */
    bool has_lease;     /* its session is counted in the search; this outlasts a stream */
    uint32_t
        member; /* the target's id for the forwarder; 0: unknown, so it is named as the leader */
    bool is_proxied;  /* `server` is a proxy */
    bool is_alone;    /* no other route or call used the connection when the stream began */
    bool begins;      /* route_attached has not been called for the stream yet */
    bool may_detour;  /* a forwarder may take over while `begins` is set */
    bool looks_out;   /* the route asks for lookouts; this outlasts a stream */
    int64_t since_ns; /* the time of route_begin */
    int64_t wake_ns;  /* when route_tick is due */
    /* If set, the next route_begin with the same target uses `detour`. */
    bool is_bound;
    struct remote *detour; /* if is_bound: the forwarder, or NULL for the target's own address */
};

enum route_verdict {
    ROUTE_STAYS,
    ROUTE_AGAIN, /* there is a better route: route_end, and route_begin with the same target */
    ROUTE_FAILS, /* the route has failed, and there is no other */
};

void route_begin(struct route *w, struct remote *target);
/* Begins the same route again, after the server has refused the stream without reading it. */
void route_renew(struct route *w);
void route_end(struct route *w);
/* Reports that the route's session is over. */
void route_close(struct client_search *s, struct route *w);

/* Looks for a better route. Call it at wake_ns, and for a session also after SEARCH_WAKE. No
 * connection may become ready between this call and the drop of the stream. */
enum route_verdict route_tick(struct route *w, enum route_reach reach);
/* Reports that the stream has ended, and that no server of the cell has acted on it. `is_outdated`:
 * the server is of an earlier epoch. */
enum route_verdict route_declined(struct route *w, bool is_outdated);
/* Returns whether a hedge has replaced the route's connection, or a later one, for silence. */
bool route_is_superseded(const struct route *w);
/* Returns the forwarder to take at once, or NULL for the target's own address. It does not consider
 * a standby, and may begin a probe. */
struct remote *route_forwarder(struct remote *target, enum route_kind kind);

/* ---- the caller's reports ---- */

/* Reports that a message has arrived on a lasting stream, such as a session's. */
void route_heard(struct route *w);
/* Reports that a call has got its answer. */
void route_answered(struct route *w);
/* Reports that the leader has answered a call. */
void route_leads(const struct route *w);
/* What the leader's answer to Open or Attach says. Leaders of earlier releases leave out the term
 * or the count, which are then 0. */
struct route_lease {
    uint64_t term;
    uint64_t sessions_count; /* the sessions in the whole cell */
};
/* Reports that the leader has taken the stream. `lease` is NULL if the stream is not a
 * session's. */
void route_attached(struct route *w, const struct route_lease *lease);
/* Reports that the stream has not reached the leader: it has failed, or the server neither leads
 * nor forwards. */
void route_dead_end(const struct route *w);
/* Reports that a call reached the server but got no usable answer. */
void route_turned_away(const struct route *w);
/* Reports that a session has had no answer since that time. */
void route_silent(const struct route *w, int64_t since_ns);
/* Reports that a call has timed out without an answer. */
void route_timed_out(const struct route *w);
/* Reports that a search that began at that time has found no leader. A proxy that has been silent
 * since then gets hedges. */
void route_none_found(struct client_search *s, int64_t since_ns);

/* Sets whether the route asks for lookouts. While any route does, followers are asked for the next
 * leader, which appears in the search's `term` and `term_leader` after SEARCH_WAKE. */
void route_look_out(struct client_search *s, struct route *w, bool looks_out);

#endif
