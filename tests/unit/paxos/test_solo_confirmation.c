/* test_solo_confirmation.c - who confirms a copied directory, and what a confirmation changes. */
#include <CUnit/CUnit.h>

#include "coordd/paxos/rollback.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/solo.h"

static void start_on_a_copy(uint32_t level)
{
    solo_follow(cluster_new_at(3, level));
    solo.machine->copied = true;
    solo_restart();
}

static bool votes(void)
{
    solo_say(PEER, solo_accept());
    return solo_sent(PEER, MESSAGE_ACCEPTED) != NULL;
}

static void hear_both_peers(void)
{
    solo_say(OTHER, (struct message){.kind = MESSAGE_PROBED});
    CU_ASSERT_FALSE(votes());
    solo_run(ROLLBACK_CONFIRM_MS + 1);
}

/* The newcomer and the original may have been a quorum (C20). */
static void test_confirmation__a_removed_member_does_not_confirm_for_its_successor(void)
{
    start_on_a_copy(LEVEL_LATEST);
    struct cell_config list = solo_next_list(solo.chosen + 1);

    list.members[OTHER] =
        (struct cell_member){.id = list.next_id++, .role = MEMBER_VOTER, .incarnation = 99};
    solo_hello(OTHER, LEVEL_LATEST, LEVEL_LATEST, NULL);
    solo_say(OTHER, (struct message){.kind = MESSAGE_PROBED});
    solo_hello(PEER, LEVEL_LATEST, LEVEL_LATEST, &list);
    CU_ASSERT_EQUAL_FATAL(paxos_members(solo_core())->version, list.version);
    CU_ASSERT_FALSE(votes());
    solo_run(ROLLBACK_CONFIRM_MS + 1);
    CU_ASSERT_FALSE(votes());
    solo_end();
}

/* It and one peer are a majority (C2), but that peer alone could not confirm it again. */
static void test_confirmation__a_confirmed_copy_votes_after_a_restart_while_a_peer_is_down(void)
{
    start_on_a_copy(LEVEL_LATEST);
    hear_both_peers();
    cluster_crash(solo.cluster, OTHER);
    solo_restart();
    CU_ASSERT_TRUE(votes());
    solo_end();
}

static void test_confirmation__a_confirmed_copy_sleeps_when_it_has_nothing_to_do(void)
{
    start_on_a_copy(LEVEL_LATEST);
    hear_both_peers();
    CU_ASSERT_TRUE(votes());
    solo_run(1);
    CU_ASSERT_TRUE(paxos_wake_at(solo_core()) > solo.cluster->now_ns);
    solo_end();
}

/* Such a directory keeps no row for itself, so only the saved verdict can halt it again (C19). */
static void start_on_a_copy_from_before_the_founding(void)
{
    static struct backup backup;
    struct cluster *c = cluster_new(3);

    cluster_back_up(c, SELF, &backup);
    solo_follow(c);
    cluster_restore(c, SELF, &backup);
    solo.machine->copied = true;
    solo_restart();
    CU_ASSERT_PTR_NULL(solo.machine->halted);
}

static void expect_the_table_to_halt_it_for_good(void)
{
    solo_say(PEER,
             (struct message){.kind = MESSAGE_POSITIONS,
                              .positions = paxos_positions(solo.cluster->machines[PEER].paxos)});
    CU_ASSERT_PTR_NOT_NULL(solo.machine->halted);
    solo_restart();
    CU_ASSERT_PTR_NOT_NULL(solo.machine->halted);
}

static void test_confirmation__a_copy_from_before_the_founding_halts_at_every_later_start(void)
{
    start_on_a_copy_from_before_the_founding();
    expect_the_table_to_halt_it_for_good();
    solo_end();
}

static void test_confirmation__a_copy_that_is_found_old_as_its_wait_ends_is_not_confirmed(void)
{
    start_on_a_copy_from_before_the_founding();
    solo_say(OTHER, (struct message){.kind = MESSAGE_PROBED});
    CU_ASSERT_FALSE(votes());
    solo.cluster->now_ns += ms_to_ns(ROLLBACK_CONFIRM_MS);
    expect_the_table_to_halt_it_for_good();
    solo_end();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_confirmation__a_removed_member_does_not_confirm_for_its_successor),
        TEST(test_confirmation__a_confirmed_copy_votes_after_a_restart_while_a_peer_is_down),
        TEST(test_confirmation__a_confirmed_copy_sleeps_when_it_has_nothing_to_do),
        TEST(test_confirmation__a_copy_from_before_the_founding_halts_at_every_later_start),
        TEST(test_confirmation__a_copy_that_is_found_old_as_its_wait_ends_is_not_confirmed),
    };

    return run_suite("solo_confirmation", cases, sizeof cases / sizeof cases[0], argc, argv);
}
