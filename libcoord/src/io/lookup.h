/* lookup.h - resolves a server's host name with getaddrinfo, in a short-lived thread.
 *
 * getaddrinfo follows nsswitch.conf, like other programs on the machine. A failed lookup keeps the
 * previous addresses. No function waits for a lookup. */
#ifndef LIBCOORD_LOOKUP_H
#define LIBCOORD_LOOKUP_H

#include "libcoord/base/list.h"
#include "libcoord/src/io/address.h"
#include "libcoord/src/io/timer.h"

enum { LOOKUP_ADDRESSES_MAX = 16 }; /* further addresses of a name are not tried */

struct lookup;
struct lookup_result {
    struct socket_address list[LOOKUP_ADDRESSES_MAX];
    uint32_t count;
};
struct lookup_listener {
    struct list link;
    struct timer *timer; /* borrowed; fired whenever a lookup ends */
};

/* Creates a resolver for `endpoint`, which is "host:port". It starts no lookup yet. */
struct lookup *lookup_new(const char *endpoint);
/* Accepts NULL. */
void lookup_free(struct lookup *l);
/* Starts a lookup, unless one is running or has just ended. */
void lookup_refresh(struct lookup *l);
/* Writes the known addresses, and returns whether a lookup is running. Addresses that have failed
 * come last, in the order of their failures, so that the next attempt may reach another server. */
bool lookup_read(struct lookup *l, struct lookup_result *ret);
void lookup_note_attempt(struct lookup *l, const struct socket_address *a, bool connected);
/* Marks the address of the latest connection as failed, so that it is tried last. Accepts NULL. */
void lookup_pass_over(struct lookup *l);
/* True if some addresses have failed and another has not. Accepts NULL. */
bool lookup_has_alternative(struct lookup *l);
void lookup_listen(struct lookup *l, struct lookup_listener *listener);
void lookup_unlisten(struct lookup *l, struct lookup_listener *listener);

#endif
