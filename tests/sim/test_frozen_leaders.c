/* Whole runs in which hosts freeze the leaders together with their clocks. */
#include <stdio.h>
#include <string.h>

#include "tests/sim/sim.h"
#include "tests/support/runner.h"

enum { RUNS = 12 };

static struct sim sim;

struct outcome {
    uint32_t old_reads, other_failures;
    uint64_t freezes;
};

/* Stops at the first failure. */
static struct outcome freeze_leaders(bool trusts_clocks)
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
        sim_run(&sim, seed, &swarm, NULL, false);
        o.freezes += sim.journal.counts[COUNT_REPLICA_PAUSES];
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
    struct outcome o = freeze_leaders(false);

    CU_ASSERT_EQUAL(o.old_reads + o.other_failures, 0);
    CU_ASSERT_TRUE(o.freezes >= RUNS);
}

static void test_frozen_leaders__do_so_if_they_trust_their_clocks(void)
{
    CU_ASSERT_EQUAL(freeze_leaders(true).old_reads, 1);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_frozen_leaders__answer_no_read_with_an_old_value_by_default),
        TEST(test_frozen_leaders__do_so_if_they_trust_their_clocks),
    };
    return run_suite("sim_frozen_leaders", cases, sizeof cases / sizeof cases[0], argc, argv);
}
