/* connection_quotas.h - a copy of the quotas on connections. The thread that admits connections
 * needs them, and must not touch the state. */
#ifndef COORD_HOST_CONNECTION_QUOTAS_H
#define COORD_HOST_CONNECTION_QUOTAS_H

#include <stdint.h>

struct connection_quotas;
struct state;

struct connection_quotas *connection_quotas_new(void);
void connection_quotas_free(struct connection_quotas *all);
/* On the network thread. Copies only if a quota on principals has changed. */
void connection_quotas_update(struct connection_quotas *all, const struct state *state);
/* An rpc_connection_quota, for any thread. */
uint64_t connection_quotas_limit(void *all, const char *principal);

#endif
