/* check_lease.h - at most one replica believes that it leads and nobody else can.
 *
 * Compared in true time, each belief by its owner's own clock. While one believes, too
 * few are free to promise another ballot for anybody to be elected. */
#ifndef TESTS_SIM_CHECK_LEASE_H
#define TESTS_SIM_CHECK_LEASE_H

#include <stdbool.h>
#include <stdint.h>

struct sim;
struct server;

void check_lease(struct sim *s, const struct server *n);
/* Before and after a step: whether that step may send answers that need the lease. */
bool check_lease_excuses(const struct server *n, int64_t local_ns);
/* The server sends such an answer. */
void check_lease_held(struct sim *s, const struct server *n, const char *answer);
/* The ballot that the server leads, or 0. */
uint64_t check_lease_ballot(const struct server *n);
/* After a step before which it led that ballot: if the term is over, it releases all followers. */
void check_lease_released(const struct server *n, uint64_t ballot);

#endif
