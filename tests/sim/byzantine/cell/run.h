/* run.h - a whole Byzantine cell with its clients, among liars. See ../README.md. */
#ifndef TESTS_SIM_BYZANTINE_CELL_RUN_H
#define TESTS_SIM_BYZANTINE_CELL_RUN_H

#include "tests/sim/series.h"

struct swarm;

enum { CELL_TALLIES_MAX = 56 };

/* `liars` -1: drawn. `tallies` has room for CELL_TALLIES_MAX. */
void cell_run(uint64_t seed, int liars, FILE *trace, bool hash_trace, struct outcome *ret,
              uint64_t *tallies);
void cell_describe(uint64_t seed, int liars);
/* Only the liars are drawn, and the only faults are those of `given`. Returns how often a session
 * was in jeopardy. */
uint64_t cell_run_given(uint64_t seed, int liars, const struct swarm *given, FILE *trace,
                        struct outcome *ret);
void cell_summarize(const uint64_t *tallies);

#endif
