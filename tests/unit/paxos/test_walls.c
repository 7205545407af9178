/* test_walls.c - the range of the members' wall clocks, as their reports age. */
#include <CUnit/CUnit.h>

#include "coordd/paxos/walls.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/cluster.h"

enum { HOUR_MS = 3600 * 1000, DELAY_MS = 3 };
#define WALL_MS INT64_C(1700000000000) /* at the cluster's time 0 */

/* The first member's own wall clock is wrong, so only the reports can hold the true time. */
static void test_walls__the_range_holds_the_true_time_at_both_extremes_of_drift(void)
{
    for (int64_t sign = -1; sign <= 1; sign += 2) {
        struct cluster *c = cluster_new_at(3, LEVEL_LATEST);
        int64_t wrong_ms = -sign * HOUR_MS, age_ms = WALLS_ASK_MS;

        (void)leader_of(c);
        for (int i = 0; i < c->count; i++)
            paxos_set_wall(c->machines[i].paxos, c->now_ns,
                           WALL_MS + c->now_ns / NS_PER_MS + (i == 0 ? wrong_ms : 0), true);
        cluster_run(c, 10);
        int64_t drift_ms = sign * age_ms * PAXOS_RATE_PPM_DEFAULT / 1000000;
        int64_t true_ms = WALL_MS + c->now_ns / NS_PER_MS + age_ms + drift_ms;
        struct wall_range range =
            paxos_walls(c->machines[0].paxos, c->now_ns + ms_to_ns(age_ms), true_ms + wrong_ms);

        CU_ASSERT_TRUE(range.slowest_ms <= true_ms && true_ms - DELAY_MS <= range.fastest_ms);
        cluster_free(c);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_walls__the_range_holds_the_true_time_at_both_extremes_of_drift),
    };

    return run_suite("walls", cases, sizeof cases / sizeof cases[0], argc, argv);
}
