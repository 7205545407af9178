/* status_poll.h - asks all endpoints of a Byzantine cell for their status at once.
 *
 * The client takes the cell's id, name, epoch and addresses only from three equal answers. An
 * address does not identify a member; only the certificate does. */
#ifndef LIBCOORD_STATUS_POLL_H
#define LIBCOORD_STATUS_POLL_H

#include "libcoord/src/inner.h"

/* Receives the result of a poll, and is called like unary_done. Unless three members agree on the
 * cell's id, name and epoch, `cell` is NULL and `why` gives the reason. The other fields of `cell`
 * may be lies. Both are borrowed. */
typedef void status_poll_done(void *context, const Coord__V1__MemberStatus *cell, const char *why,
                              unsigned cause);
/* Starts a poll for discovery, which ends early once three members agree on the cell. */
void status_poll_begin(struct coord_client *c, int64_t timeout_ms, status_poll_done *done,
                       void *context);

/* Learns, in the background, the addresses of members that are at no given endpoint. It does
 * nothing if it ran a moment ago. It may be called under session.mutex. */
void status_poll_refresh(struct coord_client *c);

#endif
