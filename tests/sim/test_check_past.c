/* Whole runs compare reads of the past, and the comparison notices a past that differs. */
#include <stdio.h>
#include <string.h>

#include "tests/sim/sim.h"
#include "tests/support/runner.h"

enum { RUNS_MAX = 200 };

static struct sim sim;

static void run(uint64_t seed)
{
    struct swarm swarm;

    swarm_draw(&swarm, seed);
    sim_run(&sim, seed, &swarm, NULL, false);
    if (journal_failed(&sim.journal))
        printf("seed %u: %s\n", (unsigned)seed, sim.journal.what);
    CU_ASSERT_FALSE(journal_failed(&sim.journal));
}

static void test_check_past__runs_compare_old_values_after_each_kind_of_event(void)
{
    enum count unseen[] = {COUNT_PAST_LIMITS,        COUNT_PAST_FORGETS,
                           COUNT_PAST_READS_PARTIAL, COUNT_PAST_READS_RESTORED,
                           COUNT_PAST_AGREEMENTS,    COUNT_TRANSFERS,
                           COUNT_LEADER_CHANGES,     COUNT_LEVEL_RISES};
    size_t left = sizeof unseen / sizeof unseen[0];

    for (uint64_t seed = 1; seed <= RUNS_MAX && left > 0; seed++) {
        run(seed);
        for (size_t i = left; i-- > 0;)
            if (sim.journal.counts[COUNT_PAST_VALUES] > 0 && sim.journal.counts[unseen[i]] > 0)
                unseen[i] = unseen[--left];
        sim_release(&sim);
    }
    CU_ASSERT_EQUAL(left, 0);
}

static void change_value(struct model_version *v)
{
    v->content_hash++;
}

static void remove_node(struct model_version *v)
{
    v->alive = false;
}

static void add_node(struct model_version *v)
{
    *v = v->alive && v->owner == 0 ? *v
                                   : (struct model_version){.revision = v->revision, .alive = true};
}

/* Ends runs with wrong copies, until the check says `complaint`. */
static bool notices(void (*spoil)(struct model_version *), const char *complaint)
{
    bool has_noticed = false;

    for (uint64_t seed = 1; seed <= RUNS_MAX / 10 && !has_noticed; seed++) {
        run(seed);
        for (uint32_t i = 0; i < sim.model.paths_count; i++)
            for (uint32_t k = 0; k < sim.model.paths[i].versions_count; k++)
                spoil(&sim.model.paths[i].versions[k]);
        for (uint32_t i = 0; i < sim.servers_count; i++)
            if (server_is_sound(&sim, sim.servers[i].id))
                check_past(&sim.servers[i], true);
        has_noticed = strstr(sim.journal.what, complaint) != NULL;
        sim_release(&sim);
    }
    return has_noticed;
}

static void test_check_past__a_past_that_differs_from_the_copy_is_found(void)
{
    CU_ASSERT_TRUE(notices(change_value, "it shows another value of"));
    CU_ASSERT_TRUE(notices(remove_node, "it invents"));
    CU_ASSERT_TRUE(notices(add_node, "it leaves out"));
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_check_past__runs_compare_old_values_after_each_kind_of_event),
        TEST(test_check_past__a_past_that_differs_from_the_copy_is_found),
    };
    return run_suite("sim_check_past", cases, sizeof cases / sizeof cases[0], argc, argv);
}
