/* dial.h - connects to one server. It tries the endpoint's local UNIX socket, if there is one, and
 * then each address once. The next attempt begins after 250 ms, or when all earlier ones have
 * failed (RFC 8305). Only the polling thread uses it. */
#ifndef LIBCOORD_DIAL_H
#define LIBCOORD_DIAL_H

#include "libcoord/src/io/lookup.h"
#include "libcoord/src/io/poller.h"

struct dial;

/* Starts to connect to `address`. It and `lookup`, which is NULL unless the address is a name, are
 * borrowed. The owner calls dial_advance at once, and whenever its timer fires. */
struct dial *dial_new(struct poller *poller, struct timer *timer, const struct endpoint *address,
                      struct lookup *lookup);
/* Starts the connection attempts that are due. Returns why connecting has failed, or NULL. *ret_fd
 * is the connected socket, which the caller then owns, or -1 if there is none yet. */
const char *dial_advance(struct dial *d, int *ret_fd);
/* Returns the cause (cause.h) of the failure of dial_advance, or 0. */
unsigned dial_cause(const struct dial *d);
/* Returns the error message for a timeout now, which says whether it was resolving or
 * connecting. */
const char *dial_overdue(const struct dial *d);
/* Accepts NULL. */
void dial_free(struct dial *d);
/* True if the UNIX socket `address->local` accepts a connection now. Does not block. */
bool dial_finds_local(const struct endpoint *address);

#endif
