/* search.h - coord-sim --search: clients that look for the leader. See README.md. */
#ifndef TESTS_SIM_SEARCH_H
#define TESTS_SIM_SEARCH_H

#include "tests/sim/series.h"

enum { SEARCH_CLIENTS_MAX = 100000 };

/* With 0 clients, each run draws their number. `is_balanced`: they reach only a load balancer. */
struct simulator search_simulator(uint32_t clients_count, bool is_balanced);

#endif
