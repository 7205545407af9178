/* test_stall.c - the leader stays if no other would do better, and names an heir that keeps up. */
#include <CUnit/CUnit.h>

#include "coordd/paxos/leader.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/cluster.h"

enum {
    LEASE_MS = PAXOS_LEASE_MS_DEFAULT,
    STALL_MS = LEADER_STALL_LEASES * LEASE_MS,
    SOON_MS = LEASE_MS / 3,
    SYNC_MS = 10 * 1000,
    ALL = 0x1f,
    LEADER = 1, /* masks count from the leader */
};

static struct cluster *c;
static int old;
static uint64_t ballot;

static void found(int members)
{
    c = cluster_new(members);
    old = leader_of(c);
    cluster_run(c, 1000);
    ballot = paxos_ballot(c->machines[old].paxos);
}

static int nth(int k)
{
    return (old + k) % c->count;
}

static void hang(uint32_t mask)
{
    for (int k = 0; k < c->count; k++)
        cluster_disk(c, nth(k), (mask >> k & 1) != 0);
}

/* It has a quorum's grants throughout, and nobody stands. */
static bool stays(int ms)
{
    bool stayed = true;

    for (int t = 0; t < ms; t++) {
        cluster_run(c, 1);
        stayed &= paxos_in_contact(c->machines[old].paxos, c->now_ns);
    }
    for (int i = 0; i < c->count; i++)
        stayed &= c->machines[i].paxos == NULL || paxos_promised(c->machines[i].paxos) == ballot;
    return stayed;
}

/* Only the leader has something to store, as after a checkpoint. */
static void cut_log(void)
{
    cluster_step(c, old,
                 &(struct paxos_event){.kind = PAXOS_EVENT_CUT,
                                       .slot = paxos_applied(c->machines[old].paxos)});
    CU_ASSERT_TRUE(c->machines[old].waiting_count > 0);
}

static void give_work(bool is_idle)
{
    if (is_idle)
        cut_log();
    else
        CU_ASSERT_TRUE(cluster_propose(c, old, "a"));
}

/* Returns the new leader, counted from the old one. */
static int successor_within(int ms)
{
    for (int t = 0; t < ms && paxos_role(c->machines[old].paxos) == PAXOS_LEADER; t++)
        cluster_run(c, 1);
    int leader = cluster_leader(c, SOON_MS);

    CU_ASSERT_TRUE_FATAL(leader >= 0);
    return (leader - old + c->count) % c->count;
}

static void test_stall__the_leader_stays_while_all_disks_hang(void)
{
    for (int is_idle = 0; is_idle < 2; is_idle++) {
        found(5);
        hang(ALL);
        give_work(is_idle);
        CU_ASSERT_TRUE(stays(SYNC_MS));
        hang(0);
        CU_ASSERT_TRUE(cluster_propose(c, old, "b"));
        CU_ASSERT_TRUE(stays(2 * STALL_MS));
        CU_ASSERT_EQUAL(cluster_applied_by(c, "b"), 5);
        cluster_free(c);
    }
}

/* A distant quorum has a wide window, so every round can carry an entry for a long time. */
static void test_stall__it_stays_while_each_round_has_an_entry_that_waits_for_a_sync(void)
{
    enum { ONE_WAY_MS = LEASE_MS / 7, WRITE_MS = 40 };

    c = cluster_new(5);
    c->delay_ms = ONE_WAY_MS;
    old = leader_of(c);
    cluster_run(c, 1000);
    ballot = paxos_ballot(c->machines[old].paxos);
    hang(ALL);
    for (int ms = 0; ms < STALL_MS; ms += WRITE_MS) {
        CU_ASSERT_TRUE_FATAL(cluster_propose(c, old, "a"));
        CU_ASSERT_TRUE_FATAL(stays(WRITE_MS));
    }
    cluster_free(c);
}

static void test_stall__it_stays_exactly_if_no_majority_without_it_can_store(void)
{
    for (uint32_t mask = 1; mask <= ALL; mask++) {
        found(5);
        hang(mask);
        give_work(false);
        CU_ASSERT_EQUAL(stays(2 * STALL_MS), (mask & LEADER) == 0 || mask_count(mask) > 2);
        CU_ASSERT_TRUE(mask_count(mask) > 2 || cluster_leader(c, 1) >= 0);
        cluster_free(c);
    }
}

static void test_stall__a_leader_whose_disk_alone_hangs_goes_after_four_leases(void)
{
    for (int is_idle = 0; is_idle < 2; is_idle++) {
        found(5);
        hang(LEADER);
        give_work(is_idle);
        CU_ASSERT_TRUE(stays(STALL_MS));
        CU_ASSERT_NOT_EQUAL(successor_within(SOON_MS), 0);
        cluster_free(c);
    }
}

/* The followers store a slot long before the leader does, and then the cell is idle. */
/* A restarted server refuses a new leader for one lease. */
static void test_stall__a_member_that_refuses_entries_has_no_slow_disk(void)
{
    found(3);
    cluster_isolate(c, nth(1));
    give_work(false);
    for (int ms = 0; ms < LEASE_MS + SOON_MS; ms++) {
        cluster_run(c, 1);
        cluster_feed(c, nth(1), old, &(struct message){.kind = MESSAGE_REFUSED, .lease = true});
    }
    CU_ASSERT_FALSE(stall_is_slow(c->machines[old].paxos, (uint32_t)nth(1)));
    cluster_free(c);
}

static void test_stall__it_stays_while_slow_syncs_end_at_different_times(void)
{
    found(5);
    give_work(false);
    for (int sync = 0; sync < 8; sync++) {
        hang(ALL);
        CU_ASSERT_TRUE(stays(2 * STALL_MS));
        hang(sync % 4 == 3 ? ALL & ~LEADER : LEADER);
        CU_ASSERT_TRUE(stays(1));
    }
    cluster_free(c);
}

static void test_stall__when_disks_return_one_by_one_the_leader_gets_its_full_time(void)
{
    for (int returns = 0; returns < 2; returns++) {
        found(5);
        give_work(false);
        for (uint32_t mask = ALL; mask > 3; mask >>= 1) {
            hang(mask);
            CU_ASSERT_TRUE(stays(2 * STALL_MS));
        }
        hang(3);
        CU_ASSERT_TRUE(stays(STALL_STAY_MS + STALL_MS - SOON_MS));
        if (returns) {
            hang(0);
            CU_ASSERT_TRUE(stays(2 * STALL_MS));
        } else {
            CU_ASSERT_TRUE(successor_within(2 * SOON_MS) > 1);
        }
        cluster_free(c);
    }
}

/* The followers store a few writes quickly, and then all disks are slow again. */
static void test_stall__it_stays_through_quick_writes_among_slow_ones(void)
{
    found(5);
    for (int round = 0; round < 3; round++) {
        hang(ALL);
        give_work(false);
        CU_ASSERT_TRUE(stays(STALL_MS));
        hang(LEADER);
        for (int write = 0; write < 4; write++) {
            CU_ASSERT_TRUE(stays(STALL_MS));
            CU_ASSERT_TRUE_FATAL(cluster_propose(c, old, "b"));
        }
    }
    cluster_free(c);
}

static void test_stall__a_short_or_old_stall_or_one_of_a_minority_keeps_no_leader(void)
{
    static const struct {
        uint32_t mask;
        int hang_ms, calm_ms;
    } earlier[] = {{ALL, 2 * LEASE_MS, 0}, {ALL, SYNC_MS, STALL_STAY_MS}, {6, SYNC_MS, 0}};

    for (size_t i = 0; i < sizeof earlier / sizeof earlier[0]; i++) {
        found(5);
        hang(earlier[i].mask);
        give_work(false);
        cluster_run(c, earlier[i].hang_ms);
        hang(0);
        cluster_run(c, earlier[i].calm_ms + SOON_MS);
        give_work(false);
        cluster_run(c, SOON_MS);
        hang(LEADER);
        give_work(false);
        CU_ASSERT_NOT_EQUAL(successor_within(STALL_MS + SOON_MS), 0);
        cluster_free(c);
    }
}

static void test_stall__a_dead_member_would_not_do_better_but_one_that_others_reach_would(void)
{
    found(3);
    cluster_crash(c, nth(2));
    hang(LEADER);
    give_work(false);
    CU_ASSERT_TRUE(stays(SYNC_MS));
    cluster_free(c);

    found(3);
    c->machines[old].cut_mask = 1u << nth(2);
    cluster_step(c, old, &(struct paxos_event){.kind = PAXOS_EVENT_LINK, .from = nth(2) + 1u});
    hang(LEADER);
    give_work(false);
    cluster_run(c, STALL_MS + 3 * LEASE_MS);
    CU_ASSERT_NOT_EQUAL(successor_within(0), 0);
    cluster_free(c);
}

/* ---- the heir ---- */

static const char *why_no_heir(int k)
{
    return paxos_why_no_heir(c->machines[old].paxos, (uint32_t)nth(k) + 1);
}

static int heir(void)
{
    cluster_step(c, old, &(struct paxos_event){.kind = PAXOS_EVENT_HAND_OVER});
    return successor_within(0);
}

static void test_stall__a_member_whose_disk_hangs_is_no_heir(void)
{
    found(5);
    hang(1 << 1);
    give_work(false);
    cluster_run(c, 2 * LEASE_MS);
    CU_ASSERT_PTR_NOT_NULL(why_no_heir(1));
    CU_ASSERT_PTR_NULL(why_no_heir(2));
    hang(0);
    cluster_run(c, SOON_MS);
    CU_ASSERT_PTR_NULL(why_no_heir(1));
    cluster_free(c);
}

/* Each has the whole log in the end, so only its slow write tells it from the others. */
static void test_stall__the_heir_is_a_member_whose_last_write_was_quick(void)
{
    for (int quick = 1; quick < 5; quick++) {
        found(5);
        hang(ALL & ~LEADER & ~(1u << quick));
        give_work(false);
        cluster_run(c, 2 * LEASE_MS);
        hang(0);
        cluster_run(c, LEASE_MS);
        CU_ASSERT_EQUAL(heir(), quick);
        cluster_free(c);
    }
}

static int keeps_up;

static bool others_say_that_they_lag(struct cluster *cluster, struct letter *l)
{
    (void)cluster;
    if (l->message.kind == MESSAGE_ACCEPTED && l->from != nth(keeps_up))
        l->message.fitness = FITNESS_BEHIND;
    return false;
}

static void test_stall__the_heir_is_a_member_that_does_not_lag(void)
{
    for (keeps_up = 1; keeps_up < 5; keeps_up++) {
        found(5);
        c->intercept = others_say_that_they_lag;
        cluster_run(c, LEASE_MS);
        CU_ASSERT_EQUAL(heir(), keeps_up);
        cluster_free(c);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_stall__the_leader_stays_while_all_disks_hang),
        TEST(test_stall__it_stays_while_each_round_has_an_entry_that_waits_for_a_sync),
        TEST(test_stall__it_stays_exactly_if_no_majority_without_it_can_store),
        TEST(test_stall__a_leader_whose_disk_alone_hangs_goes_after_four_leases),
        TEST(test_stall__a_member_that_refuses_entries_has_no_slow_disk),
        TEST(test_stall__it_stays_while_slow_syncs_end_at_different_times),
        TEST(test_stall__when_disks_return_one_by_one_the_leader_gets_its_full_time),
        TEST(test_stall__it_stays_through_quick_writes_among_slow_ones),
        TEST(test_stall__a_short_or_old_stall_or_one_of_a_minority_keeps_no_leader),
        TEST(test_stall__a_dead_member_would_not_do_better_but_one_that_others_reach_would),
        TEST(test_stall__a_member_whose_disk_hangs_is_no_heir),
        TEST(test_stall__the_heir_is_a_member_whose_last_write_was_quick),
        TEST(test_stall__the_heir_is_a_member_that_does_not_lag),
    };

    return run_suite("stall", cases, sizeof cases / sizeof cases[0], argc, argv);
}
