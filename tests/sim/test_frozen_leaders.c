/* Whole runs in which hosts freeze the leaders together with their clocks. */
#include <stdio.h>
#include <string.h>

#include "tests/sim/sim.h"
#include "tests/support/runner.h"

enum { RUNS = 12 };

static struct sim sim;

struct outcome {
    uint32_t old_reads, other_failures;
    uint64_t freezes, shown_confirmations, interrupted_commands;
};

/* Stops at the first failure. */
static struct outcome freeze_leaders(bool trusts_clocks, bool has_spans)
{
    struct outcome o = {0};
    uint32_t runs = 0;

    for (uint64_t seed = 1; runs < RUNS && o.old_reads + o.other_failures == 0; seed++) {
        struct swarm swarm;

        swarm_draw(&swarm, seed);
        if (swarm.freezes == 0 || swarm.members == 1)
            continue;
        runs++;
        swarm.trusts_clocks = trusts_clocks;
        swarm.distrusts_clocks = 0;
        swarm.spans = has_spans;
        sim_run(&sim, seed, &swarm, NULL, false);
        o.freezes += sim.journal.counts[COUNT_REPLICA_PAUSES];
        o.shown_confirmations += sim.journal.counts[COUNT_SPAN_READS];
        o.interrupted_commands += sim.journal.counts[COUNT_SPAN_LEADER_CHANGES];
        if (journal_failed(&sim.journal)) {
            bool is_old = strstr(sim.journal.what, "had been shown before it was made") != NULL;

            printf("run %u: %s\n", runs, sim.journal.what);
            o.old_reads += is_old;
            o.other_failures += !is_old;
        }
        sim_release(&sim);
    }
    return o;
}

static void test_frozen_leaders__answer_no_read_with_an_old_value_by_default(void)
{
    struct outcome o = freeze_leaders(false, false);

    CU_ASSERT_EQUAL(o.old_reads + o.other_failures, 0);
    CU_ASSERT_TRUE(o.freezes >= RUNS);
}

static void test_frozen_leaders__do_so_if_they_trust_their_clocks(void)
{
    CU_ASSERT_EQUAL(freeze_leaders(true, false).old_reads, 1);
}

static void test_frozen_leaders__show_no_command_a_state_from_before_its_start(void)
{
    struct outcome o = freeze_leaders(false, true);

    CU_ASSERT_EQUAL(o.old_reads + o.other_failures, 0);
    CU_ASSERT_TRUE(o.shown_confirmations >= RUNS && o.interrupted_commands >= RUNS);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_frozen_leaders__answer_no_read_with_an_old_value_by_default),
        TEST(test_frozen_leaders__do_so_if_they_trust_their_clocks),
        TEST(test_frozen_leaders__show_no_command_a_state_from_before_its_start),
    };
    return run_suite("sim_frozen_leaders", cases, sizeof cases / sizeof cases[0], argc, argv);
}
