/* test_solo_lists.c - member lists and feature levels, as one member hears of them. */
#include <CUnit/CUnit.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/solo.h"

static void hello(int from, const struct cell_config *list)
{
    solo_hello(from, LEVEL_LATEST, LEVEL_LATEST, list);
}

/* PEER has the member accept this list, and then says that it is chosen. */
static void choose(const struct cell_config *list)
{
    solo_say(PEER, with_list(solo_accept(), solo.chosen + 1, solo.ballot, list));
    solo_run(1);
    solo.chosen++;
    solo_say(PEER, solo_accept());
}

static struct cell_config without(int machine)
{
    struct cell_config list = solo_next_list(solo.chosen + 1);

    list.members[OTHER].role = MEMBER_VOTER;
    list.members[machine] = (struct cell_member){0};
    return list;
}

static void test_lists__a_member_leaves_if_the_list_names_another_incarnation(void)
{
    solo_follow(cluster_new_at(3, LEVEL_LATEST));
    struct cell_config list = solo_next_list(0);

    list.members[SELF].incarnation++;
    choose(&list);
    solo_run(1);
    CU_ASSERT_PTR_NOT_NULL(solo.machine->halted);
    CU_ASSERT_TRUE(solo_record().removed);
    solo_end();
}

static void test_lists__a_removed_member_votes_no_more_and_halts_when_its_disk_says_so(void)
{
    for (int full = 0; full <= 1; full++) {
        solo_follow(cluster_new_at(3, LEVEL_LATEST));
        struct cell_config list = without(SELF);

        hello(OTHER, &list);
        solo_say(PEER, with_value(solo_accept(), solo.chosen + 1, solo.ballot, "x"));
        CU_ASSERT_EQUAL(paxos_last_slot(solo_core()), solo.chosen);
        CU_ASSERT_PTR_NULL(solo.machine->halted);
        solo.machine->disk_full = full;
        solo_run(1);
        CU_ASSERT_PTR_NOT_NULL(solo.machine->halted);
        solo_end();
    }
}

static void damaged_log(struct paxos_config *config)
{
    config->log_damaged = true;
    config->last_slot = solo.chosen;
}

static void test_lists__a_list_of_another_founding_or_directory_is_not_adopted(void)
{
    enum { SAME_DIRECTORIES, NO_STATE, SAME_ID, STORIES };

    for (int story = 0; story < STORIES; story++) {
        solo_follow(cluster_new_at(3, LEVEL_LATEST));
        struct cell_config list = story == SAME_ID ? solo_next_list(0) : without(SELF);

        list.origin += story != SAME_ID;
        for (int i = 0; i < 3 && story != SAME_DIRECTORIES; i++)
            list.members[i].incarnation *= 1000;
        if (story == NO_STATE) { /* and no list, so it does not know its own origin */
            blob_unref(solo.machine->record);
            solo.machine->record = NULL;
            solo.cluster->configure = damaged_log;
            solo_restart();
        }
        hello(OTHER, &list);
        solo_run(1);
        CU_ASSERT_PTR_NULL(solo.machine->halted);
        CU_ASSERT_TRUE(solo.machine->notes_mask >> PAXOS_NOTE_FOREIGN_LIST & 1);
        solo_end();
    }
}

static void test_lists__a_truncated_hello_is_ignored(void)
{
    struct paxos_peer peer;

    solo_follow(cluster_new_at(3, LEVEL_LATEST));
    solo_link(OTHER, false);
    solo_say(OTHER, (struct message){.kind = MESSAGE_HELLO,
                                     .hello = blob_copy(slice_of("\x7f\0\0\0", 4))});
    paxos_peer(solo_core(), OTHER + 1, &peer);
    CU_ASSERT_EQUAL(peer.level, 0);
    solo_end();
}

static void test_lists__a_list_that_comes_while_the_disk_is_full_is_stored_later(void)
{
    for (int already_full = 0; already_full <= 1; already_full++) {
        solo_follow(cluster_new_at(3, LEVEL_LATEST));
        struct cell_config list = solo_next_list(0);

        solo.machine->disk_full = true;
        solo_say(PEER, with_value(solo_accept(), solo.chosen + 1, solo.ballot, "x"));
        solo_run(already_full);
        solo.machine->members_changed = false;
        hello(OTHER, &list);
        CU_ASSERT_TRUE(solo.machine->members_changed);
        solo_run(1);
        CU_ASSERT_FALSE(paxos_members_stored(solo_core()));
        solo.machine->disk_full = false;
        solo_run(2 * PAXOS_LEASE_MS_DEFAULT);
        CU_ASSERT_EQUAL(solo_record().list.version, list.version);
        solo_end();
    }
}

/* After a power cut it would find itself in a configuration below its promise. */
static void test_lists__the_disk_shows_that_an_applied_change_of_voters_is_chosen(void)
{
    solo_follow(cluster_new_at(3, LEVEL_LATEST));
    struct cell_config list = solo_next_list(solo.chosen + 1);

    hello(OTHER, &list);
    choose(&list);
    CU_ASSERT_TRUE(paxos_may_promise(solo_core(), solo.cluster->now_ns)); /* RC4 */
    solo_run(1);
    CU_ASSERT_EQUAL(solo_record().chosen, list.voters_slot);
    solo_end();
}

static void test_lists__an_answer_that_waited_for_the_disk_is_not_sent_to_a_removed_member(void)
{
    for (int promises = 0; promises <= 1; promises++) {
        solo_follow(cluster_new_at(5, LEVEL_LATEST));
        struct cell_config list = without(PEER);

        solo_say(PEER, with_value(solo_accept(), solo.chosen + 1, solo.ballot, "x"));
        if (promises) {
            solo_say(PEER, (struct message){.kind = MESSAGE_RELINQUISH, .ballot = solo.ballot});
            solo_say(PEER, (struct message){.kind = MESSAGE_PREPARE,
                                            .ballot = solo_ballot(PEER, 1),
                                            .first_slot = solo.chosen + 1});
        }
        hello(OTHER, &list);
        solo_run(1);
        CU_ASSERT_PTR_NULL(solo_sent(PEER, promises ? MESSAGE_PROMISE : MESSAGE_ACCEPTED));
        solo_end();
    }
}

static void test_lists__a_leader_that_hears_of_later_voters_steps_down(void)
{
    solo_lead(cluster_new_at(3, LEVEL_LATEST));
    struct cell_config list = solo_next_list(solo.chosen + 5);

    hello(PEER, &list);
    CU_ASSERT_EQUAL(paxos_role(solo_core()), PAXOS_FOLLOWER);
    solo_end();
}

static void test_lists__only_a_leader_that_has_applied_the_newest_list_may_change_it(void)
{
    solo_follow(cluster_new_at(3, LEVEL_LATEST));
    CU_ASSERT_FALSE(paxos_can_change(solo_core()));
    solo_end();

    solo_lead(cluster_new(3));
    struct cell_config list = solo_next_list(0);

    CU_ASSERT_TRUE(paxos_can_change(solo_core()));
    solo_hello(PEER, LEVEL_LATEST, LEVEL_LATEST, &list);
    CU_ASSERT_FALSE(paxos_can_change(solo_core()));
    solo_end();
}

static void test_lists__no_list_is_proposed_before_the_cell_opens(void)
{
    struct cluster *c = cluster_new_at(3, LEVEL_LATEST);

    for (int ms = 0; ms < 1000; ms++) {
        cluster_run(c, 1);
        for (int i = 0; i < c->count; i++)
            CU_ASSERT_TRUE(paxos_open(c->machines[i].paxos) ||
                           !paxos_can_change(c->machines[i].paxos));
    }
    cluster_free(c);
}

static void test_lists__half_of_the_voters_are_no_majority_that_has_caught_up(void)
{
    solo_lead(cluster_new_at(3, LEVEL_LATEST));
    struct cell_config next = without(PEER);

    CU_ASSERT_TRUE(paxos_caught_up(solo_core(), &next) && paxos_ready_for(solo_core(), &next));
    CU_ASSERT_TRUE(cluster_propose(solo.cluster, SELF, "x"));
    solo_acknowledge(PEER);
    CU_ASSERT_FALSE(paxos_caught_up(solo_core(), &next));
    solo_end();
}

/* ---- levels ---- */

static void upgrade(void)
{
    solo.machine->level = LEVEL_LATEST;
    solo_restart();
    solo_hello(PEER, LEVEL_LATEST, LEVEL_BEFORE, NULL);
    solo.chosen = paxos_chosen(solo_core());
}

/* An older program could otherwise open a directory with rows that it cannot read. */
static void test_lists__the_level_of_a_list_is_stored_no_later_than_the_list(void)
{
    for (int by_hello = 0; by_hello <= 1; by_hello++) {
        solo_follow(cluster_new_at(3, LEVEL_BEFORE));
        struct cell_config list = solo_next_list(0);

        upgrade();
        list.level = LEVEL_LATEST;
        if (by_hello)
            solo_hello(PEER, LEVEL_LATEST, LEVEL_BEFORE, &list);
        else
            solo_say(PEER, with_list(solo_accept(), solo.chosen + 1, solo.ballot, &list));
        solo_run(1);
        CU_ASSERT_EQUAL(solo_record().level, LEVEL_LATEST);
        solo_end();
    }
}

static void hold_level(struct paxos_config *config)
{
    config->level_hold = true;
}

static void test_lists__the_setting_holds_the_level_from_the_start(void)
{
    solo_follow(cluster_new_at(3, LEVEL_BEFORE));
    solo.cluster->configure = hold_level;
    upgrade();
    CU_ASSERT_TRUE(paxos_level_on_hold(solo_core()));
    solo_end();
}

/* Whether a peer that returns without a Hello is sent a Prepare. */
static bool asks_an_old_program(void)
{
    solo_link(OTHER, false);
    solo_link_silently(OTHER, true);
    (void)solo_stand();
    return solo_sent(OTHER, MESSAGE_PREPARE) != NULL;
}

/* HE4 (hello.h). */
static void test_lists__a_downgraded_peer_is_not_asked_to_promise(void)
{
    solo_follow(cluster_new(3));
    CU_ASSERT_FALSE(asks_an_old_program());
    solo_end();
}

static void test_lists__a_newcomer_does_not_inherit_the_link_of_its_place(void)
{
    solo_follow(cluster_new_at(5, LEVEL_LATEST));
    struct cell_config list = without(4);

    list.members[4] =
        (struct cell_member){.id = list.next_id++, .role = MEMBER_LEARNER, .incarnation = 99};
    hello(OTHER, &list);
    CU_ASSERT_FALSE(paxos_linked(solo_core(), list.members[4].id));
    solo_end();
}

static void test_lists__the_first_leader_of_new_voters_waits_for_no_grant_to_the_old(void)
{
    solo_follow(cluster_new_at(3, LEVEL_LATEST));
    struct cell_config list = solo_next_list(solo.chosen + 1);
    uint64_t ballot = ballot_base(1) + solo_ballot(PEER, 1);

    choose(&list);
    solo_run(1); /* the sync of its record must not grant again */
    solo_say(PEER, (struct message){
                       .kind = MESSAGE_PREPARE, .ballot = ballot, .first_slot = solo.chosen + 1});
    CU_ASSERT_EQUAL(paxos_promised(solo_core()), ballot);
    solo_end();
}

static void test_lists__a_hello_is_repeated_only_to_a_peer_whose_stored_level_differs(void)
{
    solo_follow(cluster_new_at(3, LEVEL_LATEST));
    solo_hello(OTHER, LEVEL_LATEST, LEVEL_BEFORE, paxos_members(solo_core()));
    solo_run(2 * PAXOS_LEASE_MS_DEFAULT);
    CU_ASSERT_PTR_NOT_NULL(solo_sent(OTHER, MESSAGE_HELLO));
    CU_ASSERT_PTR_NULL(solo_sent(PEER, MESSAGE_HELLO));
    solo_end();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_lists__a_member_leaves_if_the_list_names_another_incarnation),
        TEST(test_lists__a_removed_member_votes_no_more_and_halts_when_its_disk_says_so),
        TEST(test_lists__a_list_of_another_founding_or_directory_is_not_adopted),
        TEST(test_lists__a_truncated_hello_is_ignored),
        TEST(test_lists__a_list_that_comes_while_the_disk_is_full_is_stored_later),
        TEST(test_lists__the_disk_shows_that_an_applied_change_of_voters_is_chosen),
        TEST(test_lists__an_answer_that_waited_for_the_disk_is_not_sent_to_a_removed_member),
        TEST(test_lists__a_leader_that_hears_of_later_voters_steps_down),
        TEST(test_lists__only_a_leader_that_has_applied_the_newest_list_may_change_it),
        TEST(test_lists__no_list_is_proposed_before_the_cell_opens),
        TEST(test_lists__half_of_the_voters_are_no_majority_that_has_caught_up),
        TEST(test_lists__the_level_of_a_list_is_stored_no_later_than_the_list),
        TEST(test_lists__the_setting_holds_the_level_from_the_start),
        TEST(test_lists__a_downgraded_peer_is_not_asked_to_promise),
        TEST(test_lists__a_newcomer_does_not_inherit_the_link_of_its_place),
        TEST(test_lists__the_first_leader_of_new_voters_waits_for_no_grant_to_the_old),
        TEST(test_lists__a_hello_is_repeated_only_to_a_peer_whose_stored_level_differs),
    };

    return run_suite("solo_lists", cases, sizeof cases / sizeof cases[0], argc, argv);
}
