/* run.h - a whole Byzantine cell with its clients, among liars. See ../README.md. */
#ifndef TESTS_SIM_BYZANTINE_CELL_RUN_H
#define TESTS_SIM_BYZANTINE_CELL_RUN_H

#include "tests/sim/series.h"

enum { CELL_TALLIES_MAX = 48 };

/* `liars` -1: drawn. `tallies` has room for CELL_TALLIES_MAX. */
void cell_run(uint64_t seed, int liars, FILE *trace, bool hash_trace, struct outcome *ret,
              uint64_t *tallies);
void cell_describe(uint64_t seed, int liars);
void cell_summarize(const uint64_t *tallies);

#endif
