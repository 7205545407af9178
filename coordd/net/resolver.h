/* resolver.h - chooses the IP address at which one member is dialled.
 *
 * Names are resolved with getaddrinfo, so /etc/hosts and nsswitch.conf apply; gRPC's resolver
 * queries DNS even for names in /etc/hosts. Each lookup runs in its own thread, and no function
 * here blocks. The last address that worked is kept whatever later lookups return, and the last
 * successful result is kept while lookups fail. A resolver is used by one thread. */
#ifndef COORD_NET_RESOLVER_H
#define COORD_NET_RESOLVER_H

#include "coordd/daemon/address.h"

enum {
    RESOLVER_ADDRESSES_MAX = 16, /* of one name; further addresses are ignored */
    RESOLVER_INTERVAL_MS = 1000, /* minimum time between the starts of a resolver's lookups */
};

struct resolver;

struct resolver *resolver_new(const struct address *address);
/* Does not wait for a running lookup. Accepts NULL. */
void resolver_free(struct resolver *r);

/* Collects a finished lookup, and starts another if one is due. Returns an error text if the
 * collected lookup failed or the new one could not start, otherwise NULL. */
const char *resolver_refresh(struct resolver *r, int64_t now_ns);
/* Returns the address for the next attempt, or NULL if none is known yet. Successive calls cycle
 * through all known addresses. The result is borrowed until the next call. */
const struct address *resolver_next(struct resolver *r);
/* Returns whether the address from resolver_next is the one that worked last or, if none has, the
 * first of the name. */
bool resolver_is_preferred(const struct resolver *r);
/* Records that the member answered at the address from resolver_next, which is then tried first. */
void resolver_confirm(struct resolver *r);
/* Returns address number `n` in the cycle of resolver_next, or NULL if none is known. Number 0 is
 * the confirmed address, if there is one. This changes nothing. */
const struct address *resolver_pick(const struct resolver *r, uint32_t n);

#endif
