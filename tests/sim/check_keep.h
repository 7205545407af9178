/* check_keep.h - kept locks: which runs have them, and whether they end on time. */
#ifndef TESTS_SIM_CHECK_KEEP_H
#define TESTS_SIM_CHECK_KEEP_H

#include <stdbool.h>
#include <stdint.h>

struct server;
struct sim;

bool keeps_are_drawn(const struct sim *s);
/* A server's Unix time. With kept locks, only a minority of the voters has a wrong one. */
int64_t keeps_wall_ms(const struct sim *s, const struct server *n);
/* A lock expires that was to be kept for keep_ms from asked_ns. */
void check_keep_over(void *sim, int64_t asked_ns, uint64_t keep_ms);

#endif
