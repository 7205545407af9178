/* test_upgrade.c - whole servers raise their feature level. machines.c checks the directories. */
#include "tests/sim/byzantine/machines.h"
#include "tests/support/runner.h"

enum { WAIT_MS = 2 * MACHINES_LEVEL_AFTER_MS };

static void restart(struct fleet *f, uint32_t seat, uint32_t level)
{
    machine_crash(f, &f->machines[seat]);
    f->machines[seat].level = level;
    machine_start(f, &f->machines[seat]);
    fleet_run(f, 500);
}

static struct fleet *with_upgraded(uint32_t count)
{
    struct fleet *f = fleet_of_level(1, LEVEL_BOUNDS);

    for (uint32_t m = 0; m < count; m++)
        restart(f, m, LEVEL_LATEST);
    return f;
}

static void expect_risen(struct fleet *f)
{
    for (uint32_t m = 0; m < f->count; m++) {
        CU_ASSERT_EQUAL(bft_replica_members(f->machines[m].replica)->level, LEVEL_LATEST);
        CU_ASSERT_EQUAL(f->machines[m].disk.level, LEVEL_LATEST);
    }
    CU_ASSERT_PTR_NULL(fleet_free(f));
}

static void test_upgrade__the_level_rises_some_time_after_the_fifth_program(void)
{
    struct fleet *f = with_upgraded(4);

    fleet_run(f, WAIT_MS);
    restart(f, 4, LEVEL_LATEST);
    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        CU_ASSERT_TRUE(f->machines[m].disk.level <= LEVEL_BOUNDS);
    fleet_run(f, MACHINES_LEVEL_AFTER_MS);
    expect_risen(f);
}

static void test_upgrade__the_level_waits_for_the_fifth_directory(void)
{
    struct fleet *f = with_upgraded(5);

    f->machines[4].disk_hangs = true;
    fleet_run(f, WAIT_MS);
    CU_ASSERT_EQUAL(f->level, LEVEL_BOUNDS);
    restart(f, 0, LEVEL_LATEST);
    f->machines[4].disk_hangs = false;
    fleet_run(f, 2000);
    expect_risen(f);
}

static void test_upgrade__a_new_cell_rises_at_once_and_a_new_machine_follows(void)
{
    struct fleet *f = fleet_new(1);

    CU_ASSERT_EQUAL(f->level, LEVEL_LATEST);
    fleet_replace(f, fleet_join(f, 3), BFT_ALL);
    fleet_run(f, 2500);
    restart(f, BFT_MEMBERS, LEVEL_LATEST);
    expect_risen(f);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_upgrade__the_level_rises_some_time_after_the_fifth_program),
        TEST(test_upgrade__the_level_waits_for_the_fifth_directory),
        TEST(test_upgrade__a_new_cell_rises_at_once_and_a_new_machine_follows),
    };

    return run_suite("upgrade", cases, sizeof cases / sizeof cases[0], argc, argv);
}
