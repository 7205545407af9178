/* test_unapplied.c - a leader whose budget keeps it from applying entries that are chosen. */
#include <CUnit/CUnit.h>
#include <stdio.h>

#include "coordd/state/state.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/cell.h"

/* The puts make three slots. The answers of the second take longer than a heartbeat. */
enum { LEASE_MS = 350, SLOT_PUTS = 100, PUTS = 1 + SLOT_PUTS + (1 + SLOT_PUTS), PATIENCE_MS = 500 };

static uint64_t revision_at(const struct cell *c, int i)
{
    return state_revision(replica_state(c->members[i].replica));
}

/* A follower has no answers to deliver, so it applies sooner. A stale read shows its state. */
static void test_unapplied__a_read_is_not_older_than_a_follower_was(void)
{
    struct cell *c = cell_new();
    char content[16];

    c->config.turn_work = 20;
    c->config.firm_ms = LEASE_MS; /* or the read would wait for the lease */
    c->config.pipeline_commands = SLOT_PUTS;
    cell_start_all(c);
    int leader = cell_leader(c), follower = (leader + 1) % CELL_MEMBERS;
    CU_ASSERT_EQUAL_FATAL(cell_put_done(c, leader, "/a", "0"), COORD__V1__STATUS__OK);
    uint64_t last = revision_at(c, leader) + PUTS;

    for (int i = 1; i <= PUTS; i++) { /* no time passes, so the slots are chosen together */
        (void)snprintf(content, sizeof content, "%d", i);
        (void)cell_put(c, leader, "/a", content);
        for (int round = 0; round < 2; round++) /* the batch gathers for so long */
            cell_step(c, leader, &(struct replica_event){.kind = REPLICA_EVENT_TIME});
    }
    for (int t = 0; t < PATIENCE_MS && revision_at(c, follower) < last; t++)
        cell_run(c, 1);
    CU_ASSERT_EQUAL_FATAL(revision_at(c, follower), last);
    CU_ASSERT_FATAL(revision_at(c, leader) < last);
    CU_ASSERT_STRING_EQUAL(cell_get(c, leader, "/a", PATIENCE_MS), content);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_unapplied__a_read_is_not_older_than_a_follower_was),
    };

    return run_suite("unapplied", cases, sizeof cases / sizeof cases[0], argc, argv);
}
