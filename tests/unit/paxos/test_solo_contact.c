/* test_solo_contact.c - how members stay in contact, and what a follower says of its fitness. */
#include <CUnit/CUnit.h>

#include "coordd/paxos/core.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/solo.h"

static enum fitness fitness(void)
{
    return paxos_fitness(solo_core(), solo.cluster->now_ns);
}

static void test_contact__a_follower_that_was_cut_off_counts_only_when_it_has_caught_up(void)
{
    solo_follow(cluster_new(3));
    CU_ASSERT_EQUAL(fitness(), FITNESS_COUNTS);
    solo_run(FITNESS_LAG_MS + 1);
    struct message m = solo_accept();

    m.previous_slot = m.chosen = solo.chosen + 5;
    solo_say(PEER, m);
    CU_ASSERT_EQUAL(solo_expect(PEER, MESSAGE_ACCEPTED)->fitness, FITNESS_BEHIND);
    solo_end();
}

static void test_contact__a_disk_that_is_never_idle_does_not_hang_while_it_finishes_writes(void)
{
    solo_follow(cluster_new(3));
    cluster_disk(solo.cluster, SELF, true);
    for (uint64_t slot = solo.chosen + 1; slot <= solo.chosen + 2; slot++) {
        struct message m = solo_accept();

        m.previous_slot = slot - 1;
        solo_say(PEER, with_value(m, slot, solo.ballot, "x"));
    }
    solo_run(FITNESS_DISK_MS - 1);
    solo_step((struct paxos_event){.kind = PAXOS_EVENT_PERSISTED,
                                   .sequence = solo.machine->waiting[0].sequence});
    solo_run(FITNESS_DISK_MS - 1);
    CU_ASSERT_NOT_EQUAL(fitness(), FITNESS_DISK_HUNG);
    solo_run(2);
    CU_ASSERT_EQUAL(fitness(), FITNESS_DISK_HUNG);
    solo_end();
}

static void test_contact__a_learner_keeps_its_leader_when_the_member_list_changes(void)
{
    struct cluster *c = cluster_new_at(3, LEVEL_LATEST);
    int leader = leader_of(c);

    cluster_run(c, 100);
    const struct paxos *learner = c->machines[cluster_join(c, leader)].paxos;
    struct cell_config list = *paxos_members(c->machines[leader].paxos);

    list.members[leader].priority++;
    cluster_propose_list(c, leader, &list);
    for (int ms = 0; ms < 200; ms++) {
        cluster_run(c, 1);
        CU_ASSERT_EQUAL_FATAL(paxos_leader(learner), (uint32_t)leader + 1);
    }
    CU_ASSERT_EQUAL(paxos_members_applied(learner)->version, list.version + 1);
    cluster_free(c);
}

static void test_contact__a_hold_on_the_level_is_told_again_if_its_hello_was_lost(void)
{
    solo_follow(cluster_new_at(3, LEVEL_LATEST));
    solo_step((struct paxos_event){.kind = PAXOS_EVENT_HOLD});
    CU_ASSERT_PTR_NOT_NULL(solo_sent(OTHER, MESSAGE_HELLO));
    solo_run(2000);
    CU_ASSERT_PTR_NOT_NULL(solo_sent(OTHER, MESSAGE_HELLO));
    solo_end();
}

static void slow_heartbeats(struct paxos_config *config)
{
    config->lease_ms = 1000;
    config->heartbeat_ms = LEASE_BRIDGED_MS_MAX - 10;
}

/* If the leader's process dies, its followers wait for the firm part of their grants. */
static void test_contact__a_quiet_leader_with_slow_heartbeats_does_not_delay_its_successor(void)
{
    solo_lead(cluster_new_with(3, LEVEL_LATEST, slow_heartbeats));
    paxos_set_quiet(solo_core(), true);
    solo_step((struct paxos_event){.kind = PAXOS_EVENT_ROUND});
    uint32_t firm_ms = solo_expect(PEER, MESSAGE_ACCEPT)->firm_ms;

    CU_ASSERT(firm_ms > 0 && firm_ms <= LEASE_BRIDGED_MS_MAX + PAXOS_FIRM_MS_DEFAULT);
    solo_end();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_contact__a_follower_that_was_cut_off_counts_only_when_it_has_caught_up),
        TEST(test_contact__a_disk_that_is_never_idle_does_not_hang_while_it_finishes_writes),
        TEST(test_contact__a_learner_keeps_its_leader_when_the_member_list_changes),
        TEST(test_contact__a_hold_on_the_level_is_told_again_if_its_hello_was_lost),
        TEST(test_contact__a_quiet_leader_with_slow_heartbeats_does_not_delay_its_successor),
    };

    return run_suite("solo_contact", cases, sizeof cases / sizeof cases[0], argc, argv);
}
