/* search.h - coord-sim --search: clients that look for the leader. See README.md. */
#ifndef TESTS_SIM_SEARCH_H
#define TESTS_SIM_SEARCH_H

#include "tests/sim/series.h"

enum { SEARCH_CLIENTS_MAX = 100000 };

struct search_options {
    uint32_t clients_count; /* 0: each run draws their number */
    bool is_balanced;       /* the clients reach only a load balancer */
    bool only_counts;       /* a failed check is counted, and the run goes on */
};

struct simulator search_simulator(struct search_options chosen);

#endif
