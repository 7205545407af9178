/* test_solo_learner.c - chosen values and snapshots, as a member gives and takes them. */
#include <CUnit/CUnit.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/solo.h"

static void short_memory(struct paxos_config *config)
{
    config->log_keep_entries = 1;
}

/* PEER has the member accept this value, and then says that it is chosen. */
static void choose(const char *text)
{
    solo_say(PEER, with_value(solo_accept(), solo.chosen + 1, solo.ballot, text));
    solo_run(1);
    solo.chosen++;
    solo_say(PEER, solo_accept());
}

static const struct message *fetch(uint64_t first_slot, uint64_t last_slot)
{
    solo_say(OTHER, (struct message){
                        .kind = MESSAGE_FETCH, .first_slot = first_slot, .last_slot = last_slot});
    return solo_sent(OTHER, MESSAGE_FETCHED);
}

static struct message fetched(uint64_t slot)
{
    return with_value((struct message){.kind = MESSAGE_FETCHED, .first_slot = slot}, slot,
                      solo.ballot, "x");
}

static void test_learner__chosen_values_are_served_from_the_disk_and_no_others(void)
{
    solo_follow(cluster_new_with(3, LEVEL_LATEST, short_memory));
    choose("a");
    choose("b");
    solo_say(PEER, with_value(solo_accept(), solo.chosen + 1, solo.ballot, "not chosen"));
    solo_run(1);
    CU_ASSERT_PTR_NULL(fetch(solo.chosen + 1, solo.chosen + 1));
    CU_ASSERT_PTR_NULL(fetch(solo.chosen + 2, solo.chosen + 2));
    const struct message *m = fetch(solo.chosen - 1, solo.chosen + 1);

    CU_ASSERT_TRUE(m != NULL && m->first_slot == solo.chosen - 1 && m->entries_count == 2);
    CU_ASSERT_EQUAL(solo.machine->last_read.last_slot, solo.chosen);
    solo_end();
}

static void test_learner__applied_values_in_memory_are_bounded_by_their_bytes(void)
{
    enum { LARGE_BYTES = 1536 * 1024 }; /* two fit, and three do not */
    char *large = check_calloc(1, LARGE_BYTES + 1);

    memset(large, 'x', LARGE_BYTES);
    solo_follow(cluster_new(3));
    for (int i = 0; i < 3; i++)
        choose(large);
    CU_ASSERT_PTR_NOT_NULL(fetch(solo.chosen - 1, solo.chosen));
    CU_ASSERT_EQUAL(solo.machine->last_read.token, 0);
    CU_ASSERT_PTR_NOT_NULL(fetch(solo.chosen - 2, solo.chosen));
    CU_ASSERT_EQUAL(solo.machine->last_read.first_slot, solo.chosen - 2);
    solo_end();
    free(large);
}

static void test_learner__a_follower_that_lacks_no_change_takes_no_fetched_value(void)
{
    uint32_t source;

    solo_follow(cluster_new(3));
    solo_say(OTHER, fetched(solo.chosen + 1));
    CU_ASSERT_EQUAL(paxos_last_slot(solo_core()), solo.chosen);
    solo_say(OTHER, (struct message){.kind = MESSAGE_FETCHED, .checkpoint = solo.chosen});
    CU_ASSERT_FALSE(paxos_behind(solo_core(), &source));
    solo_end();
}

/* The member hears of a change of voters that lies three slots ahead. */
static void hear_of_a_change(uint32_t level)
{
    solo_follow(cluster_new_at(3, level));
    struct cell_config list = solo_next_list(solo.chosen + 3);

    solo_hello(OTHER, level, level, &list);
    solo_run(1);
    CU_ASSERT_EQUAL(solo_expect(OTHER, MESSAGE_FETCH)->first_slot, solo.chosen + 1);
}

static void test_learner__from_level_2_on_the_disk_shows_that_a_fetched_row_is_chosen(void)
{
    hear_of_a_change(LEVEL_LATEST);
    solo_say(OTHER, fetched(solo.chosen + 1));
    solo_run(1);
    CU_ASSERT_EQUAL(solo_record().chosen, solo.chosen + 1);
    solo_end();
}

static void test_learner__a_change_is_fetched_again_after_a_restart(void)
{
    hear_of_a_change(LEVEL_LATEST);
    solo_restart();
    solo_run(PAXOS_LEASE_MS_DEFAULT);
    CU_ASSERT_PTR_NOT_NULL(solo_sent(PEER, MESSAGE_FETCH));
    solo_end();
}

static void test_learner__without_a_link_the_fetch_waits_for_one(void)
{
    hear_of_a_change(LEVEL_LATEST);
    solo_link(PEER, false);
    solo_link(OTHER, false);
    solo_run(PAXOS_LEASE_MS_DEFAULT);
    solo_link(PEER, true);
    CU_ASSERT_PTR_NOT_NULL(solo_sent(PEER, MESSAGE_FETCH));
    solo_end();
}

static void test_learner__a_full_disk_takes_neither_a_fetched_value_nor_a_snapshot(void)
{
    hear_of_a_change(LEVEL_LATEST);
    solo.machine->disk_full = true;
    solo_say(OTHER, fetched(solo.chosen + 1));
    solo_run(1);
    solo_say(OTHER, fetched(solo.chosen + 2));
    CU_ASSERT_EQUAL(paxos_last_slot(solo_core()), solo.chosen + 1);
    CU_ASSERT_FALSE(paxos_can_install(solo_core(), solo.chosen + 10));
    solo_end();
}

static void test_learner__a_leader_installs_no_snapshot(void)
{
    solo_lead(cluster_new(3));
    CU_ASSERT_FALSE(paxos_can_install(solo_core(), solo.chosen + 10));
    solo_end();
}

static void test_learner__a_snapshot_with_a_damaged_member_list_halts_the_member(void)
{
    solo_follow(cluster_new(3));
    solo_step((struct paxos_event){.kind = PAXOS_EVENT_INSTALL, .slot = solo.chosen + 10});
    CU_ASSERT_PTR_NOT_NULL(solo.machine->halted);
    CU_ASSERT_EQUAL(paxos_applied(solo_core()), solo.chosen);
    solo_end();
}

static void test_learner__a_member_without_a_state_still_accepts(void)
{
    struct paxos_effects out;

    solo_follow(cluster_new(3));
    paxos_effects_init(&out);
    paxos_lose_state(solo_core(), &out);
    paxos_effects_release(&out);
    choose("a");
    CU_ASSERT_EQUAL(solo_expect(PEER, MESSAGE_ACCEPTED)->held, solo.chosen);
    solo_end();
}

/* Leaves the member with a disk from before a change of voters. Returns the new list's version, and
 * writes the members as a snapshot of the slot solo.chosen has them. */
static uint64_t miss_a_change(struct buffer *members)
{
    static struct backup backup;

    solo_follow(cluster_new_at(3, LEVEL_LATEST));
    struct cell_config list = solo_next_list(solo.chosen + 1);

    cluster_back_up(solo.cluster, SELF, &backup);
    solo_say(PEER, with_list(solo_accept(), solo.chosen + 1, solo.ballot, &list));
    solo_run(1);
    solo.chosen++;
    solo_say(PEER, solo_accept());
    solo_run(1);
    paxos_put_membership(solo_core(), members);
    cluster_restore(solo.cluster, SELF, &backup);
    return list.version;
}

static void test_learner__the_member_list_of_a_snapshot_is_adopted(void)
{
    struct buffer members = BUFFER_INIT;
    uint64_t version = miss_a_change(&members);

    solo_restart();
    CU_ASSERT_TRUE(paxos_members(solo_core())->version < version);
    solo_step((struct paxos_event){
        .kind = PAXOS_EVENT_INSTALL, .slot = solo.chosen, .bytes = buffer_slice(&members)});
    CU_ASSERT_EQUAL(paxos_members(solo_core())->version, version);
    solo_end();
    buffer_release(&members);
}

static void test_learner__the_member_list_of_a_checkpoint_replaces_an_older_record(void)
{
    struct buffer members = BUFFER_INIT;
    uint64_t version = miss_a_change(&members);

    solo.machine->floor = solo.chosen;
    solo.machine->membership = members;
    solo_restart();
    CU_ASSERT_EQUAL(paxos_members(solo_core())->version, version);
    solo_end();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_learner__chosen_values_are_served_from_the_disk_and_no_others),
        TEST(test_learner__applied_values_in_memory_are_bounded_by_their_bytes),
        TEST(test_learner__a_follower_that_lacks_no_change_takes_no_fetched_value),
        TEST(test_learner__from_level_2_on_the_disk_shows_that_a_fetched_row_is_chosen),
        TEST(test_learner__a_change_is_fetched_again_after_a_restart),
        TEST(test_learner__without_a_link_the_fetch_waits_for_one),
        TEST(test_learner__a_full_disk_takes_neither_a_fetched_value_nor_a_snapshot),
        TEST(test_learner__a_leader_installs_no_snapshot),
        TEST(test_learner__a_snapshot_with_a_damaged_member_list_halts_the_member),
        TEST(test_learner__a_member_without_a_state_still_accepts),
        TEST(test_learner__the_member_list_of_a_snapshot_is_adopted),
        TEST(test_learner__the_member_list_of_a_checkpoint_replaces_an_older_record),
    };

    return run_suite("solo_learner", cases, sizeof cases / sizeof cases[0], argc, argv);
}
