/* test_unusable_lists.c - a member acts on no member list that is damaged or superseded. */
#include <CUnit/CUnit.h>

#include "coordd/paxos/ballot.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/solo.h"

/* The decoder stops at the first member, so what it has read so far lacks this one. */
static void test_unusable_lists__a_damaged_list_in_a_hello_removes_nobody(void)
{
    solo_follow(cluster_new_at(3, LEVEL_LATEST));
    struct cell_config list = solo_next_list(0);

    list.next_id = 1;
    solo_hello(OTHER, LEVEL_LATEST, LEVEL_LATEST, &list);
    solo_run(1);
    CU_ASSERT_PTR_NULL(solo.machine->halted);
    CU_ASSERT_FALSE(solo_record().removed);
    CU_ASSERT_EQUAL(paxos_members(solo_core())->version, list.version - 1);
    solo_end();
}

/* The member applies a change of voters, and follows PEER in the new configuration. */
static void change_voters(void)
{
    struct cell_config list = solo_next_list(solo.chosen + 1);

    solo_say(PEER, with_list(solo_accept(), solo.chosen + 1, solo.ballot, &list));
    solo_run(1);
    solo.chosen++;
    solo_say(PEER, solo_accept());
    solo.ballot = ballot_base(list.configuration) + solo_ballot(PEER, 1);
    solo_say(PEER, solo_accept());
    solo_run(1);
    CU_ASSERT_EQUAL_FATAL(solo.machine->promised, solo.ballot);
}

/* A step after which the host applies nothing, as when it has spent the budget of its turn. */
static void step_without_applying(struct paxos_event e)
{
    struct paxos_effects out;

    paxos_effects_init(&out);
    e.now_ns = solo.cluster->now_ns;
    paxos_step(solo_core(), &e, &out);
    paxos_effects_release(&out);
}

/* Any ballot of the snapshot's configuration is below the member's own promise. */
static void test_unusable_lists__after_an_older_snapshot_it_stands_only_with_the_new_voters(void)
{
    struct buffer members = BUFFER_INIT;

    solo_follow(cluster_new_at(3, LEVEL_LATEST));
    uint64_t slot = solo.chosen;

    paxos_put_membership(solo_core(), &members);
    change_voters();
    solo.machine->floor = slot; /* the log is cut, and the checkpoint is lost */
    solo_restart();
    solo_hello(PEER, LEVEL_LATEST, LEVEL_LATEST, NULL);
    solo_run(2 * PAXOS_LEASE_MS_DEFAULT);
    CU_ASSERT_TRUE_FATAL(paxos_lost(solo_core()) && paxos_can_install(solo_core(), slot));
    step_without_applying((struct paxos_event){
        .kind = PAXOS_EVENT_INSTALL, .slot = slot, .bytes = buffer_slice(&members)});
    struct message heir = {.kind = MESSAGE_RELINQUISH, .ballot = solo.ballot, .number = SELF + 1};

    step_without_applying(
        (struct paxos_event){.kind = PAXOS_EVENT_MESSAGE,
                             .from = PEER + 1,
                             .incarnation = solo.cluster->machines[PEER].incarnation,
                             .message = &heir});
    CU_ASSERT_EQUAL(paxos_role(solo_core()), PAXOS_FOLLOWER);
    solo_step((struct paxos_event){.kind = PAXOS_EVENT_TIME});
    CU_ASSERT(solo_stand() > solo.ballot);
    solo_end();
    buffer_release(&members);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_unusable_lists__a_damaged_list_in_a_hello_removes_nobody),
        TEST(test_unusable_lists__after_an_older_snapshot_it_stands_only_with_the_new_voters),
    };

    return run_suite("unusable_lists", cases, sizeof cases / sizeof cases[0], argc, argv);
}
