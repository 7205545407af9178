/* connection_quotas.h - a copy of the quotas on connections. The thread that admits connections
 * needs them, and must not touch the state. */
#ifndef COORD_HOST_CONNECTION_QUOTAS_H
#define COORD_HOST_CONNECTION_QUOTAS_H

#include <stdint.h>

struct connection_quotas;
struct state;

struct connection_quotas *connection_quotas_new(void);
void connection_quotas_free(struct connection_quotas *all);
/* Copies the connection limits from the state, if a quota on principals has changed. Call it on the
 * network thread. */
void connection_quotas_update(struct connection_quotas *all, const struct state *state);
/* Returns how many connections the principal may have, or QUOTA_NONE. It is an
 * rpc_connection_quota, and any thread may call it. */
uint64_t connection_quotas_limit(void *all, const char *principal);

#endif
