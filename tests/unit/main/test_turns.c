/* The loop's turns, with cells whose steps take a made-up time. */
#include "coordd/main/turns.h"

#include "libcoord/base/units.h"
#include "tests/support/runner.h"

enum { LONG_MS = 20, ROUNDS = 200 };

struct cells {
    uint32_t busy; /* a bit for each cell whose step takes LONG_MS */
    uint32_t steps[TURNS_CELLS_MAX];
};

static int64_t step(void *context, uint32_t cell, int64_t now_ns)
{
    struct cells *cells = context;
    cells->steps[cell]++;
    return now_ns + ((cells->busy >> cell & 1) != 0 ? ms_to_ns(LONG_MS) : 1000);
}

/* Returns the longest round. */
static int64_t run(struct turns *t, struct cells *cells, uint32_t count, int rounds)
{
    int64_t longest_ns = 0;
    for (int i = 0; i < rounds; i++)
        longest_ns = ns_max(longest_ns, turns_round(t, count, 0, step, cells));
    return longest_ns;
}

static void test_turns__quiet_cells_all_get_a_step_in_each_round(void)
{
    for (uint32_t count = 1; count <= TURNS_CELLS_MAX; count++) {
        struct turns t = {0};
        struct cells cells = {0};
        (void)run(&t, &cells, count, 3);
        for (uint32_t i = 0; i < TURNS_CELLS_MAX; i++)
            CU_ASSERT_EQUAL(cells.steps[i], i < count ? 3 : 0);
        CU_ASSERT_FALSE(t.is_behind);
    }
}

static void test_turns__a_round_stays_short_when_all_cells_become_busy_at_once(void)
{
    struct turns t = {0};
    struct cells cells = {.busy = UINT32_MAX};
    CU_ASSERT_TRUE(run(&t, &cells, TURNS_CELLS_MAX, ROUNDS) <=
                   ms_to_ns(2 * (TURNS_SLICE_MS + LONG_MS)));
    CU_ASSERT_TRUE(t.is_behind);
}

static void test_turns__a_quiet_cell_does_not_wait_for_31_busy_ones_which_take_turns(void)
{
    enum { QUIET = 17 };
    struct turns t = {0};
    struct cells cells = {.busy = ~(UINT32_C(1) << QUIET)};
    (void)run(&t, &cells, TURNS_CELLS_MAX, TURNS_CELLS_MAX);
    cells = (struct cells){.busy = cells.busy};
    (void)run(&t, &cells, TURNS_CELLS_MAX, 31 * 5);
    for (uint32_t i = 0; i < TURNS_CELLS_MAX; i++)
        CU_ASSERT_EQUAL(cells.steps[i], i == QUIET ? 31 * 5 : 5);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_turns__quiet_cells_all_get_a_step_in_each_round),
        TEST(test_turns__a_round_stays_short_when_all_cells_become_busy_at_once),
        TEST(test_turns__a_quiet_cell_does_not_wait_for_31_busy_ones_which_take_turns),
    };
    return run_suite("turns", cases, sizeof cases / sizeof cases[0], argc, argv);
}
