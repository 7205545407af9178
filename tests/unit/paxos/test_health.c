/* test_health.c - who counts towards the quorum. */
#include <CUnit/CUnit.h>

#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/cluster.h"

static struct cluster *c;
static int leader, one, other;

static int tolerated(void)
{
    struct mesh mesh = paxos_mesh(c->machines[leader].paxos);
    return mesh_failures_tolerated(&mesh, 2);
}

static enum fitness fitness(int i)
{
    return paxos_fitness(c->machines[i].paxos, c->now_ns);
}

static void found_three(void)
{
    c = cluster_new(3);
    leader = cluster_leader(c, 20000);
    CU_ASSERT_TRUE_FATAL(leader >= 0);
    one = (leader + 1) % 3;
    other = (leader + 2) % 3;
    cluster_run(c, 1000);
    CU_ASSERT_EQUAL(tolerated(), 1);
}

static void test_health__a_hung_disk_does_not_count(void)
{
    found_three();
    cluster_disk(c, one, true);
    CU_ASSERT(cluster_propose(c, leader, "a"));
    cluster_run(c, FITNESS_DISK_MS + 300);
    CU_ASSERT(fitness(one) == FITNESS_DISK_HUNG && tolerated() == 0);
    CU_ASSERT(fitness(leader) == FITNESS_COUNTS && fitness(other) == FITNESS_COUNTS);
    cluster_disk(c, one, false);
    cluster_run(c, 300);
    CU_ASSERT(fitness(one) == FITNESS_COUNTS && tolerated() == 1);
    cluster_free(c);
}

static bool loses_entries(struct cluster *cluster, struct letter *l)
{
    (void)cluster;
    return l->to == one && l->message.entries_count > 0;
}

static void test_health__a_returning_member_counts_only_when_it_has_caught_up(void)
{
    found_three();
    cluster_crash(c, one);
    CU_ASSERT(cluster_propose(c, leader, "a"));
    cluster_run(c, 100);
    c->intercept = loses_entries;
    cluster_start(c, one);
    for (int ms = 0; ms < 2000; ms += 10) {
        cluster_run(c, 10);
        CU_ASSERT_FATAL(fitness(one) != FITNESS_COUNTS);
    }
    CU_ASSERT(fitness(one) == FITNESS_BEHIND && tolerated() == 0);
    c->intercept = NULL;
    cluster_run(c, 1000);
    CU_ASSERT_EQUAL(tolerated(), 1);
    cluster_free(c);
}

static void test_health__followers_without_a_link_tolerate_no_failure(void)
{
    found_three();
    cluster_step(c, one, &(struct paxos_event){.kind = PAXOS_EVENT_LINK, .from = other + 1});
    cluster_step(c, other, &(struct paxos_event){.kind = PAXOS_EVENT_LINK, .from = one + 1});
    cluster_run(c, 300);
    CU_ASSERT_EQUAL(tolerated(), 0);
    cluster_free(c);
    /* Among five, a third member joins the two. */
    CU_ASSERT_EQUAL(mesh_failures_tolerated(&(struct mesh){31, {2, 1}}, 3), 2);
    CU_ASSERT_EQUAL(mesh_failures_tolerated(&(struct mesh){3, {0}}, 3), -1);
}

static void test_health__lag_is_measured_in_time(void)
{
    struct pace near = {0}, far = {0};
    for (int64_t ms = 1000; ms < 4000; ms++) {
        pace_note(&near, (ms - 100) * 1000, ms * 1000, ms_to_ns(ms), FITNESS_LAG_MS);
        pace_note(&far, (ms - 900) / 300, ms / 300, ms_to_ns(ms), FITNESS_LAG_MS);
        CU_ASSERT_FATAL(pace_is_kept(&near, ms_to_ns(ms)) == (ms >= 1100));
        CU_ASSERT_FATAL(!pace_is_kept(&far, ms_to_ns(ms)));
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_health__a_hung_disk_does_not_count),
        TEST(test_health__a_returning_member_counts_only_when_it_has_caught_up),
        TEST(test_health__followers_without_a_link_tolerate_no_failure),
        TEST(test_health__lag_is_measured_in_time),
    };
    return run_suite("health", cases, sizeof cases / sizeof cases[0], argc, argv);
}
