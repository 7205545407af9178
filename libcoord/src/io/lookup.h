/* lookup.h - resolves a server's host name with getaddrinfo, in a background thread.
 *
 * gRPC's resolver asks DNS for AAAA records even if /etc/hosts has the name, so it fails when the
 * DNS server is down. getaddrinfo follows nsswitch.conf, like other programs on the machine.
 * A failed lookup keeps the previous addresses. */
#ifndef LIBCOORD_LOOKUP_H
#define LIBCOORD_LOOKUP_H

#include <stdint.h>

enum { LOOKUP_TARGET_BYTES = 1024 }; /* addresses that do not fit are not tried */

struct lookup;

/* Starts to resolve "host:port". */
struct lookup *lookup_new(const char *endpoint);
/* Does not wait for a running lookup. Accepts NULL. */
void lookup_free(struct lookup *l);
/* Writes the known addresses as a gRPC target, and refreshes them in the background. Returns a
 * version that rises when a new address appears; 0 if none is known or `l` is NULL. Blocks only
 * during the first moments after lookup_new, long enough for an answer from /etc/hosts. */
uint32_t lookup_target(struct lookup *l, char ret_target[LOOKUP_TARGET_BYTES]);

#endif
