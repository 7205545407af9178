/* test_log_reads.c - a member reads its log for a peer, and the read is slow or finds nothing. */
#include <CUnit/CUnit.h>

#include "coordd/paxos/flow.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/solo.h"

static void short_memory(struct paxos_config *config)
{
    config->log_keep_entries = 1;
}

/* The member leads. OTHER has missed three values, and the first two are only on the disk. */
static void leave_other_behind(void)
{
    solo_lead(cluster_new_with(3, LEVEL_LATEST, short_memory));
    solo_link(OTHER, false);
    for (int i = 0; i < 3; i++) {
        CU_ASSERT_TRUE_FATAL(cluster_propose(solo.cluster, SELF, "x"));
        solo_acknowledge(PEER);
    }
    solo.machine->reads_stuck = true;
}

/* A leader that began the read again would never get a row to that follower. */
static void test_log_reads__a_slow_read_is_awaited_while_the_follower_answers_heartbeats(void)
{
    leave_other_behind();
    solo_link(OTHER, true);
    struct paxos_read read = solo.machine->last_read;

    for (int i = 0; i < 10; i++) {
        solo_run(FLOW_RESEND_MS / 2);
        solo_say(OTHER, (struct message){.kind = MESSAGE_ACCEPTED,
                                         .ballot = solo.ballot,
                                         .held = solo.chosen,
                                         .round = paxos_round(solo_core()),
                                         .granted = true});
    }
    cluster_read(solo.cluster, SELF, read);
    CU_ASSERT(solo_expect(OTHER, MESSAGE_ACCEPT)->entries_count > 0);
    solo_end();
}

static void fetch(void)
{
    solo_say(PEER, (struct message){.kind = MESSAGE_FETCH,
                                    .first_slot = solo.chosen + 1,
                                    .last_slot = solo.chosen + 3});
}

/* The storage then answers without an array of rows. */
static void test_log_reads__a_peer_learns_of_a_cut_that_has_overtaken_its_fetch(void)
{
    leave_other_behind();
    fetch();
    uint64_t token = solo.machine->last_read.token;

    solo_step((struct paxos_event){.kind = PAXOS_EVENT_CUT, .slot = solo.chosen + 3});
    solo_step((struct paxos_event){.kind = PAXOS_EVENT_LOG_READ, .token = token});
    CU_ASSERT_EQUAL(solo_expect(PEER, MESSAGE_FETCHED)->entries_count, 0);
    fetch();
    CU_ASSERT_EQUAL(solo_expect(PEER, MESSAGE_FETCHED)->checkpoint, solo.chosen + 3);
    solo_end();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_log_reads__a_slow_read_is_awaited_while_the_follower_answers_heartbeats),
        TEST(test_log_reads__a_peer_learns_of_a_cut_that_has_overtaken_its_fetch),
    };

    return run_suite("log_reads", cases, sizeof cases / sizeof cases[0], argc, argv);
}
