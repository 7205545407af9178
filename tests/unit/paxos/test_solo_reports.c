/* test_solo_reports.c - what a leader concludes from its followers' answers and silence: who keeps
 * up, whether writes have space, whether it stays, and who succeeds it. */
#include <CUnit/CUnit.h>

#include "coordd/paxos/core.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/solo.h"

enum {
    STEP_MS = 50,
    DEAF_MS = LEADER_DEAF_LEASES * PAXOS_LEASE_MS_DEFAULT + 2 * STEP_MS,
    STALLED_MS = (LEADER_STALL_LEASES + 1) * PAXOS_LEASE_MS_DEFAULT,
};

/* What each follower says in its answers. */
static struct report {
    bool silent, low, gap;
    enum fitness fitness;
    uint64_t held, state_bytes_max;
} reports[CLUSTER_MAX];

static void reset_reports(void)
{
    for (int i = 0; i < CLUSTER_MAX; i++)
        reports[i] =
            (struct report){.fitness = FITNESS_COUNTS, .held = paxos_last_slot(solo_core())};
}

static void lead(struct cluster *c)
{
    solo_lead(c);
    reset_reports();
}

/* The following member takes over. No follower has answered it in its term yet. */
static void take_over(void)
{
    solo.ballot = solo_stand();
    solo_say(PEER, (struct message){.kind = MESSAGE_PROMISE,
                                    .ballot = solo.ballot,
                                    .chosen = solo.chosen,
                                    .done = true});
    solo_run(1);
    reset_reports();
}

static void answer(int from)
{
    solo_say(from, (struct message){.kind = MESSAGE_ACCEPTED,
                                    .ballot = solo.ballot,
                                    .round = paxos_round(solo_core()),
                                    .granted = true,
                                    .held = reports[from].held,
                                    .low = reports[from].low,
                                    .gap = reports[from].gap,
                                    .fitness = reports[from].fitness,
                                    .state_bytes_max = reports[from].state_bytes_max});
}

/* Lets time pass while the followers answer, for as long as the member leads. */
static void run(int ms)
{
    for (int t = 0; t < ms && paxos_role(solo_core()) == PAXOS_LEADER; t += STEP_MS) {
        solo_run(STEP_MS);
        for (int i = 0; i < solo.cluster->count; i++)
            if (i != SELF && !reports[i].silent)
                answer(i);
    }
}

static void follow(int ms)
{
    for (int t = 0; t < ms; t += STEP_MS) {
        solo_say(PEER, solo_accept());
        solo_run(STEP_MS);
    }
}

static void propose(void)
{
    CU_ASSERT_TRUE_FATAL(cluster_propose(solo.cluster, SELF, "x"));
    solo_run(1);
}

static void store(int machine)
{
    reports[machine].held = paxos_last_slot(solo_core());
    answer(machine);
}

static struct paxos_peer seen(int machine)
{
    struct paxos_peer peer;

    paxos_peer(solo_core(), (uint32_t)machine + 1, &peer);
    return peer;
}

/* Hands over, and returns the machine that the member has named. */
static int heir(void)
{
    solo_step((struct paxos_event){.kind = PAXOS_EVENT_HAND_OVER});
    return (int)solo_expect(PEER, MESSAGE_RELINQUISH)->number - 1;
}

/* ---- who keeps up ---- */

static void test_reports__a_follower_is_shown_as_behind_by_the_slots_that_it_lacks(void)
{
    lead(cluster_new(3));
    for (uint64_t slots = 1; slots <= 3; slots++) {
        propose();
        store(PEER);
        CU_ASSERT_EQUAL(seen(OTHER).behind, slots);
        CU_ASSERT_EQUAL(seen(PEER).behind, 0);
    }
    solo_end();
}

static void test_reports__a_follower_that_is_low_on_space_is_ready_while_it_stores(void)
{
    lead(cluster_new(3));
    reports[OTHER].low = true;
    propose();
    store(OTHER);
    CU_ASSERT_TRUE(seen(OTHER).low && seen(OTHER).ready);
    solo_end();
}

static uint32_t entries_sent(int machine)
{
    uint32_t count = 0;

    for (int k = 0; k < solo.cluster->letters_count; k++)
        if (solo.cluster->letters[k].to == machine)
            count += solo.cluster->letters[k].message.entries_count;
    return count;
}

static void test_reports__a_follower_that_stores_nothing_is_sent_one_entry_at_a_time(void)
{
    lead(cluster_new(3));
    for (int i = 0; i < 3; i++) {
        propose();
        store(PEER);
    }
    run(2 * STEP_MS);
    solo_run(2 * FLOW_RESEND_MS);
    CU_ASSERT_EQUAL(entries_sent(OTHER), 1);
    solo_end();
}

static void test_reports__one_slow_write_is_not_held_against_a_follower_for_ever(void)
{
    lead(cluster_new(3));
    propose();
    store(PEER);
    run(2 * PAXOS_LEASE_MS_DEFAULT);
    store(OTHER);
    CU_ASSERT_TRUE(seen(OTHER).lags);
    run(STALL_SLOW_MS);
    CU_ASSERT_FALSE(seen(OTHER).lags);
    solo_end();
}

static void test_reports__a_linked_follower_is_silent_since_its_last_answer(void)
{
    enum { SILENT_MS = 3000 };

    lead(cluster_new(3));
    run(1000);
    reports[OTHER].silent = true;
    run(SILENT_MS);
    CU_ASSERT(seen(OTHER).silent_ns >= ms_to_ns(SILENT_MS));
    CU_ASSERT(seen(OTHER).silent_ns <= ms_to_ns(SILENT_MS + 2 * STEP_MS));
    solo_end();
}

/* After a partition the links return one by one, so the new leader first waits for that. */
static void test_reports__a_new_leader_counts_an_earlier_absence_only_after_a_while(void)
{
    enum { AWAY_MS = 3000 };

    solo_follow(cluster_new(3));
    follow(1000);
    solo_link(OTHER, false);
    follow(AWAY_MS);
    solo_link(OTHER, false); /* an attempt to connect has failed */
    take_over();
    reports[OTHER].silent = true;
    run(STEP_MS);
    CU_ASSERT(seen(OTHER).silent_ns <= ms_to_ns(2 * STEP_MS));
    run(AWAY_MS);
    CU_ASSERT(seen(OTHER).silent_ns >= ms_to_ns(2 * AWAY_MS));
    CU_ASSERT(seen(OTHER).silent_ns <= ms_to_ns(2 * AWAY_MS + 2 * STEP_MS));
    solo_end();
}

/* ---- space ---- */

static void test_reports__a_follower_without_a_link_or_an_answer_has_no_space(void)
{
    for (int linked = 0; linked <= 1; linked++) {
        lead(cluster_new(3));
        reports[PEER].low = true;
        run(STEP_MS);
        CU_ASSERT_FALSE(paxos_short_of_space(solo_core()));
        reports[OTHER].silent = true;
        if (linked)
            run(DEAF_MS);
        else
            solo_link(OTHER, false);
        CU_ASSERT_TRUE(paxos_short_of_space(solo_core()));
        solo_end();
    }
}

static void test_reports__the_disk_and_the_memory_of_a_learner_refuse_no_write(void)
{
    struct cluster *c = cluster_new_at(3, LEVEL_LATEST);
    int leader = leader_of(c);

    cluster_run(c, 2 * STEP_MS);
    int learner = cluster_join(c, leader);

    lead(c);
    reports[learner].low = true;
    reports[learner].state_bytes_max = 1000;
    run(STEP_MS);
    CU_ASSERT_TRUE(seen(learner).low);
    CU_ASSERT_EQUAL(paxos_state_bytes_max(solo_core()), 0);
    solo_link(PEER, false);
    solo_link(OTHER, false);
    CU_ASSERT_FALSE(paxos_short_of_space(solo_core()));
    solo_end();
}

static void test_reports__a_leader_that_was_low_before_its_term_does_not_yield_at_once(void)
{
    solo_follow(cluster_new(3));
    solo_step((struct paxos_event){.kind = PAXOS_EVENT_SPACE, .low = true});
    follow(LOW_YIELD_MS);
    take_over();
    run(2 * STEP_MS);
    CU_ASSERT_FALSE(paxos_should_yield(solo_core()));
    run(LOW_YIELD_MS);
    CU_ASSERT_TRUE(paxos_should_yield(solo_core()));
    solo_end();
}

static void test_reports__a_low_leader_yields_to_no_follower_whose_disk_hangs_or_is_low(void)
{
    lead(cluster_new(5));
    solo_step((struct paxos_event){.kind = PAXOS_EVENT_SPACE, .low = true});
    run(LOW_YIELD_MS);
    CU_ASSERT_TRUE(paxos_should_yield(solo_core()));
    for (int i = 0; i < 5; i++)
        reports[i].fitness = FITNESS_DISK_HUNG;
    run(STEP_MS);
    CU_ASSERT_FALSE(paxos_should_yield(solo_core()));
    reports[OTHER].fitness = FITNESS_COUNTS;
    reports[OTHER].low = true;
    run(STEP_MS);
    CU_ASSERT_FALSE(paxos_should_yield(solo_core()));
    solo_end();
}

/* ---- staying ---- */

static void test_reports__one_hung_disk_and_an_outdated_report_are_no_stall_of_the_cell(void)
{
    lead(cluster_new(3));
    reports[PEER].fitness = FITNESS_DISK_HUNG;
    run(STEP_MS);
    CU_ASSERT_FALSE(paxos_election_would_wait(solo_core()));
    reports[PEER].silent = true;
    run(DEAF_MS);
    reports[OTHER].fitness = FITNESS_DISK_HUNG;
    run(STEP_MS);
    CU_ASSERT_FALSE(paxos_stays_after_stall(solo_core()));
    solo_end();
}

/* The followers answer, but no entry reaches them. */
static void get_nothing_chosen(void)
{
    propose();
    reports[PEER].gap = reports[OTHER].gap = true;
}

static void test_reports__a_leader_that_gets_nothing_chosen_names_an_heir(void)
{
    const struct message *sent = NULL;

    lead(cluster_new(3));
    get_nothing_chosen();
    run(STALLED_MS - 2 * PAXOS_LEASE_MS_DEFAULT);
    for (int ms = 0; sent == NULL; ms++) {
        CU_ASSERT_FATAL(ms < STALLED_MS);
        solo_run(1);
        sent = solo_sent(PEER, MESSAGE_RELINQUISH);
        for (int i = PEER; i <= OTHER && sent == NULL; i += OTHER - PEER) {
            answer(i);
            sent = solo_sent(PEER, MESSAGE_RELINQUISH);
        }
    }
    CU_ASSERT_NOT_EQUAL(sent->number, 0);
    solo_end();
}

static void test_reports__after_most_disks_have_hung_a_leader_gets_time_to_recover(void)
{
    lead(cluster_new(3));
    reports[PEER].fitness = reports[OTHER].fitness = FITNESS_DISK_HUNG;
    run(STEP_MS);
    reset_reports();
    get_nothing_chosen();
    run(STALLED_MS);
    CU_ASSERT_EQUAL(paxos_role(solo_core()), PAXOS_LEADER);
    solo_end();
}

/* ---- the heir ---- */

static void test_reports__a_follower_with_space_is_preferred_to_one_with_a_longer_log(void)
{
    lead(cluster_new(3));
    reports[PEER].low = true;
    propose();
    store(PEER);
    CU_ASSERT_EQUAL(heir(), OTHER);
    solo_end();
}

static void test_reports__a_low_follower_is_preferred_to_a_hung_one_and_to_an_unheard_one(void)
{
    for (int heard = 0; heard <= 1; heard++) {
        solo_follow(cluster_new(3));
        take_over();
        reports[PEER].low = true;
        reports[OTHER].fitness = FITNESS_DISK_HUNG;
        reports[OTHER].silent = !heard;
        run(STEP_MS);
        CU_ASSERT_EQUAL(heir(), PEER);
        solo_end();
    }
}

static void test_reports__a_much_nearer_follower_is_preferred_to_one_with_a_longer_log(void)
{
    solo_follow(cluster_new(3));
    take_over();
    answer(OTHER);
    propose();
    solo_run(20);
    store(PEER);
    CU_ASSERT_EQUAL(heir(), OTHER);
    solo_end();
}

/* A process that has just started neither grants nor stands. */
static void test_reports__a_follower_on_a_new_link_is_no_heir_until_it_has_granted(void)
{
    lead(cluster_new(3));
    solo_link(OTHER, false);
    solo_link(OTHER, true);
    CU_ASSERT_PTR_NOT_NULL(paxos_why_no_heir(solo_core(), OTHER + 1));
    run(STEP_MS);
    CU_ASSERT_PTR_NULL(paxos_why_no_heir(solo_core(), OTHER + 1));
    solo_end();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_reports__a_follower_is_shown_as_behind_by_the_slots_that_it_lacks),
        TEST(test_reports__a_follower_that_is_low_on_space_is_ready_while_it_stores),
        TEST(test_reports__a_follower_that_stores_nothing_is_sent_one_entry_at_a_time),
        TEST(test_reports__one_slow_write_is_not_held_against_a_follower_for_ever),
        TEST(test_reports__a_linked_follower_is_silent_since_its_last_answer),
        TEST(test_reports__a_new_leader_counts_an_earlier_absence_only_after_a_while),
        TEST(test_reports__a_follower_without_a_link_or_an_answer_has_no_space),
        TEST(test_reports__the_disk_and_the_memory_of_a_learner_refuse_no_write),
        TEST(test_reports__a_leader_that_was_low_before_its_term_does_not_yield_at_once),
        TEST(test_reports__a_low_leader_yields_to_no_follower_whose_disk_hangs_or_is_low),
        TEST(test_reports__one_hung_disk_and_an_outdated_report_are_no_stall_of_the_cell),
        TEST(test_reports__a_leader_that_gets_nothing_chosen_names_an_heir),
        TEST(test_reports__after_most_disks_have_hung_a_leader_gets_time_to_recover),
        TEST(test_reports__a_follower_with_space_is_preferred_to_one_with_a_longer_log),
        TEST(test_reports__a_low_follower_is_preferred_to_a_hung_one_and_to_an_unheard_one),
        TEST(test_reports__a_much_nearer_follower_is_preferred_to_one_with_a_longer_log),
        TEST(test_reports__a_follower_on_a_new_link_is_no_heir_until_it_has_granted),
    };

    return run_suite("solo_reports", cases, sizeof cases / sizeof cases[0], argc, argv);
}
