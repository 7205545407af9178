/* route.h - the way to a member: at its own address, or through a server that forwards.
 *
 * A caller tries the member's address first. If the request has certainly not arrived there, it
 * sends it through a forwarder: the server that was heard last. Once that has worked, later callers
 * take the forwarder at once, and a probe tries the address now and then. Behind a proxy, that
 * holds for all members that have never answered. */
#ifndef LIBCOORD_ROUTE_H
#define LIBCOORD_ROUTE_H

#include "libcoord/src/io/io.h"

/* A session goes on to other endpoints by itself, so it takes no forwarder that has just failed. A
 * call that seeks the leader counts as one. */
enum route_user { ROUTE_SESSION, ROUTE_CALL };

/* The forwarder to take at once; NULL: the member's own address. */
struct conn *route_remembered(struct conn *member, enum route_user user);
/* A stream to the member's own address begins. Returns when to ask route_after_wait. */
int64_t route_wait_until(struct conn *member);
/* Both return the forwarder to take instead of that stream, or NULL. Only for the polling thread:
 * no channel becomes ready before it has dropped the stream. */
struct conn *route_after_wait(struct conn *member, struct stream *direct, enum route_user user);
struct conn *route_after_end(struct conn *member, struct stream *direct, enum route_user user);
/* Of a stream that has ended: no server of the cell has acted on it. */
bool route_was_declined(struct stream *s);

void route_worked(struct conn *member, struct conn *forwarder);
/* A short-lived client keeps its first connection, as if the leader's address had failed. */
void route_begin_through(struct conn *leader, struct conn *forwarder);
/* When a forwarded session has to call route_probe, apart from its own timers. */
int64_t route_probe_at(const struct conn *member);
void route_failed(struct conn *member);
/* The server leads nowhere: it knows no leader, or does not forward to it. */
void route_dead_end(const struct unary_way *way);
/* The target has answered a call as the leader. The client's later calls go there first. */
void route_leads(const struct unary_way *way);
/* Asks the member at its own address, if that is due. An answer shows in its heard_ns. */
void route_probe(struct conn *member);

#endif
