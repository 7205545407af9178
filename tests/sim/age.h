/* age.h - runs in a cell that is weeks old.
 *
 * A run lasts a minute, so it never meets what grows with time: the drift of clocks, and counters
 * near a power of two. An aged run skips those weeks between the founding and its first fault. */
#ifndef TESTS_SIM_AGE_H
#define TESTS_SIM_AGE_H

#include <stdint.h>

struct sim;

/* The promise that each founder's disk begins with. */
uint64_t age_first_ballot(const struct sim *s);
/* The number of a new session's first write. */
uint64_t age_first_seq(struct sim *s);
/* Every clock advances by swarm.age_days at its own rate. The links stay. */
void age_skip(struct sim *s);

#endif
