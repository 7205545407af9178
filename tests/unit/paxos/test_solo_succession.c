/* test_solo_succession.c - when a leader keeps its term, and who may follow it. */
#include <CUnit/CUnit.h>

#include "coordd/paxos/core.h"
#include "tests/support/runner.h"
#include "tests/unit/paxos/solo.h"

enum {
    STEP_MS = 25,
    LEASE_MS = PAXOS_LEASE_MS_DEFAULT,
    STALL_MS = LEADER_STALL_LEASES * LEASE_MS,
};

static struct message accepted(uint64_t held, enum fitness fitness)
{
    return (struct message){.kind = MESSAGE_ACCEPTED,
                            .ballot = solo.ballot,
                            .round = paxos_round(solo_core()),
                            .granted = true,
                            .held = held,
                            .fitness = fitness};
}

static void store_all(int machine)
{
    solo_say(machine, accepted(paxos_last_slot(solo_core()), FITNESS_COUNTS));
}

/* Both followers store the trial entry. Then only one can store, and so none could lead (C25). */
static void
test_succession__a_hung_leader_stays_if_a_needed_disk_fills_just_before_it_would_go(void)
{
    solo_lead(cluster_new(3));
    solo.machine->disk_stuck = true;
    CU_ASSERT_TRUE_FATAL(cluster_propose(solo.cluster, SELF, "x"));
    for (int ms = 0; ms < STALL_MS - LEASE_MS / 2; ms += STEP_MS) {
        solo_run(STEP_MS);
        store_all(PEER);
        store_all(OTHER);
    }
    uint64_t held = paxos_last_slot(solo_core());

    for (int ms = 0; ms < STALL_MS; ms += STEP_MS) {
        solo_run(STEP_MS);
        store_all(PEER);
        solo_say(OTHER, accepted(held, FITNESS_DISK_FULL));
    }
    CU_ASSERT_TRUE(paxos_in_contact(solo_core(), solo.cluster->now_ns));
    solo_end();
}

/* This bypasses the cluster, whose disks hold too few slots. Every write is durable at once. */
static void step_without_a_disk(struct paxos_event e)
{
    struct paxos_effects out;

    paxos_effects_init(&out);
    e.now_ns = solo.cluster->now_ns;
    paxos_step(solo_core(), &e, &out);
    if (out.persists_count > 0) {
        e = (struct paxos_event){.kind = PAXOS_EVENT_PERSISTED,
                                 .now_ns = e.now_ns,
                                 .sequence = out.persists[out.persists_count - 1].sequence};
        paxos_step(solo_core(), &e, &out);
    }
    while (paxos_next_chosen(solo_core(), &out) != NULL)
        continue;
    paxos_effects_release(&out);
}

static void choose_with_peer(int slots)
{
    struct blob *value = blob_new(1);

    for (int i = 0; i < slots; i++) {
        step_without_a_disk((struct paxos_event){.kind = PAXOS_EVENT_PROPOSE, .value = value});
        struct message m = accepted(paxos_last_slot(solo_core()), FITNESS_COUNTS);

        step_without_a_disk(
            (struct paxos_event){.kind = PAXOS_EVENT_MESSAGE,
                                 .from = PEER + 1,
                                 .incarnation = solo.cluster->machines[PEER].incarnation,
                                 .message = &m});
    }
    blob_unref(value);
}

/* The same readiness decides whether a new member gets its vote (C23, M3). */
static void test_succession__a_follower_that_answers_but_is_far_behind_is_no_heir(void)
{
    solo_lead(cluster_new(3));
    store_all(OTHER);
    choose_with_peer(PAXOS_READY_SLOTS);
    CU_ASSERT_PTR_NULL(paxos_why_no_heir(solo_core(), OTHER + 1));
    choose_with_peer(1);
    CU_ASSERT_PTR_NOT_NULL(paxos_why_no_heir(solo_core(), OTHER + 1));
    CU_ASSERT_PTR_NULL(paxos_why_no_heir(solo_core(), PEER + 1));
    solo_end();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_succession__a_hung_leader_stays_if_a_needed_disk_fills_just_before_it_would_go),
        TEST(test_succession__a_follower_that_answers_but_is_far_behind_is_no_heir),
    };

    return run_suite("solo_succession", cases, sizeof cases / sizeof cases[0], argc, argv);
}
