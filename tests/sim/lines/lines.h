/* lines.h - coord-sim --lines: a large change on a line of limited bandwidth. See README.md. */
#ifndef TESTS_SIM_LINES_H
#define TESTS_SIM_LINES_H

#include "tests/sim/series.h"

extern const struct simulator lines_simulator;

#endif
