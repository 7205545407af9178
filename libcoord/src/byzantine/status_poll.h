/* status_poll.h - asks all endpoints of a Byzantine cell for their status at once.
 *
 * The client takes the cell's id, name, epoch and addresses only from three equal answers. An
 * address is merely where to look: the certificate says who is there. */
#ifndef LIBCOORD_STATUS_POLL_H
#define LIBCOORD_STATUS_POLL_H

#include "libcoord/src/inner.h"

/* `cell` is NULL, and `why` says so, unless three members agree on id, name and epoch. Its other
 * fields may be lies. Both are borrowed. Called like unary_done. */
typedef void status_poll_done(void *context, const Coord__V1__MemberStatus *cell, const char *why,
                              unsigned cause);
/* For discovery. It ends with the third equal answer. */
void status_poll_begin(struct coord_client *c, int64_t timeout_ms, status_poll_done *done,
                       void *context);

/* Learns, in the background, the addresses of members that are at no given endpoint. It does
 * nothing if it ran a moment ago. Also under session.mutex. */
void status_poll_refresh(struct coord_client *c);

#endif
