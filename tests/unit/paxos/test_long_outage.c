/* test_long_outage.c - the time that a cell has spent without a majority does not delay its next
 * election. */
#include <CUnit/CUnit.h>

#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/cluster.h"

enum { HOUR_MS = 3600 * 1000 };

/* The members of each pair hear each other's Probes all the time, so all have had a rival for
 * long. */
static void test_long_outage__two_minorities_elect_a_leader_as_soon_as_they_meet(void)
{
    struct cluster *c = cluster_new(5);
    int leader = leader_of(c), a = (leader + 1) % 5, b = (leader + 2) % 5;

    cluster_run(c, 100);
    c->machines[a].cut_mask = c->machines[b].cut_mask = ~(1u << a | 1u << b);
    cluster_crash(c, leader);
    CU_ASSERT_EQUAL(cluster_leader(c, 1000), -1);
    c->now_ns += ms_to_ns(HOUR_MS);
    CU_ASSERT_EQUAL(cluster_leader(c, 1000), -1);
    cluster_heal(c);
    CU_ASSERT(cluster_leader(c, 2000) >= 0);
    cluster_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_long_outage__two_minorities_elect_a_leader_as_soon_as_they_meet),
    };

    return run_suite("long_outage", cases, sizeof cases / sizeof cases[0], argc, argv);
}
