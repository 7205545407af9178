/* test_solo_election.c - how soon a member without a leader asks the others again, and when its
 * answers hold up their election. */
#include <CUnit/CUnit.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/paxos/core.h"
#include "libcoord/base/check.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/solo.h"

/* The longest time between two Probes of a member that has had no reason to wait longer. */
enum { PROMPT_MS = PROBE_WINDOW_MS + BACKOFF_MAX_MS + 10 };

static uint64_t asked; /* the number of the last Probe */

/* Lets time pass until the member sends a Probe, and returns that time. */
static int await_probe_ms(void)
{
    int ms = 0;

    do {
        CU_ASSERT_FATAL(++ms < 2000);
        solo_run(1);
    } while (solo_sent(OTHER, MESSAGE_PROBE) == NULL);
    asked = solo_sent(OTHER, MESSAGE_PROBE)->number;
    return ms;
}

static void answer(int from, bool happy)
{
    solo_say(from,
             (struct message){
                 .kind = MESSAGE_PROBED, .number = asked, .ballot = solo.ballot, .happy = happy});
}

/* The member has just sent its Probe, and the answer of this machine completes a quorum. */
static void answer_until_it_bids(int from)
{
    answer(from, false);
    if (solo_sent(OTHER, MESSAGE_PROBE) == NULL)
        (void)await_probe_ms();
    CU_ASSERT_TRUE_FATAL(solo_expect(OTHER, MESSAGE_PROBE)->bid);
    asked = solo_expect(OTHER, MESSAGE_PROBE)->number;
}

static void lose_leader(int members_count)
{
    solo_follow(cluster_new(members_count));
    solo_link(PEER, false);
    asked = solo_expect(OTHER, MESSAGE_PROBE)->number;
}

/* Nobody answers, until the member waits much longer for each answer than it did at first. */
static void ignore_probes(void)
{
    for (int i = 0; i < PATIENCE_DOUBLINGS_MAX; i++)
        (void)await_probe_ms();
    CU_ASSERT_FATAL(await_probe_ms() > 2 * PROMPT_MS);
}

/* Returns whether the member tells a peer that no election is needed. */
static bool objects(void)
{
    solo_say(OTHER, (struct message){.kind = MESSAGE_PROBE, .number = 1});
    return solo_expect(OTHER, MESSAGE_PROBED)->happy;
}

static void promise(uint64_t ballot)
{
    solo_say(OTHER,
             (struct message){
                 .kind = MESSAGE_PROMISE, .ballot = ballot, .chosen = solo.chosen, .done = true});
    CU_ASSERT_EQUAL_FATAL(paxos_role(solo_core()), PAXOS_LEADER);
}

static void depose(void)
{
    solo_say(OTHER, (struct message){.kind = MESSAGE_REFUSED, .ballot = solo_ballot(OTHER, 9)});
    CU_ASSERT_EQUAL_FATAL(paxos_role(solo_core()), PAXOS_FOLLOWER);
}

/* ---- asking ---- */

static void test_election__one_follower_that_has_not_noticed_the_loss_does_not_end_the_poll(void)
{
    lose_leader(5);
    answer(OTHER, true);
    answer(OTHER + 1, false);
    answer_until_it_bids(OTHER + 2);
    solo_end();
}

static void test_election__a_member_that_all_have_turned_down_asks_again_soon(void)
{
    for (int bids = 0; bids <= 1; bids++) {
        lose_leader(3);
        ignore_probes();
        if (bids)
            answer_until_it_bids(OTHER);
        answer(OTHER, true);
        CU_ASSERT(await_probe_ms() <= PROMPT_MS);
        solo_end();
    }
}

static void test_election__silent_members_do_not_slow_the_polls_while_one_still_follows(void)
{
    lose_leader(5);
    for (int i = 0; i <= PATIENCE_DOUBLINGS_MAX; i++) {
        answer(OTHER, true);
        CU_ASSERT(await_probe_ms() <= 2 * PROMPT_MS);
    }
    solo_end();
}

static void test_election__a_member_whose_bids_are_answered_slowly_stands_in_the_end(void)
{
    lose_leader(3);
    for (int i = 0; i < PATIENCE_DOUBLINGS_MAX; i++) {
        answer_until_it_bids(OTHER);
        (void)await_probe_ms();
    }
    answer_until_it_bids(OTHER);
    solo_run(2 * PROMPT_MS);
    answer(OTHER, false);
    CU_ASSERT_EQUAL(paxos_role(solo_core()), PAXOS_CANDIDATE);
    solo_end();
}

static void test_election__a_slow_election_does_not_slow_the_next_one(void)
{
    for (int wins = 0; wins <= 1; wins++) {
        lose_leader(3);
        ignore_probes();
        if (wins) {
            answer_until_it_bids(OTHER);
            answer(OTHER, false);
            solo_run(1);
            promise(paxos_promised(solo_core()));
            depose();
        } else {
            solo_link(PEER, true);
            solo_say(PEER, solo_accept());
        }
        (void)await_probe_ms();
        CU_ASSERT(await_probe_ms() <= PROMPT_MS);
        solo_end();
    }
}

/* ---- answering ---- */

static void test_election__the_loser_of_two_crossing_bids_leaves_the_field_to_the_winner(void)
{
    lose_leader(3);
    answer_until_it_bids(OTHER);
    solo_link(PEER, true);
    solo_say(PEER, (struct message){.kind = MESSAGE_PROBE, .number = 1, .bid = true});
    CU_ASSERT_FALSE(solo_expect(PEER, MESSAGE_PROBED)->happy);
    answer(OTHER, true);
    CU_ASSERT_TRUE(objects());
    solo_end();
}

static void test_election__a_new_leader_objects_before_its_first_grant_and_not_once_deposed(void)
{
    solo_follow(cluster_new(3));
    promise(solo_stand());
    CU_ASSERT_TRUE(objects());
    depose();
    CU_ASSERT_FALSE(objects());
    solo_end();
}

static void test_election__a_stopping_follower_does_not_object(void)
{
    lose_leader(3);
    solo_step((struct paxos_event){.kind = PAXOS_EVENT_STOP});
    CU_ASSERT_FALSE(objects());
    solo_end();
}

static void test_election__a_large_promise_to_one_candidate_does_not_delay_that_to_the_next(void)
{
    enum { VALUE_BYTES = 100 * PROMISE_BYTES_PER_MS };
    char *large = check_calloc(1, VALUE_BYTES + 1);

    memset(large, 'x', VALUE_BYTES);
    solo_follow(cluster_new(3));
    solo_say(PEER, with_value(solo_accept(), solo.chosen + 1, solo.ballot, large));
    solo_run(1);
    solo_say(PEER, (struct message){.kind = MESSAGE_RELINQUISH, .ballot = solo.ballot});
    for (int i = PEER; i <= OTHER; i += OTHER - PEER) {
        solo_say(i, (struct message){.kind = MESSAGE_PREPARE,
                                     .ballot = solo_ballot(i, 1),
                                     .first_slot = solo.chosen + 1});
        solo_run(1);
        CU_ASSERT_PTR_NOT_NULL(solo_sent(i, MESSAGE_PROMISE));
    }
    solo_end();
    free(large);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_election__one_follower_that_has_not_noticed_the_loss_does_not_end_the_poll),
        TEST(test_election__a_member_that_all_have_turned_down_asks_again_soon),
        TEST(test_election__silent_members_do_not_slow_the_polls_while_one_still_follows),
        TEST(test_election__a_member_whose_bids_are_answered_slowly_stands_in_the_end),
        TEST(test_election__a_slow_election_does_not_slow_the_next_one),
        TEST(test_election__the_loser_of_two_crossing_bids_leaves_the_field_to_the_winner),
        TEST(test_election__a_new_leader_objects_before_its_first_grant_and_not_once_deposed),
        TEST(test_election__a_stopping_follower_does_not_object),
        TEST(test_election__a_large_promise_to_one_candidate_does_not_delay_that_to_the_next),
    };

    return run_suite("solo_election", cases, sizeof cases / sizeof cases[0], argc, argv);
}
