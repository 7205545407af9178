/* byzantine.h - coord-sim --byzantine: five members among liars. See README.md. */
#ifndef TESTS_SIM_BYZANTINE_BYZANTINE_H
#define TESTS_SIM_BYZANTINE_BYZANTINE_H

#include "tests/sim/series.h"

enum { BYZANTINE_LIARS_MAX = 3, LIARS_SUCCESSIVE = -2 };

/* `liars` fixes their number; with -1 each run draws 0, 1 or 2. With LIARS_SUCCESSIVE, each run is
 * a whole cell with one liar after another. */
struct simulator byzantine_simulator(int liars, bool only_cells);

#endif
