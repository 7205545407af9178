/* test_leaving.c - however a leader goes, its successor does not wait for a lease. */
#include <CUnit/CUnit.h>

#include "tests/support/runner.h"
#include "tests/unit/paxos/cluster.h"

enum {
    MEMBERS = 5,
    PATIENCE_MS = 20 * 1000,
    SETTLE_MS = 1000,
    SOON_MS = PAXOS_LEASE_MS_DEFAULT / 3
};

static struct cluster *c;
static int old;

static void found(void)
{
    c = cluster_new(MEMBERS);
    old = cluster_leader(c, PATIENCE_MS);
    CU_ASSERT_TRUE_FATAL(old >= 0);
    cluster_run(c, SETTLE_MS);
}

static int follower(int k)
{
    return (old + 1 + k) % MEMBERS;
}

static bool is(int i, enum paxos_role role)
{
    return paxos_role(c->machines[i].paxos) == role;
}

/* As the first `count` followers see it. */
static void set_links(int count, bool up)
{
    for (int k = 0; k < count; k++)
        cluster_step(
            c, follower(k),
            &(struct paxos_event){.kind = PAXOS_EVENT_LINK, .from = (uint32_t)old + 1, .up = up});
}

static void await_step_down(void)
{
    for (int t = 0; t < PATIENCE_MS && is(old, PAXOS_LEADER); t++)
        cluster_run(c, 1);
    CU_ASSERT_FALSE_FATAL(is(old, PAXOS_LEADER));
}

static int followers_in(enum paxos_role role)
{
    int count = 0;

    for (int k = 0; k < MEMBERS - 1; k++)
        count += is(follower(k), role);
    return count;
}

static void stick_disks(bool stuck)
{
    for (int k = 0; k < MEMBERS - 1; k++)
        cluster_disk(c, follower(k), stuck);
}

/* The links return while a candidate writes its ballot, and the leader binds the others again. */
static void test_leaving__a_leader_that_meets_a_higher_ballot_releases_its_followers(void)
{
    found();
    stick_disks(true);
    cluster_isolate(c, old);
    set_links(MEMBERS - 1, false);
    for (int t = 0; t < SOON_MS && followers_in(PAXOS_CANDIDATE) == 0; t++)
        cluster_run(c, 1);
    cluster_heal(c);
    set_links(MEMBERS - 1, true);
    cluster_run(c, SOON_MS);
    CU_ASSERT_TRUE(is(old, PAXOS_LEADER));
    stick_disks(false);
    await_step_down();
    CU_ASSERT_TRUE(cluster_leader(c, SOON_MS) >= 0);
    cluster_free(c);
}

static void test_leaving__a_leader_whose_disk_hangs_releases_its_followers(void)
{
    found();
    cluster_disk(c, old, true);
    CU_ASSERT_TRUE(cluster_propose(c, old, "create /a"));
    await_step_down();
    CU_ASSERT_TRUE(cluster_leader(c, SOON_MS) >= 0);
    cluster_free(c);
}

static void test_leaving__a_leader_of_a_minority_names_no_heir(void)
{
    found();
    uint64_t ballot = paxos_ballot(c->machines[old].paxos);

    c->machines[old].cut_mask = c->machines[follower(0)].cut_mask =
        ~(1u << old | 1u << follower(0));
    await_step_down();
    cluster_run(c, SETTLE_MS);
    CU_ASSERT_EQUAL(paxos_promised(c->machines[follower(0)].paxos), ballot);
    cluster_free(c);
}

static void test_leaving__a_quorum_that_saw_the_links_break_elects_and_a_minority_does_not(void)
{
    for (int seen = 1; seen < MEMBERS; seen++) {
        found();
        cluster_isolate(c, old);
        set_links(seen, false);
        cluster_run(c, SOON_MS);
        CU_ASSERT_EQUAL(followers_in(PAXOS_LEADER), seen > MEMBERS / 2);
        CU_ASSERT_EQUAL(followers_in(PAXOS_CANDIDATE), 0);
        cluster_free(c);
    }
}

static bool may_inherit(int i)
{
    return paxos_why_no_heir(c->machines[old].paxos, (uint32_t)i + 1) == NULL;
}

static void test_leaving__a_dead_silent_or_starting_member_is_no_heir(void)
{
    found();
    cluster_crash(c, follower(0));
    CU_ASSERT_FALSE(may_inherit(follower(0)));
    cluster_isolate(c, follower(1));
    cluster_run(c, PAXOS_LEASE_MS_DEFAULT);
    CU_ASSERT_FALSE(may_inherit(follower(1)));
    cluster_start(c, follower(0));
    cluster_run(c, SOON_MS);
    CU_ASSERT_FALSE(may_inherit(follower(0)));
    cluster_heal(c);
    cluster_run(c, SETTLE_MS);
    for (int k = 0; k < MEMBERS - 1; k++)
        CU_ASSERT_TRUE(may_inherit(follower(k)));
    cluster_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_leaving__a_leader_that_meets_a_higher_ballot_releases_its_followers),
        TEST(test_leaving__a_leader_whose_disk_hangs_releases_its_followers),
        TEST(test_leaving__a_leader_of_a_minority_names_no_heir),
        TEST(test_leaving__a_quorum_that_saw_the_links_break_elects_and_a_minority_does_not),
        TEST(test_leaving__a_dead_silent_or_starting_member_is_no_heir),
    };
    return run_suite("leaving", cases, sizeof cases / sizeof cases[0], argc, argv);
}
