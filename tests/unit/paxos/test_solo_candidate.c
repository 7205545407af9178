/* test_solo_candidate.c - when a member stands, and which promises it counts. */
#include <CUnit/CUnit.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/solo.h"

static uint64_t ballot;

static void stand(int count, uint32_t level)
{
    solo_follow(cluster_new_at(count, level));
    ballot = solo_stand();
}

static struct message promise(uint64_t chosen, uint32_t chunk, bool done)
{
    return (struct message){
        .kind = MESSAGE_PROMISE, .ballot = ballot, .chosen = chosen, .chunk = chunk, .done = done};
}

static struct message fetched(uint64_t slot, const char *text)
{
    return with_value((struct message){.kind = MESSAGE_FETCHED, .first_slot = slot}, slot,
                      solo.ballot, text);
}

static bool leads(void)
{
    return paxos_role(solo_core()) == PAXOS_LEADER;
}

/* Lets a quorum store what the new leader proposes. Returns whether this value is chosen. */
static bool chooses(const char *text)
{
    CU_ASSERT_TRUE_FATAL(leads());
    solo_acknowledge(PEER);
    solo_acknowledge(OTHER);
    return cluster_applied(solo.cluster, SELF, text);
}

static void test_candidate__the_value_of_the_highest_ballot_wins_in_either_order(void)
{
    for (int newer_first = 0; newer_first <= 1; newer_first++) {
        stand(5, LEVEL_LATEST);
        struct message older =
            with_value(promise(solo.chosen, 0, true), solo.chosen + 1, solo.ballot, "old");
        struct message newer =
            with_value(promise(solo.chosen, 0, true), solo.chosen + 1, solo.ballot + 1, "new");

        solo_say(PEER, newer_first ? newer : older);
        solo_say(OTHER, newer_first ? older : newer);
        CU_ASSERT_TRUE(chooses("new"));
        solo_end();
    }
}

static void test_candidate__a_promise_of_an_earlier_ballot_does_not_count(void)
{
    stand(3, LEVEL_LATEST);
    struct message late = promise(solo.chosen, 0, true);

    late.ballot -= ballot_make(1, 0);
    solo_say(PEER, late);
    CU_ASSERT_FALSE(leads());
    solo_end();
}

/* The promiser has learned more between two sendings. Each sending has lost one chunk. */
static void test_candidate__chunks_of_two_different_promises_are_not_mixed(void)
{
    stand(3, LEVEL_LATEST);
    uint64_t slot = solo.chosen + 1;

    solo_say(PEER, with_value(promise(slot - 2, 0, false), slot - 1, solo.ballot, "known"));
    solo_say(PEER, promise(slot, 1, true));
    CU_ASSERT_EQUAL(paxos_role(solo_core()), PAXOS_CANDIDATE);
    CU_ASSERT_PTR_NULL(solo_sent(PEER, MESSAGE_FETCH));
    solo_say(PEER, promise(slot, 0, true));
    CU_ASSERT_EQUAL(solo_expect(PEER, MESSAGE_FETCH)->last_slot, slot);
    solo_end();
}

static void test_candidate__a_promise_that_lacks_a_chunk_or_a_row_does_not_count(void)
{
    stand(3, LEVEL_LATEST);
    uint64_t chosen = solo.chosen;

    solo_say(PEER, with_value(promise(chosen, 0, false), chosen + 1, solo.ballot, "a"));
    solo_say(PEER, promise(chosen, 2, true));
    CU_ASSERT_FALSE(leads());
    solo_say(PEER, with_value(promise(chosen, 1, true), chosen + 3, solo.ballot, "c"));
    CU_ASSERT_FALSE(leads());
    solo_say(PEER, with_value(promise(chosen, 0, false), chosen + 1, solo.ballot, "a"));
    solo_say(PEER, with_value(promise(chosen, 0, false), chosen + 1, solo.ballot, "a"));
    solo_say(PEER, with_value(promise(chosen, 1, true), chosen + 2, solo.ballot, "b"));
    CU_ASSERT_TRUE(chooses("b"));
    solo_end();
}

static void say_named(uint64_t named_ballot)
{
    struct message m = promise(solo.chosen, 0, true);

    CU_ASSERT_TRUE(message_name(&m, solo.chosen + 1, named_ballot));
    solo_say(OTHER, m);
}

static void test_candidate__a_row_without_its_value_counts_only_if_one_as_good_is_here(void)
{
    stand(3, LEVEL_LATEST);
    say_named(solo.ballot);
    CU_ASSERT_FALSE(leads());
    solo_say(PEER, with_value(promise(solo.chosen, 0, false), solo.chosen + 1, solo.ballot, "a"));
    say_named(solo.ballot + 1);
    CU_ASSERT_FALSE(leads());
    say_named(solo.ballot);
    CU_ASSERT_TRUE(chooses("a"));
    solo_end();
}

static void test_candidate__a_late_fetched_value_does_not_replace_a_quorum_of_promises(void)
{
    stand(3, LEVEL_LATEST);
    solo_say(PEER, fetched(solo.chosen + 1, "a"));
    CU_ASSERT_FALSE(leads());
    solo_end();
}

static void test_candidate__what_was_promised_survives_a_recovery_in_several_pieces(void)
{
    stand(3, LEVEL_LATEST);
    uint64_t chosen = solo.chosen;

    solo_say(PEER, with_value(promise(chosen + 2, 0, true), chosen + 3, solo.ballot, "c"));
    solo_say(PEER, fetched(chosen + 1, "a"));
    solo_run(1);
    solo_say(PEER, fetched(chosen + 1, "a"));
    CU_ASSERT_FALSE(leads());
    solo_say(PEER, fetched(chosen + 2, "b"));
    CU_ASSERT_TRUE(chooses("c"));
    CU_ASSERT_TRUE(cluster_applied(solo.cluster, SELF, "b"));
    solo_end();
}

static void test_candidate__a_full_disk_ends_its_attempt(void)
{
    stand(3, LEVEL_LATEST);
    solo_say(PEER, promise(solo.chosen + 2, 0, true));
    solo.machine->disk_full = true;
    solo_say(PEER, fetched(solo.chosen + 1, "a"));
    solo_run(1);
    CU_ASSERT_EQUAL(paxos_role(solo_core()), PAXOS_FOLLOWER);
    solo_end();
}

/* Its promises are those of the former voters (RC2, RC3). */
static void test_candidate__a_fetched_change_of_voters_ends_its_attempt(void)
{
    for (uint64_t missing = 1; missing <= 2; missing++) {
        stand(3, LEVEL_LATEST);
        uint64_t slot = solo.chosen + 1;
        struct cell_config list = solo_next_list(slot);

        solo_say(PEER, promise(solo.chosen + missing, 0, true));
        solo_say(PEER, with_list((struct message){.kind = MESSAGE_FETCHED, .first_slot = slot},
                                 slot, solo.ballot, &list));
        CU_ASSERT_PTR_NULL(solo_sent(PEER, MESSAGE_ACCEPT));
        CU_ASSERT_EQUAL(paxos_last_slot(solo_core()), slot);
        CU_ASSERT_EQUAL(paxos_role(solo_core()), PAXOS_FOLLOWER);
        solo_end();
    }
}

static void test_candidate__a_found_list_of_the_same_voters_does_not_end_its_term(void)
{
    stand(3, LEVEL_LATEST);
    struct cell_config list = solo_next_list(0);

    solo_say(PEER, with_list(promise(solo.chosen, 0, true), solo.chosen + 1, solo.ballot, &list));
    solo_acknowledge(PEER);
    CU_ASSERT_TRUE(paxos_can_propose(solo_core()));
    solo_end();
}

static void test_candidate__a_batch_is_never_read_as_a_member_list(void)
{
    stand(3, LEVEL_LATEST);
    struct cell_config list = solo_next_list(solo.chosen + 1);
    struct message m =
        with_list(promise(solo.chosen, 0, true), solo.chosen + 1, solo.ballot, &list);

    m.entries[0].kind = ENTRY_BATCH;
    solo_say(PEER, m);
    solo_acknowledge(PEER);
    CU_ASSERT_TRUE(paxos_can_propose(solo_core()));
    CU_ASSERT_EQUAL(paxos_members(solo_core())->configuration, 0);
    solo_end();
}

static void test_candidate__it_outbids_the_highest_ballot_that_it_has_heard_of(void)
{
    solo_follow(cluster_new(3));
    uint64_t highest = solo_ballot(OTHER, 1000);

    solo_say(OTHER, (struct message){.kind = MESSAGE_REFUSED, .ballot = highest});
    solo_say(PEER, (struct message){.kind = MESSAGE_REFUSED, .ballot = solo.ballot});
    ballot = solo_stand();
    CU_ASSERT_TRUE(ballot > highest);
    solo_say(OTHER, (struct message){.kind = MESSAGE_REFUSED, .ballot = ballot});
    solo_say(OTHER, (struct message){.kind = MESSAGE_REFUSED, .ballot = highest});
    CU_ASSERT_EQUAL(paxos_role(solo_core()), PAXOS_CANDIDATE);
    solo_say(OTHER, (struct message){.kind = MESSAGE_REFUSED, .ballot = ballot + 1});
    CU_ASSERT_EQUAL(paxos_role(solo_core()), PAXOS_FOLLOWER);
    solo_end();
}

static void test_candidate__it_accepts_no_rivals_bid(void)
{
    stand(3, LEVEL_LATEST);
    solo_say(OTHER, (struct message){.kind = MESSAGE_PROBE, .bid = true});
    CU_ASSERT_TRUE(solo_expect(OTHER, MESSAGE_PROBED)->happy);
    solo_end();
}

/* Returns the number of the member's next Probe. */
static uint64_t await_probe(void)
{
    solo_run(1);
    for (int ms = 0; ms < 2 * PAXOS_LEASE_MS_DEFAULT && solo_sent(OTHER, MESSAGE_PROBE) == NULL;
         ms++)
        solo_run(1);
    return solo_expect(OTHER, MESSAGE_PROBE)->number;
}

/* Whether it bids before it would ask again. */
static bool bids(void)
{
    for (int ms = 0; ms < 100 && solo_sent(OTHER, MESSAGE_PROBE) == NULL; ms++)
        solo_run(1);
    return solo_sent(OTHER, MESSAGE_PROBE) != NULL && solo_sent(OTHER, MESSAGE_PROBE)->bid;
}

static void say_probed(int from, uint64_t number, bool happy, uint64_t promised)
{
    solo_say(from,
             (struct message){
                 .kind = MESSAGE_PROBED, .number = number, .happy = happy, .ballot = promised});
}

static void test_candidate__it_bids_only_if_a_quorum_answers_this_probe_and_no_leader_lives(void)
{
    enum { QUORUM, LATE_ANSWERS, LEADER_LIVES, SUCCESSOR_LIVES, STORIES };

    for (int story = QUORUM; story < STORIES; story++) {
        solo_follow(cluster_new(5));
        uint64_t number = await_probe();

        if (story == LEADER_LIVES)
            say_probed(PEER, number, true, solo.ballot);
        say_probed(4, number, story == SUCCESSOR_LIVES, solo.ballot + (story == SUCCESSOR_LIVES));
        say_probed(3, number - (story == LATE_ANSWERS), false, solo.ballot);
        say_probed(OTHER, number - (story == LATE_ANSWERS), false, solo.ballot);
        CU_ASSERT_EQUAL(bids(), story == QUORUM);
        solo_end();
    }
}

static void test_candidate__an_heir_waits_for_the_leases_from_before_its_restart(void)
{
    solo_follow(cluster_new_at(3, LEVEL_LATEST));
    uint64_t slot = solo.chosen + 1;
    struct cell_config list = solo_next_list(slot);

    solo_restart();
    solo_hello(PEER, LEVEL_LATEST, LEVEL_LATEST, NULL);
    struct message m = solo_accept();

    m.previous_slot = paxos_chosen(solo_core());
    for (uint64_t i = m.previous_slot; i < solo.chosen; i++)
        CU_ASSERT_TRUE(message_add(&m, &solo.machine->log[i]));
    solo_say(PEER, with_list(m, slot, solo.ballot, &list));
    solo_run(1);
    solo_say(PEER, (struct message){.kind = MESSAGE_RELINQUISH,
                                    .ballot = solo.ballot,
                                    .number = SELF + 1,
                                    .chosen = slot});
    CU_ASSERT_EQUAL(paxos_members_applied(solo_core())->configuration, 1);
    CU_ASSERT_EQUAL(paxos_promised(solo_core()), solo.ballot);
    solo_end();
}

static void test_candidate__it_gives_up_at_once_if_what_it_lacks_was_cut(void)
{
    stand(3, LEVEL_LATEST);
    solo_say(PEER, promise(solo.chosen + 2, 0, true));
    solo_say(OTHER, (struct message){.kind = MESSAGE_FETCHED, .checkpoint = solo.chosen});
    CU_ASSERT_EQUAL(paxos_role(solo_core()), PAXOS_CANDIDATE);
    CU_ASSERT_EQUAL(paxos_leader(solo_core()), 0);
    solo_say(PEER, (struct message){.kind = MESSAGE_FETCHED, .checkpoint = solo.chosen + 1});
    CU_ASSERT_EQUAL(paxos_role(solo_core()), PAXOS_FOLLOWER);
    solo_end();
}

static void test_candidate__its_attempt_lasts_while_new_values_arrive(void)
{
    stand(3, LEVEL_LATEST);
    for (uint32_t chunk = 0; chunk < 4; chunk++) {
        solo_run(PAXOS_LEASE_MS_DEFAULT);
        solo_say(PEER, with_value(promise(solo.chosen, chunk, chunk == 3), solo.chosen + 1 + chunk,
                                  solo.ballot, "a"));
    }
    CU_ASSERT_TRUE(leads());
    solo_end();
}

static void test_candidate__after_a_found_change_of_voters_it_stands_again_at_once(void)
{
    stand(3, LEVEL_LATEST);
    struct cell_config list = solo_next_list(solo.chosen + 1);

    solo_say(PEER, with_list(promise(solo.chosen, 0, true), solo.chosen + 1, solo.ballot, &list));
    solo_acknowledge(PEER);
    CU_ASSERT_EQUAL(ballot_configuration(paxos_promised(solo_core())), 1);
    solo_end();
}

static void test_candidate__an_heir_stands_only_when_it_has_applied_the_change(void)
{
    solo_follow(cluster_new_at(3, LEVEL_LATEST));
    solo_say(PEER, (struct message){.kind = MESSAGE_RELINQUISH,
                                    .ballot = solo.ballot,
                                    .number = SELF + 1,
                                    .chosen = solo.chosen + 1});
    CU_ASSERT_EQUAL(paxos_promised(solo_core()), solo.ballot);
    solo_end();
}

/* Its sender may have accepted another bid since. */
static void test_candidate__a_late_answer_to_its_bid_does_not_count(void)
{
    solo_follow(cluster_new(3));
    say_probed(OTHER, await_probe(), false, solo.ballot);
    CU_ASSERT_TRUE_FATAL(bids());
    uint64_t number = solo_expect(OTHER, MESSAGE_PROBE)->number;

    solo.cluster->now_ns += NS_PER_S; /* the process is paused */
    say_probed(OTHER, number, false, solo.ballot);
    CU_ASSERT_EQUAL(paxos_promised(solo_core()), solo.ballot);
    solo_end();
}

static void test_candidate__without_answers_it_keeps_asking_at_a_bounded_interval(void)
{
    solo_follow(cluster_new(3));
    solo_run(3000);
    for (int i = 0; i < 3; i++)
        (void)await_probe();
    solo_end();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_candidate__the_value_of_the_highest_ballot_wins_in_either_order),
        TEST(test_candidate__a_promise_of_an_earlier_ballot_does_not_count),
        TEST(test_candidate__chunks_of_two_different_promises_are_not_mixed),
        TEST(test_candidate__a_promise_that_lacks_a_chunk_or_a_row_does_not_count),
        TEST(test_candidate__a_row_without_its_value_counts_only_if_one_as_good_is_here),
        TEST(test_candidate__a_late_fetched_value_does_not_replace_a_quorum_of_promises),
        TEST(test_candidate__what_was_promised_survives_a_recovery_in_several_pieces),
        TEST(test_candidate__a_full_disk_ends_its_attempt),
        TEST(test_candidate__a_fetched_change_of_voters_ends_its_attempt),
        TEST(test_candidate__a_found_list_of_the_same_voters_does_not_end_its_term),
        TEST(test_candidate__a_batch_is_never_read_as_a_member_list),
        TEST(test_candidate__it_outbids_the_highest_ballot_that_it_has_heard_of),
        TEST(test_candidate__it_accepts_no_rivals_bid),
        TEST(test_candidate__it_bids_only_if_a_quorum_answers_this_probe_and_no_leader_lives),
        TEST(test_candidate__an_heir_waits_for_the_leases_from_before_its_restart),
        TEST(test_candidate__it_gives_up_at_once_if_what_it_lacks_was_cut),
        TEST(test_candidate__its_attempt_lasts_while_new_values_arrive),
        TEST(test_candidate__after_a_found_change_of_voters_it_stands_again_at_once),
        TEST(test_candidate__an_heir_stands_only_when_it_has_applied_the_change),
        TEST(test_candidate__a_late_answer_to_its_bid_does_not_count),
        TEST(test_candidate__without_answers_it_keeps_asking_at_a_bounded_interval),
    };

    return run_suite("solo_candidate", cases, sizeof cases / sizeof cases[0], argc, argv);
}
