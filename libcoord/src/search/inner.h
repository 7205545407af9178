/* inner.h - what the files of the search share. Others use search.h and route.h. */
#ifndef LIBCOORD_SEARCH_INNER_H
#define LIBCOORD_SEARCH_INNER_H

#include "libcoord/src/search/route.h"

/* search.c */
struct search_order *search_order(struct remote *r, enum search_order_kind kind);
void search_wake(struct client_search *s);
/* So many ms after the round trips that a connection and one answer take. */
static inline int64_t search_patience_ns(const struct client_search *s, int64_t ms)
{
    return ms_to_ns(ms + 3 * (int64_t)s->round_trip_ms);
}

/* remote.c */
/* A term is a ballot, whose low bits are its leader's id. */
static inline bool remote_leads_term(const struct remote *r, uint64_t term)
{
    return r->member != 0 && r->member == (uint16_t)term;
}
/* Like remote_ask, for a stream whose silence says nothing of the server. */
uint32_t remote_use(struct remote *r);
/* The first connection has been replaced. */
void remote_renew(struct remote *r);
void remote_hang_up(struct remote *r, uint32_t slot);
void remote_close_if_unused(struct remote *r);
/* The leader has answered on this connection. */
void remote_led(struct remote *r, uint32_t connection);
struct search_order *remote_begin_errand(struct remote *r, enum errand errand);
void remote_end_errand(struct remote *r, enum errand errand);

/* hedges.c */
/* The first one is dialled at that time. */
void hedges_want(struct remote *r, int64_t from_ns);
/* A stream begins. Hedges follow if its connection does not answer soon. */
void hedges_back_up(struct remote *r);
/* Returns the time between two attempts to connect to this proxy. */
int64_t hedges_interval_ns(const struct remote *r);
void hedges_tick(struct remote *r);
void hedges_stop(struct remote *r);

/* forwarder.c */
/* The forwarder to take at once; NULL: the member's own address. */
struct remote *forwarder_remembered(struct remote *member, enum route_kind kind);
/* The server that was heard last, if the member can be reached through one. */
struct remote *forwarder_choose(struct remote *member, enum route_kind kind);
/* `was_needed`: the member's own address has failed, or is probably out of reach. */
void forwarder_worked(struct remote *member, struct remote *forwarder, bool was_needed);
/* The client has a proxy among its endpoints, or has needed a forwarder. */
bool forwarder_is_used(const struct client_search *s);
/* A wait for the member's own address begins. Returns when to ask for a forwarder. */
int64_t forwarder_wait_until(struct remote *member);
/* The server has answered at its own address. */
void forwarder_not_needed(struct remote *r);
/* It is a proxy, and no member that was tried since has answered at its own address. */
bool forwarder_is_only_route(const struct remote *r);
/* The member has never answered, and the wait for the members' addresses is over. */
bool forwarder_hides(const struct remote *member);
/* Asks the member at its own address, if that is due. An answer shows in its heard_ns. */
void probe_begin(struct remote *member);
/* When a forwarded session has to call that, apart from its own timers. */
int64_t probe_due_at(const struct remote *member);
void probe_tick(struct remote *member);

/* standby.c */
/* A random time by which to put off a dial that the whole crowd makes. */
int64_t standby_delay_ns(struct client_search *s);
/* The same for the move to a new leader. */
int64_t standby_move_delay_ns(struct client_search *s);
void standby_attached(struct route *w, const struct route_lease *lease);
/* NEVER_NS: the client keeps none. */
int64_t standby_wanted_from(const struct client_search *s);
/* A stream to it needs no handshake, and will probably be answered. */
bool standby_is_ready(const struct remote *r);
/* Another member that is ready to forward a session to this one, or NULL. */
struct remote *standby_choose(const struct remote *member);

/* lookout.c */
void lookouts_join(struct client_search *s, struct remote *awaited);
void lookouts_leave(struct client_search *s);
/* A session has attached to this leader. `returns`: it was attached before. */
void lookouts_attached(struct client_search *s, uint64_t term, struct remote *leader, bool returns);
void lookouts_tick(struct client_search *s);

#endif
