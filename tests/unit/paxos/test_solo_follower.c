/* test_solo_follower.c - what a follower grants, promises and accepts. */
#include <CUnit/CUnit.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/solo.h"

enum { LONG_LEASE_MS = 4 * PAXOS_LEASE_MS_DEFAULT };

static bool grants(struct message accept)
{
    solo_say(PEER, accept);
    return solo_expect(PEER, MESSAGE_ACCEPTED)->granted;
}

static struct message long_lease(void)
{
    struct message m = solo_accept();

    m.lease_ms = LONG_LEASE_MS;
    return m;
}

static struct message prepare(uint64_t ballot)
{
    return (struct message){
        .kind = MESSAGE_PREPARE, .ballot = ballot, .first_slot = solo.chosen + 1};
}

static void end_term(void)
{
    solo_say(PEER, (struct message){.kind = MESSAGE_RELINQUISH, .ballot = solo.ballot});
}

/* After a restart, it waits for the longest lease that its disk names. */
static void test_follower__a_lease_is_granted_only_when_its_length_is_on_disk(void)
{
    solo_follow(cluster_new(3));
    solo.machine->disk_stuck = true;
    solo_say(PEER, long_lease());
    CU_ASSERT_FALSE(grants(long_lease()));
    solo.machine->disk_stuck = false;
    solo_run(1);
    CU_ASSERT_TRUE(grants(long_lease()));
    solo_restart();
    CU_ASSERT_FALSE(paxos_may_promise(solo_core(), solo.cluster->now_ns + ms_to_ns(LONG_LEASE_MS)));
    solo_end();
}

static void test_follower__a_length_of_the_lease_that_found_no_space_is_written_again(void)
{
    solo_follow(cluster_new(3));
    solo.machine->disk_full = true;
    solo_say(PEER, long_lease());
    solo_run(1);
    solo.machine->disk_full = false;
    solo_run(LONG_LEASE_MS / 2);
    CU_ASSERT_TRUE(grants(long_lease()));
    CU_ASSERT_EQUAL(solo.machine->longest_lease_ms, LONG_LEASE_MS);
    solo_end();
}

static void test_follower__with_a_full_disk_it_grants_no_longer_lease_than_before(void)
{
    solo_follow(cluster_new(3));
    solo.machine->disk_full = true;
    solo_say(PEER, with_value(solo_accept(), solo.chosen + 1, solo.ballot, "x"));
    solo_run(1);
    CU_ASSERT_TRUE(grants(solo_accept()));
    CU_ASSERT_FALSE(grants(long_lease()));
    CU_ASSERT_EQUAL(solo_expect(PEER, MESSAGE_ACCEPTED)->fitness, FITNESS_DISK_FULL);
    solo_end();
}

static void test_follower__an_unhealthy_leader_gets_no_grant(void)
{
    solo_follow(cluster_new(3));
    struct message m = solo_accept();

    m.healthy = false;
    CU_ASSERT_FALSE(grants(m));
    solo_end();
}

static void test_follower__a_sync_that_ends_after_the_term_grants_nothing(void)
{
    solo_follow(cluster_new(3));
    solo_say(PEER, with_value(solo_accept(), solo.chosen + 1, solo.ballot, "x"));
    end_term();
    solo_run(1);
    CU_ASSERT_FALSE(solo_expect(PEER, MESSAGE_ACCEPTED)->granted);
    CU_ASSERT_FALSE(paxos_follows(solo_core(), solo.cluster->now_ns));
    CU_ASSERT_EQUAL(paxos_fitness(solo_core(), solo.cluster->now_ns), FITNESS_NO_LEADER);
    solo_end();
}

static void test_follower__a_member_that_stops_neither_grants_nor_stands(void)
{
    solo_follow(cluster_new(3));
    solo_step((struct paxos_event){.kind = PAXOS_EVENT_STOP});
    CU_ASSERT_FALSE(grants(solo_accept()));
    CU_ASSERT_FALSE(paxos_follows(solo_core(), solo.cluster->now_ns));
    solo_run(2 * PAXOS_LEASE_MS_DEFAULT);
    CU_ASSERT_PTR_NULL(solo_sent(OTHER, MESSAGE_PROBE));
    solo_end();
}

static void test_follower__only_the_owner_of_a_ballot_speaks_in_it(void)
{
    solo_follow(cluster_new(3));
    CU_ASSERT_TRUE(grants(solo_accept()));
    solo_say(OTHER, with_value(solo_accept(), solo.chosen + 1, solo.ballot, "x"));
    CU_ASSERT_EQUAL(paxos_last_slot(solo_core()), solo.chosen);
    solo_say(OTHER, (struct message){.kind = MESSAGE_RELINQUISH, .ballot = solo.ballot});
    CU_ASSERT_FALSE(paxos_may_promise(solo_core(), solo.cluster->now_ns));
    end_term();
    solo_say(OTHER, prepare(solo_ballot(PEER, 1)));
    solo_say(SELF, prepare(solo_ballot(SELF, 1)));
    CU_ASSERT_EQUAL(paxos_promised(solo_core()), solo.ballot);
    solo_end();
}

/* A Prepare that names a row of each of these ballots. */
static struct message naming(uint64_t ballot, const uint64_t *named, uint64_t count)
{
    struct message m = prepare(ballot);

    for (uint64_t i = 0; i < count; i++)
        CU_ASSERT_TRUE(message_name(&m, solo.chosen + 1 + i, named[i]));
    return m;
}

static bool promises_the_value(struct message asked, uint32_t index)
{
    solo_say(OTHER, asked);
    solo_run(1);
    const struct message *promise = solo_expect(OTHER, MESSAGE_PROMISE);

    CU_ASSERT_TRUE_FATAL(index < promise->entries_count);
    return promise->entries[index].kind == ENTRY_BATCH;
}

static void accept_two(void)
{
    struct message m = with_value(solo_accept(), solo.chosen + 1, solo.ballot, "x");

    solo_say(PEER, with_value(m, solo.chosen + 2, solo.ballot, "y"));
    solo_run(1);
    end_term();
}

static void test_follower__a_promise_has_each_value_that_this_candidate_lacks(void)
{
    solo_follow(cluster_new(3));
    const uint64_t same[] = {solo.ballot, solo.ballot}, older[] = {solo.ballot - 1};

    accept_two();
    CU_ASSERT_FALSE(promises_the_value(naming(solo_ballot(OTHER, 1), same, 2), 1));
    CU_ASSERT_TRUE(promises_the_value(naming(solo_ballot(OTHER, 2), same, 1), 1));
    CU_ASSERT_TRUE(promises_the_value(naming(solo_ballot(OTHER, 3), older, 1), 0));
    solo_end();
}

static void small_promises(struct paxos_config *config)
{
    config->promise_entries = 1;
}

static void test_follower__a_chunk_of_a_promise_has_at_most_promise_entries(void)
{
    solo_follow(cluster_new_with(3, LEVEL_LATEST, small_promises));
    accept_two();
    CU_ASSERT_TRUE(promises_the_value(prepare(solo_ballot(OTHER, 1)), 0));
    CU_ASSERT_EQUAL(solo_expect(OTHER, MESSAGE_PROMISE)->chunk, 1);
    solo_end();
}

static void damaged_log(struct paxos_config *config)
{
    config->log_damaged = true;
    config->last_slot = solo.chosen;
}

/* Its vote was counted for values that it can no longer report. */
static void test_follower__with_a_damaged_log_it_neither_accepts_nor_stands(void)
{
    solo_follow(cluster_new(3));
    solo.cluster->configure = damaged_log;
    solo_restart();
    struct message m = solo_accept();
    uint32_t source;

    m.previous_slot = m.chosen = 0;
    solo_say(PEER, with_value(m, 1, solo.ballot, "x"));
    CU_ASSERT_EQUAL(paxos_last_slot(solo_core()), 0);
    CU_ASSERT_TRUE(paxos_behind(solo_core(), &source) && source == PEER + 1);
    solo_run(3 * PAXOS_LEASE_MS_DEFAULT);
    CU_ASSERT_PTR_NULL(solo_sent(PEER, MESSAGE_ACCEPTED));
    CU_ASSERT_PTR_NULL(solo_sent(OTHER, MESSAGE_PROBE));
    CU_ASSERT_FALSE(paxos_may_promise(solo_core(), solo.cluster->now_ns));
    CU_ASSERT_EQUAL(paxos_fitness(solo_core(), solo.cluster->now_ns), FITNESS_NO_STATE);
    solo_end();
}

/* The leader would otherwise record a position that this log never had (rollback.h). */
static void test_follower__it_says_if_it_holds_the_slot_in_an_older_ballot(void)
{
    solo_follow(cluster_new(3));
    CU_ASSERT_TRUE(grants(solo_accept()));
    CU_ASSERT_FALSE(solo_expect(PEER, MESSAGE_ACCEPTED)->unlogged);
    end_term();
    solo.ballot = solo_ballot(PEER, 1);
    solo_say(PEER, solo_accept());
    solo_run(1);
    CU_ASSERT_EQUAL(solo_expect(PEER, MESSAGE_ACCEPTED)->held, solo.chosen);
    CU_ASSERT_TRUE(solo_expect(PEER, MESSAGE_ACCEPTED)->unlogged);
    solo_end();
}

static void test_follower__a_founded_member_does_not_halt_when_it_is_called_a_stranger(void)
{
    const struct message refusal = {.kind = MESSAGE_REFUSED, .stranger = true};

    solo_follow(cluster_new(3));
    solo_say(OTHER, refusal);
    CU_ASSERT_PTR_NULL(solo.machine->halted);
    solo_end();

    solo_follow(cluster_new_at(3, LEVEL_LATEST)); /* it knows only its list */
    solo.cluster->configure = damaged_log;
    solo_restart();
    solo_hello(OTHER, LEVEL_LATEST, LEVEL_LATEST, NULL);
    solo_say(OTHER, refusal);
    CU_ASSERT_PTR_NULL(solo.machine->halted);
    solo_end();
}

static void test_follower__a_snapshot_is_taken_only_from_a_bound_directory_of_the_stored_level(void)
{
    solo_follow(cluster_new_at(3, LEVEL_LATEST));
    uint64_t incarnation = solo.cluster->machines[PEER].incarnation;

    CU_ASSERT_TRUE(paxos_knows(solo_core(), PEER + 1, incarnation));
    CU_ASSERT_FALSE(paxos_knows(solo_core(), PEER + 1, incarnation + 1));
    CU_ASSERT_FALSE(paxos_linked(solo_core(), 99) || paxos_awaits(solo_core(), 99));
    solo_link(PEER, false);
    solo_link_silently(PEER, true);
    CU_ASSERT_FALSE(paxos_knows(solo_core(), PEER + 1, incarnation));
    solo_say(PEER, with_value(solo_accept(), solo.chosen + 1, solo.ballot, "x"));
    CU_ASSERT_EQUAL(paxos_last_slot(solo_core()), solo.chosen);
    solo_end();
}

/* It has lost the checkpoint in which it had applied the change of voters. */
static void test_follower__without_its_state_it_still_follows_the_configuration_of_its_promise(void)
{
    solo_follow(cluster_new_at(3, LEVEL_LATEST));
    solo.ballot += ballot_base(1);
    solo.machine->promised = solo.ballot;
    solo.machine->floor = solo.chosen;
    solo_restart();
    solo_hello(PEER, LEVEL_LATEST, LEVEL_LATEST, NULL);
    solo_say(PEER, solo_accept());
    CU_ASSERT_PTR_NOT_NULL(solo_sent(PEER, MESSAGE_ACCEPTED));
    solo_end();
}

static void test_follower__only_a_broken_link_to_the_leader_makes_it_doubt_the_leader(void)
{
    solo_follow(cluster_new(3));
    struct message m = solo_accept();

    m.firm_ms = 1;
    solo_run(100); /* the firm part of its earlier grants ends */
    CU_ASSERT_TRUE(grants(m));
    solo_link(OTHER, false);
    solo_link(OTHER, true);
    solo_link(PEER, true);
    solo_run(10);
    CU_ASSERT_TRUE(paxos_follows(solo_core(), solo.cluster->now_ns));
    solo_say(OTHER, prepare(solo_ballot(OTHER, 1)));
    CU_ASSERT_TRUE(solo_expect(OTHER, MESSAGE_REFUSED)->lease);
    solo_end();
}

static void
test_follower__a_candidate_that_needs_what_was_cut_is_promised_only_by_one_with_a_state(void)
{
    for (int lost = 0; lost <= 1; lost++) {
        solo_follow(cluster_new(3));
        struct message m = prepare(solo_ballot(OTHER, 1));
        struct paxos_effects out;

        solo_step((struct paxos_event){.kind = PAXOS_EVENT_CUT, .slot = solo.chosen});
        paxos_effects_init(&out);
        if (lost)
            paxos_lose_state(solo_core(), &out);
        paxos_effects_release(&out);
        end_term();
        m.first_slot = solo.chosen;
        solo_say(OTHER, m);
        CU_ASSERT_EQUAL(paxos_promised(solo_core()) == m.ballot, !lost);
        solo_end();
    }
}

static void test_follower__having_promised_it_tells_others_not_to_stand(void)
{
    solo_follow(cluster_new(3));
    end_term();
    solo_say(OTHER, prepare(solo_ballot(OTHER, 1)));
    solo_say(PEER, (struct message){.kind = MESSAGE_PROBE});
    CU_ASSERT_TRUE(solo_expect(PEER, MESSAGE_PROBED)->happy);
    solo_end();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_follower__a_lease_is_granted_only_when_its_length_is_on_disk),
        TEST(test_follower__a_length_of_the_lease_that_found_no_space_is_written_again),
        TEST(test_follower__with_a_full_disk_it_grants_no_longer_lease_than_before),
        TEST(test_follower__an_unhealthy_leader_gets_no_grant),
        TEST(test_follower__a_sync_that_ends_after_the_term_grants_nothing),
        TEST(test_follower__a_member_that_stops_neither_grants_nor_stands),
        TEST(test_follower__only_the_owner_of_a_ballot_speaks_in_it),
        TEST(test_follower__a_promise_has_each_value_that_this_candidate_lacks),
        TEST(test_follower__a_chunk_of_a_promise_has_at_most_promise_entries),
        TEST(test_follower__with_a_damaged_log_it_neither_accepts_nor_stands),
        TEST(test_follower__it_says_if_it_holds_the_slot_in_an_older_ballot),
        TEST(test_follower__a_founded_member_does_not_halt_when_it_is_called_a_stranger),
        TEST(test_follower__a_snapshot_is_taken_only_from_a_bound_directory_of_the_stored_level),
        TEST(test_follower__without_its_state_it_still_follows_the_configuration_of_its_promise),
        TEST(test_follower__only_a_broken_link_to_the_leader_makes_it_doubt_the_leader),
        TEST(
            test_follower__a_candidate_that_needs_what_was_cut_is_promised_only_by_one_with_a_state),
        TEST(test_follower__having_promised_it_tells_others_not_to_stand),
    };

    return run_suite("solo_follower", cases, sizeof cases / sizeof cases[0], argc, argv);
}
