/* inner.h - what the files of the search share. It is private to this folder. */
#ifndef LIBCOORD_SEARCH_INNER_H
#define LIBCOORD_SEARCH_INNER_H

#include "libcoord/src/search/route.h"

/* search.c */
struct search_order *search_order(struct remote *r, enum search_order_kind kind);
void search_wake(struct client_search *s);
/* Returns `ms` plus the three round trips that a connection and one answer take. */
static inline int64_t search_timeout_ns(const struct client_search *s, int64_t ms)
{
    return ms_to_ns(ms + 3 * (int64_t)s->round_trip_ms);
}

/* remote.c */
/* Returns whether this member leads that term. A term is a ballot, whose low bits are its leader's
 * id. */
static inline bool remote_leads_term(const struct remote *r, uint64_t term)
{
    return r->member != 0 && r->member == (uint16_t)term;
}
/* Like remote_ask, for a stream whose silence does not mean that the server has failed. */
uint32_t remote_use(struct remote *r);
/* Forgets what is known of the first connection, which has been replaced. */
void remote_renew(struct remote *r);
void remote_hang_up(struct remote *r, uint32_t slot);
void remote_close_if_unused(struct remote *r);
/* Reports that the leader has answered on this connection. */
void remote_led(struct remote *r, uint32_t connection);
struct search_order *remote_begin_errand(struct remote *r, enum errand errand);
void remote_end_errand(struct remote *r, enum errand errand);

/* hedges.c */
/* Asks for hedges. The first is due at `from_ns`, unless it was already due earlier. */
void hedges_want(struct remote *r, int64_t from_ns);
/* Asks for hedges if a new stream's connection may lead to a proxy, and is not ready or silent. */
void hedges_back_up(struct remote *r);
/* Returns the time between two attempts to connect to this proxy. */
int64_t hedges_interval_ns(const struct remote *r);
void hedges_tick(struct remote *r);
void hedges_stop(struct remote *r);

/* forwarder.c */
/* Returns the forwarder to take at once, or NULL for the member's own address. */
struct remote *forwarder_remembered(struct remote *member, enum route_kind kind);
/* Returns a server that can forward to the member, preferably the one heard last, or NULL. */
struct remote *forwarder_choose(struct remote *member, enum route_kind kind);
/* Reports an answer through a forwarder. With `was_needed`, the client remembers the forwarder for
 * other members too. */
void forwarder_worked(struct remote *member, struct remote *forwarder, bool was_needed);
/* Returns whether the client has a proxy among its endpoints, or remembers a forwarder. */
bool forwarder_is_used(const struct client_search *s);
/* Begins a wait for the member's own address. Returns when to ask for a forwarder. */
int64_t forwarder_wait_until(struct remote *member);
/* Reports that the server has answered at its own address. */
void forwarder_not_needed(struct remote *r);
/* Returns whether `r` is a proxy, and the client has begun a wait for the members' own addresses
 * that forwarder_not_needed has not called off (members_until_ns). */
bool forwarder_is_only_route(const struct remote *r);
/* Returns whether the member has never answered, and the wait for members' addresses is over. */
bool forwarder_hides(const struct remote *member);
/* Asks the member at its own address, if that is due. An answer shows in its heard_ns. */
void probe_begin(struct remote *member);
/* Returns when the member's first probe is due, or NEVER_NS once that has begun. A session's own
 * timers suffice for later ones. */
int64_t probe_due_at(const struct remote *member);
void probe_tick(struct remote *member);

/* standby.c */
/* Returns a random delay within the spread, for a dial that all clients make. */
int64_t standby_delay_ns(struct client_search *s);
/* Returns a random delay for the move to a new leader. */
int64_t standby_move_delay_ns(struct client_search *s);
void standby_attached(struct route *w, const struct route_lease *lease);
/* Returns from when the client keeps a standby, or NEVER_NS. */
int64_t standby_wanted_from(const struct client_search *s);
/* Returns whether a stream to the server needs no handshake, and will probably be answered. */
bool standby_is_ready(const struct remote *r);
/* Returns another member that is ready to forward a session to this one, or NULL. */
struct remote *standby_choose(const struct remote *member);

/* reader.c */
void reader_close(struct client_search *s);

/* lookout.c */
void lookouts_join(struct client_search *s, struct remote *awaited);
void lookouts_leave(struct client_search *s);
/* Reports that a session has attached to this leader. `returns`: it had a lease already. */
void lookouts_attached(struct client_search *s, uint64_t term, struct remote *leader, bool returns);
/* Moves the lookouts away from this server. */
void lookouts_avoid(struct remote *r);
void lookouts_tick(struct client_search *s);

#endif
