/* test_slowness.c - whole cells whose blocks take far longer than the first timeouts of servers and
 * clients. Nothing else is wrong, but for one liar. */
#include <stdlib.h>

#include "tests/sim/byzantine/cell/run.h"
#include "tests/sim/swarm.h"
#include "tests/support/runner.h"

static struct swarm with_disks_of(uint32_t commit_ms)
{
    return (struct swarm){.members = 5,
                          .voters_min = 5,
                          .rate_ppm = 5000,
                          .calls = 20,
                          .fault_ms = 20000,
                          .hosts = 2,
                          .clients = 3,
                          .ttl_min_ms = 4000,
                          .ttl_max_ms = 4000,
                          .grace_ms = 45000,
                          .think_ms = 1000,
                          .outstanding = 1,
                          .deadline_ms = 30000,
                          .hold_ms = 1000,
                          .lock_paths = 1,
                          .data_paths = 2,
                          .weight_put = 1,
                          .weight_get = 1,
                          .weight_lock = 1,
                          .delay_us = 1000,
                          .delay_spread_us = 5000,
                          .silence_ms = 1000,
                          .reconnect_ms = 100,
                          .client_silence_ms = 1000,
                          .commit_us = commit_ms * 1000};
}

static void test_slowness__a_slow_log_completes_every_call_and_costs_no_lease(void)
{
    FILE *trace = getenv("COORD_TEST_TRACE") != NULL ? stdout : NULL;

    for (int liars = 0; liars < 2; liars++) {
        struct swarm w = with_disks_of(liars == 0 ? 600 : 900);
        struct outcome outcome = {0};

        CU_ASSERT_EQUAL(cell_run_given(2 - liars, liars, &w, trace, &outcome), 0);
        CU_ASSERT_STRING_EQUAL(outcome.what, "");
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_slowness__a_slow_log_completes_every_call_and_costs_no_lease),
    };

    return run_suite("slowness", cases, sizeof cases / sizeof cases[0], argc, argv);
}
