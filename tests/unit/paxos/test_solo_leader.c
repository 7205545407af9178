/* test_solo_leader.c - which answers a leader counts, and what it sends. */
#include <CUnit/CUnit.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/paxos/leader.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/solo.h"

static struct message accepted(uint64_t held)
{
    return (struct message){.kind = MESSAGE_ACCEPTED,
                            .ballot = solo.ballot,
                            .held = held,
                            .round = paxos_round(solo_core())};
}

static void choose(const char *text)
{
    CU_ASSERT_TRUE_FATAL(cluster_propose(solo.cluster, SELF, text));
    solo_acknowledge(PEER);
    CU_ASSERT_TRUE_FATAL(cluster_applied(solo.cluster, SELF, text));
}

static void short_memory(struct paxos_config *config)
{
    config->log_keep_entries = 1;
}

/* An answer to a round from before the read began does not show who led afterwards. */
static void test_leader__a_read_by_quorum_gets_a_round_of_its_own(void)
{
    solo_lead(cluster_new(3));
    solo_step((struct paxos_event){.kind = PAXOS_EVENT_ROUND});
    struct message earlier = accepted(solo.chosen);

    solo_step((struct paxos_event){.kind = PAXOS_EVENT_ROUND});
    uint64_t round = paxos_round(solo_core());

    solo_say(PEER, earlier);
    CU_ASSERT_FALSE(paxos_round_answered(solo_core(), round));
    solo_say(PEER, accepted(solo.chosen));
    CU_ASSERT_TRUE(paxos_round_answered(solo_core(), round));
    solo_step((struct paxos_event){.kind = PAXOS_EVENT_HAND_OVER});
    CU_ASSERT_FALSE(paxos_round_answered(solo_core(), round));
    solo_end();
}

static void test_leader__a_grant_for_a_forgotten_round_gives_no_lease(void)
{
    solo_lead(cluster_new(3));
    struct message late = accepted(solo.chosen);

    solo_run(PAXOS_LEASE_MS_DEFAULT + 1);
    while (paxos_round(solo_core()) < late.round + LEADER_ROUNDS)
        solo_step((struct paxos_event){.kind = PAXOS_EVENT_ROUND});
    late.granted = true;
    solo_say(PEER, late);
    CU_ASSERT_TRUE(paxos_established(solo_core()));
    CU_ASSERT_FALSE(paxos_lease_valid(solo_core(), solo.cluster->now_ns));
    CU_ASSERT_EQUAL(paxos_fitness(solo_core(), solo.cluster->now_ns), FITNESS_NO_LEADER);
    solo_end();
}

/* Near followers can confirm that many while the answer of a distant one is on its way. */
static void test_leader__readers_rounds_do_not_make_it_forget_an_earlier_one(void)
{
    solo_lead(cluster_new(3));
    solo_step((struct paxos_event){.kind = PAXOS_EVENT_ROUND});
    struct message late = accepted(solo.chosen);

    while (paxos_round(solo_core()) < late.round + 2 * LEADER_ROUNDS)
        solo_step((struct paxos_event){.kind = PAXOS_EVENT_CONFIRM});
    solo_say(PEER, late);
    CU_ASSERT_TRUE(paxos_round_answered(solo_core(), late.round));
    CU_ASSERT_FALSE(paxos_round_answered(solo_core(), late.round + 1));
    solo_end();
}

static void test_leader__a_clock_that_falls_back_does_not_lengthen_the_lease(void)
{
    solo_lead(cluster_new(3));
    paxos_set_clock_lead(solo_core(), NS_PER_MS);
    int64_t until_ns = paxos_lease_until(solo_core());

    paxos_set_clock_lead(solo_core(), 0);
    CU_ASSERT_EQUAL(paxos_lease_until(solo_core()), until_ns);
    solo_end();
}

/* The follower has installed the snapshot of a later leader. */
static void test_leader__a_slot_that_it_has_not_proposed_yet_is_not_acknowledged(void)
{
    solo_lead(cluster_new(3));
    solo_say(PEER, accepted(solo.chosen + 1));
    CU_ASSERT_TRUE(cluster_propose(solo.cluster, SELF, "x"));
    solo_run(2);
    CU_ASSERT_EQUAL(paxos_chosen(solo_core()), solo.chosen);
    solo_end();
}

static void test_leader__neither_an_old_refusal_nor_a_prepare_ends_a_term_with_a_quorum(void)
{
    solo_lead(cluster_new(3));
    solo_say(OTHER, (struct message){.kind = MESSAGE_REFUSED, .ballot = solo.ballot});
    solo_say(OTHER, (struct message){
                        .kind = MESSAGE_REFUSED, .ballot = solo_ballot(OTHER, 1), .lease = true});
    solo_say(OTHER, (struct message){.kind = MESSAGE_PREPARE,
                                     .ballot = solo_ballot(OTHER, 1),
                                     .first_slot = solo.chosen + 1});
    CU_ASSERT_TRUE(paxos_established(solo_core()));
    solo_end();
}

static void test_leader__with_a_full_disk_it_hands_over(void)
{
    solo_lead(cluster_new(3));
    solo.machine->disk_full = true;
    CU_ASSERT_TRUE(cluster_propose(solo.cluster, SELF, "x"));
    solo_run(1);
    CU_ASSERT_NOT_EQUAL(solo_expect(PEER, MESSAGE_RELINQUISH)->number, 0);
    solo_end();
}

static void test_leader__no_more_than_its_window_is_outstanding(void)
{
    solo_lead(cluster_new(3));
    while (cluster_propose(solo.cluster, SELF, "x"))
        ;
    CU_ASSERT_EQUAL(paxos_outstanding(solo_core()), paxos_window(solo_core()));
    solo_end();
}

static void test_leader__a_follower_that_lost_the_last_slot_of_the_snapshot_goes_on_behind_it(void)
{
    solo_lead(cluster_new(3));
    struct message gap = accepted(solo.chosen - 1);

    solo_step((struct paxos_event){.kind = PAXOS_EVENT_CUT, .slot = solo.chosen});
    gap.gap = true;
    solo_say(OTHER, gap);
    CU_ASSERT_EQUAL(solo_expect(OTHER, MESSAGE_FETCHED)->checkpoint, solo.chosen);
    solo_say(OTHER, accepted(solo.chosen)); /* it has installed the snapshot */
    CU_ASSERT_TRUE(cluster_propose(solo.cluster, SELF, "x"));
    CU_ASSERT_EQUAL(solo_expect(OTHER, MESSAGE_ACCEPT)->entries_count, 1);
    solo_end();
}

/* The cluster checks that the entries of each message follow each other. */
static void test_leader__an_entry_that_fills_a_message_is_sent_alone_and_in_its_turn(void)
{
    char *large = check_calloc(1, MESSAGE_VALUES_BYTES_MAX + 2);

    memset(large, 'x', MESSAGE_VALUES_BYTES_MAX + 1);
    for (int from_disk = 0; from_disk <= 1; from_disk++) {
        solo_lead(cluster_new_with(3, LEVEL_LATEST, from_disk ? short_memory : NULL));
        struct message fetch = {
            .kind = MESSAGE_FETCH, .first_slot = solo.chosen + 1, .last_slot = solo.chosen + 3};

        solo_link(OTHER, false);
        choose("before");
        choose(large);
        choose("behind");
        choose("last");
        solo_say(PEER, fetch);
        CU_ASSERT_EQUAL(solo_expect(PEER, MESSAGE_FETCHED)->entries_count, 1);
        solo_link(OTHER, true);
        CU_ASSERT_TRUE(solo_expect(OTHER, MESSAGE_ACCEPT)->previous_slot > solo.chosen);
        fetch.first_slot++;
        solo_say(PEER, fetch);
        CU_ASSERT_EQUAL(solo_expect(PEER, MESSAGE_FETCHED)->entries_count, 1);
        solo_end();
    }
    free(large);
}

/* OTHER returns, and the leader begins to read what it has missed. */
static struct paxos_read begin_read(void)
{
    solo_lead(cluster_new_with(3, LEVEL_LATEST, short_memory));
    solo_link(OTHER, false);
    choose("a");
    choose("b");
    choose("c");
    solo.machine->reads_stuck = true;
    solo_link(OTHER, true);
    solo_run(1);
    CU_ASSERT_EQUAL_FATAL(solo.machine->last_read.first_slot, solo.chosen + 1);
    return solo.machine->last_read;
}

static void test_leader__a_read_that_ends_after_its_term_is_not_sent(void)
{
    struct paxos_read read = begin_read();

    solo_step((struct paxos_event){.kind = PAXOS_EVENT_HAND_OVER});
    cluster_read(solo.cluster, SELF, read);
    CU_ASSERT_PTR_NULL(solo_sent(OTHER, MESSAGE_ACCEPT));
    solo_end();
}

/* The log was cut while the read waited. */
static void test_leader__a_read_that_lacks_its_first_row_is_repeated(void)
{
    struct paxos_read read = begin_read();

    solo_step((struct paxos_event){.kind = PAXOS_EVENT_LOG_READ, .token = read.token});
    read = solo.machine->last_read;
    read.first_slot++;
    cluster_read(solo.cluster, SELF, read);
    CU_ASSERT_PTR_NULL(solo_sent(OTHER, MESSAGE_ACCEPT));
    cluster_read(solo.cluster, SELF, solo.machine->last_read);
    CU_ASSERT_TRUE(solo_expect(OTHER, MESSAGE_ACCEPT)->entries_count > 0);
    solo_end();
}

static void test_leader__a_follower_catches_up_from_a_disk_that_is_slower_than_heartbeats(void)
{
    struct paxos_read read = begin_read();

    solo_run(200);
    choose("d");
    cluster_read(solo.cluster, SELF, read);
    CU_ASSERT_TRUE(solo_expect(OTHER, MESSAGE_ACCEPT)->entries_count > 0);
    solo_end();
}

static void test_leader__the_voter_with_the_least_memory_bounds_the_state(void)
{
    solo_lead(cluster_new(5));
    static const uint64_t bytes[] = {[PEER] = 300, [OTHER] = 100, [3] = 200};

    for (int i = 0; i < 4; i++) {
        struct message m = accepted(solo.chosen);

        m.state_bytes_max = bytes[i];
        solo_say(i, m);
    }
    CU_ASSERT_EQUAL(paxos_state_bytes_max(solo_core()), 100);
    solo_end();
}

/* The last founder never appears, so the cell does not open and nothing can be proposed. */
static void test_leader__before_the_cell_opens_it_wants_no_trial_of_the_disks(void)
{
    struct cluster *c = cluster_new(5);

    cluster_crash(c, 4);
    int leader = -1;

    for (int ms = 0; ms < 2000 && leader < 0; ms++) {
        cluster_run(c, 1);
        for (int i = 0; i < 4; i++)
            leader = paxos_role(c->machines[i].paxos) == PAXOS_LEADER ? i : leader;
    }
    CU_ASSERT_TRUE_FATAL(leader >= 0);
    cluster_run(c, 10);
    cluster_disk(c, leader, true);
    cluster_step(c, leader, &(struct paxos_event){.kind = PAXOS_EVENT_CUT, .slot = 1});
    cluster_run(c, 3 * PAXOS_LEASE_MS_DEFAULT);
    CU_ASSERT_FALSE(paxos_open(c->machines[leader].paxos));
    CU_ASSERT_FALSE(paxos_wants_trial(c->machines[leader].paxos));
    cluster_free(c);
}

static bool may_inherit(int machine)
{
    return paxos_why_no_heir(solo_core(), (uint32_t)machine + 1) == NULL;
}

static void say_fitness(int from, enum fitness fitness)
{
    struct message m = accepted(paxos_chosen(solo_core()));

    m.granted = true;
    m.fitness = fitness;
    solo_say(from, m);
}

static void test_leader__a_member_without_a_state_or_a_working_disk_is_no_heir(void)
{
    solo_lead(cluster_new_at(3, LEVEL_LATEST));
    say_fitness(OTHER, FITNESS_DISK_HUNG);
    CU_ASSERT_FALSE(may_inherit(OTHER));
    say_fitness(OTHER, FITNESS_DISK_FULL);
    CU_ASSERT_FALSE(may_inherit(OTHER));
    say_fitness(OTHER, FITNESS_COUNTS);
    CU_ASSERT_TRUE(may_inherit(OTHER));
    solo.hellos_lack_state = true;
    solo_hello(OTHER, LEVEL_LATEST, LEVEL_LATEST, NULL);
    CU_ASSERT_FALSE(may_inherit(OTHER));
    solo_end();
}

static void test_leader__a_member_is_ready_only_when_it_holds_the_barrier(void)
{
    struct paxos_peer peer;

    solo_follow(cluster_new(3));
    solo.ballot = solo_stand();
    solo_say(PEER, (struct message){.kind = MESSAGE_PROMISE,
                                    .ballot = solo.ballot,
                                    .chosen = solo.chosen,
                                    .done = true});
    for (uint64_t held = solo.chosen; held <= solo.chosen + 1; held++) {
        solo_say(OTHER, accepted(held));
        paxos_peer(solo_core(), OTHER + 1, &peer);
        CU_ASSERT_EQUAL(peer.ready, held > solo.chosen);
    }
    solo_end();
}

static void test_leader__the_heir_is_the_member_with_the_longer_log(void)
{
    for (int longer = PEER; longer <= OTHER; longer += OTHER - PEER) {
        solo_lead(cluster_new(3));
        CU_ASSERT_TRUE(cluster_propose(solo.cluster, SELF, "x"));
        solo_acknowledge(longer);
        solo_step((struct paxos_event){.kind = PAXOS_EVENT_HAND_OVER});
        CU_ASSERT_EQUAL(solo_expect(PEER, MESSAGE_RELINQUISH)->number, (uint64_t)longer + 1);
        solo_end();
    }
}

/* The bytes of the entries that wait for this machine. */
static size_t bytes_to(int machine)
{
    size_t bytes = 0;

    for (int k = 0; k < solo.cluster->letters_count; k++) {
        const struct letter *l = &solo.cluster->letters[k];

        for (uint32_t n = 0; l->to == machine && n < l->message.entries_count; n++)
            bytes += l->message.entries[n].value->length;
    }
    return bytes;
}

static void test_leader__a_backlog_from_memory_or_disk_is_sent_within_the_window(void)
{
    char *half = check_calloc(1, FLOW_BYTES_MIN / 2 + 1);

    memset(half, 'x', FLOW_BYTES_MIN / 2);
    for (int from_disk = 0; from_disk <= 1; from_disk++) {
        solo_lead(cluster_new_with(3, LEVEL_LATEST, from_disk ? short_memory : NULL));
        solo_link(OTHER, false);
        for (int i = 0; i < 5; i++)
            choose(half);
        solo_link(OTHER, true);
        CU_ASSERT_EQUAL(bytes_to(OTHER), FLOW_BYTES_MIN);
        solo_end();
    }
    free(half);
}

/* Lets time pass while both followers answer, and say whether they are short of space. */
static void run_answered(int ms, bool low)
{
    for (int t = 0; t < ms; t += 100) {
        solo_run(100);
        for (int i = PEER; i <= OTHER; i += OTHER - PEER) {
            struct message m = accepted(solo.chosen);

            m.granted = true;
            m.low = low;
            solo_say(i, m);
        }
    }
}

static void test_leader__it_yields_for_lack_of_space_only_after_a_while_and_to_one_with_space(void)
{
    solo_lead(cluster_new(3));
    run_answered(6000, false);
    for (int i = 0; i < 2; i++) {
        solo_step((struct paxos_event){.kind = PAXOS_EVENT_SPACE, .low = true});
        CU_ASSERT_FALSE(paxos_should_yield(solo_core()));
        run_answered(3000, false);
    }
    CU_ASSERT_TRUE(paxos_should_yield(solo_core()));
    run_answered(100, true);
    CU_ASSERT_FALSE(paxos_should_yield(solo_core()));
    solo_end();
}

/* The followers answer and have quick disks, but no entry reaches them. */
static void test_leader__one_that_gets_nothing_chosen_says_so_and_then_steps_down(void)
{
    bool said_unhealthy = false;

    solo_lead(cluster_new(3));
    CU_ASSERT_TRUE(cluster_propose(solo.cluster, SELF, "x"));
    for (int ms = 0; ms <= (LEADER_STALL_LEASES + 1) * PAXOS_LEASE_MS_DEFAULT; ms += 100) {
        solo_run(100);
        const struct message *sent = solo_sent(PEER, MESSAGE_ACCEPT);
        struct message m = accepted(solo.chosen);

        said_unhealthy |= sent != NULL && !sent->healthy;
        m.gap = true;
        solo_say(PEER, m);
        solo_say(OTHER, m);
    }
    CU_ASSERT_TRUE(said_unhealthy);
    CU_ASSERT_NOT_EQUAL(paxos_role(solo_core()), PAXOS_LEADER);
    solo_end();
}

static void test_leader__grants_from_before_a_jump_of_its_clock_do_not_count_again(void)
{
    solo_lead(cluster_new(5));
    paxos_set_clock_lead(solo_core(), 10 * NS_PER_S);
    solo_step((struct paxos_event){.kind = PAXOS_EVENT_ROUND});
    solo_acknowledge(PEER);
    CU_ASSERT_FALSE(paxos_lease_valid(solo_core(), solo.cluster->now_ns));
    solo_acknowledge(OTHER);
    CU_ASSERT_TRUE(paxos_lease_valid(solo_core(), solo.cluster->now_ns));
    solo_end();
}

static void test_leader__it_gives_its_lease_up_when_it_hears_of_its_removal(void)
{
    solo_lead(cluster_new_at(3, LEVEL_LATEST));
    struct cell_config list = solo_next_list(0);

    list.members[SELF] = (struct cell_member){0};
    solo_hello(PEER, LEVEL_LATEST, LEVEL_LATEST, &list);
    CU_ASSERT_EQUAL(paxos_role(solo_core()), PAXOS_FOLLOWER);
    CU_ASSERT_FALSE(paxos_lease_valid(solo_core(), solo.cluster->now_ns));
    solo_end();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_leader__a_read_by_quorum_gets_a_round_of_its_own),
        TEST(test_leader__a_grant_for_a_forgotten_round_gives_no_lease),
        TEST(test_leader__readers_rounds_do_not_make_it_forget_an_earlier_one),
        TEST(test_leader__a_clock_that_falls_back_does_not_lengthen_the_lease),
        TEST(test_leader__a_slot_that_it_has_not_proposed_yet_is_not_acknowledged),
        TEST(test_leader__neither_an_old_refusal_nor_a_prepare_ends_a_term_with_a_quorum),
        TEST(test_leader__with_a_full_disk_it_hands_over),
        TEST(test_leader__no_more_than_its_window_is_outstanding),
        TEST(test_leader__a_follower_that_lost_the_last_slot_of_the_snapshot_goes_on_behind_it),
        TEST(test_leader__an_entry_that_fills_a_message_is_sent_alone_and_in_its_turn),
        TEST(test_leader__a_read_that_ends_after_its_term_is_not_sent),
        TEST(test_leader__a_read_that_lacks_its_first_row_is_repeated),
        TEST(test_leader__a_follower_catches_up_from_a_disk_that_is_slower_than_heartbeats),
        TEST(test_leader__the_voter_with_the_least_memory_bounds_the_state),
        TEST(test_leader__before_the_cell_opens_it_wants_no_trial_of_the_disks),
        TEST(test_leader__a_member_without_a_state_or_a_working_disk_is_no_heir),
        TEST(test_leader__a_member_is_ready_only_when_it_holds_the_barrier),
        TEST(test_leader__the_heir_is_the_member_with_the_longer_log),
        TEST(test_leader__a_backlog_from_memory_or_disk_is_sent_within_the_window),
        TEST(test_leader__it_yields_for_lack_of_space_only_after_a_while_and_to_one_with_space),
        TEST(test_leader__one_that_gets_nothing_chosen_says_so_and_then_steps_down),
        TEST(test_leader__grants_from_before_a_jump_of_its_clock_do_not_count_again),
        TEST(test_leader__it_gives_its_lease_up_when_it_hears_of_its_removal),
    };

    return run_suite("solo_leader", cases, sizeof cases / sizeof cases[0], argc, argv);
}
