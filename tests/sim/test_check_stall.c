/* A leader must go if its log alone stands still, and must stay if the others' are slow too. */
#include "coordd/paxos/stall.h"
#include "tests/sim/bench.h"
#include "tests/sim/check_stall.h"
#include "tests/support/runner.h"

enum { MEMBERS = 3, BALLOT = 65537 };

static struct sim sim;
static struct server *const leader = &sim.servers[0], *const follower = &sim.servers[1];

/* The first of three servers leads, and has written for `ms` milliseconds. */
static void leads(uint32_t ms)
{
    static const struct effect promise = {
        .kind = EFFECT_PERSIST_PROMISE, .sequence = 1, .ballot = BALLOT};
    bench_begin(&sim);
    sim.swarm.lease_ms = 100;
    sim.servers_count = MEMBERS;
    for (uint32_t i = 0; i < MEMBERS; i++) {
        struct server *n = &sim.servers[i];
        n->index = i;
        n->id = i + 1;
        n->other = n; /* it is up */
        n->view = (struct replica_view){.leader = 1, .ballot = BALLOT, .serving = i == 0};
        n->disk.durable.promised = i == 0 ? 0 : BALLOT;
        sim.truth.configurations[0].voters_mask |= 1u << n->id;
    }
    leader->disk_spoke_ns = NS_PER_S;
    CU_ASSERT_TRUE(disk_hand_over(&leader->disk, &promise, 1));
    CU_ASSERT_EQUAL(disk_begin(&leader->disk), 1);
    sim.now_ns = NS_PER_S + ms_to_ns(ms);
}

static bool fails(void (*check)(struct sim *, const struct server *))
{
    check(&sim, leader);
    bool failed = sim.journal.verdict == VERDICT_LIVENESS;
    bench_end(&sim);
    return failed;
}

static void test_stall__a_leader_whose_log_stands_still_is_found(void)
{
    leads(600);
    CU_ASSERT_FALSE(fails(check_stall));
    leads(610);
    CU_ASSERT_TRUE(fails(check_stall));
}

static void test_stall__one_that_does_not_lead_or_write_or_run_is_not(void)
{
    leads(1000);
    leader->view.serving = false;
    CU_ASSERT_FALSE(fails(check_stall));
    leads(1000);
    leader->disk.committing = 0;
    CU_ASSERT_FALSE(fails(check_stall));
    leads(1000);
    leader->paused = true;
    CU_ASSERT_FALSE(fails(check_stall));
}

static void test_stall__nor_is_one_whose_followers_are_or_just_were_no_better(void)
{
    leads(1000);
    follower->disk.committing = 1;
    CU_ASSERT_FALSE(fails(check_stall));
    leads(1000);
    follower->troubled_ns = sim.now_ns - ms_to_ns(500);
    CU_ASSERT_FALSE(fails(check_stall));
}

static void test_stall__a_leader_that_leaves_to_slow_followers_is_found(void)
{
    for (int slow_ms = 200; slow_ms <= 400; slow_ms += 200) {
        leads(1000);
        sim.swarm.slow_syncs_every_ms = 1000;
        follower->slow_syncs.since_ns = sim.now_ns - ms_to_ns(slow_ms);
        follower->slow_syncs.until_ns = NEVER_NS;
        CU_ASSERT_EQUAL(fails(check_stays), slow_ms == 400);
    }
}

static void test_stall__a_leader_may_stay_after_most_disks_have_hung(void)
{
    leads(1000);
    leader->hung_ns = sim.now_ns;
    CU_ASSERT_TRUE(fails(check_stall));
    leads(1000);
    leader->hung_ns = follower->hung_ns = sim.now_ns;
    CU_ASSERT_FALSE(fails(check_stall));
}

static void test_stall__waiting_is_excused_only_while_a_sick_leader_may_stay(void)
{
    leads(1000);
    leader->hung_ns = follower->hung_ns = sim.now_ns;
    CU_ASSERT_FALSE(stall_excuses_waiting(&sim));
    leader->is_sick = true;
    CU_ASSERT_TRUE(stall_excuses_waiting(&sim));
    sim.now_ns += ms_to_ns(2 * STALL_STAY_MS);
    leader->hung_ns = sim.now_ns;
    CU_ASSERT_FALSE(stall_excuses_waiting(&sim));
    bench_end(&sim);
}

static void test_stall__a_leader_that_leaves_soon_after_most_disks_hung_is_found(void)
{
    for (uint32_t hung_ms = 1000; hung_ms <= 2000; hung_ms += 1000) {
        leads(hung_ms);
        sim.swarm.slow_syncs_every_ms = 1000;
        follower->disk.committing = 1;
        follower->disk_spoke_ns = leader->disk_spoke_ns;
        check_stall(&sim, leader);
        CU_ASSERT_EQUAL(fails(check_stays), hung_ms == 2000);
    }
}

static void test_stall__a_hand_over_among_slow_disks_is_found(void)
{
    for (int slow_count = 1; slow_count <= 2; slow_count++) {
        leads(1000);
        sim.swarm.slow_syncs_every_ms = 1000;
        for (int i = 0; i < slow_count; i++)
            sim.servers[i].slow_syncs.until_ns = NEVER_NS;
        CU_ASSERT_EQUAL(fails(check_hand_over), slow_count == 2);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_stall__a_leader_whose_log_stands_still_is_found),
        TEST(test_stall__one_that_does_not_lead_or_write_or_run_is_not),
        TEST(test_stall__nor_is_one_whose_followers_are_or_just_were_no_better),
        TEST(test_stall__a_leader_that_leaves_to_slow_followers_is_found),
        TEST(test_stall__a_leader_may_stay_after_most_disks_have_hung),
        TEST(test_stall__waiting_is_excused_only_while_a_sick_leader_may_stay),
        TEST(test_stall__a_leader_that_leaves_soon_after_most_disks_hung_is_found),
        TEST(test_stall__a_hand_over_among_slow_disks_is_found),
    };
    return run_suite("sim_check_stall", cases, sizeof cases / sizeof cases[0], argc, argv);
}
