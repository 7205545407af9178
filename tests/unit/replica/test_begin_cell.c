/* test_begin_cell.c - a cell from `coordd init` starts its counters at the time of day, and waits
 * for the leases of an earlier cell. */
#include <stdio.h>

#include "coordd/state/epoch.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/cell.h"

enum { PATIENCE_MS = 3000, WAIT_MS = 4000 };

static struct cell *new_cell(uint32_t wait_ms, int64_t later_ms)
{
    struct cell *c = cell_new();

    c->config.level = LEVEL_LATEST;
    c->config.begins_cell = true;
    c->config.first_wait_ms = wait_ms;
    c->wall_offset_ms = INT64_C(1800000000000) + later_ms;
    for (int i = 0; i < CELL_MEMBERS; i++)
        (void)snprintf(c->config.members[i].address, REPLICA_ADDRESS_BYTES_MAX, "h%d:1", i + 1);
    return c;
}

static const struct state *state_of(const struct cell *c, int i)
{
    return replica_state(c->members[i].replica);
}

/* Runs until a member serves, but not a millisecond longer. Its BeginCell is not chosen yet. */
static int first_leader(struct cell *c)
{
    struct replica_view view;

    c->delay_ms = 5;
    cell_start_all(c);
    for (int t = 0; t < PATIENCE_MS; t++, cell_run(c, 1))
        for (int i = 0; i < CELL_MEMBERS; i++)
            if (cell_view(c, i, &view), view.serving)
                return i;
    CU_FAIL_FATAL("nobody serves");
    return 0;
}

static int put(struct cell *c)
{
    return cell_put_done(c, cell_leader(c), "/a", "mine");
}

static void test_begin_cell__nobody_is_served_before_it_and_the_wait(void)
{
    struct cell *c = new_cell(WAIT_MS, 0);
    int leader = first_leader(c);

    CU_ASSERT_FATAL(state_may_begin_cell(state_of(c, leader)));
    CU_ASSERT_EQUAL(cell_put_answer(c, cell_put(c, leader, "/a", "mine")), ERR_UNAVAILABLE);
    cell_run(c, WAIT_MS - 100);
    CU_ASSERT_EQUAL(put(c), ERR_UNAVAILABLE);
    cell_run(c, 1000);
    CU_ASSERT_EQUAL(put(c), ERR_OK);
    cell_settle(c);
    CU_ASSERT_PTR_NULL(state_check(state_of(c, leader)));
    cell_free(c);
}

static void test_begin_cell__the_next_leader_proposes_one_that_was_lost(void)
{
    struct cell *c = new_cell(0, 0);
    int leader = first_leader(c);

    c->members[leader].cut = true;
    cell_crash(c, leader);
    leader = cell_leader(c);
    cell_run(c, 100);
    CU_ASSERT_EQUAL(put(c), ERR_OK);
    CU_ASSERT(state_revision(state_of(c, leader)) >> EPOCH_COUNTER_BITS > 1);
    cell_free(c);
}

static void test_begin_cell__numbers_rise_within_a_second(void)
{
    uint64_t last = 0;

    for (int64_t later_ms = 0; later_ms < 1200; later_ms += 300) {
        struct cell *c = new_cell(0, later_ms);
        const struct state *s = state_of(c, first_leader(c));

        cell_run(c, 100);
        CU_ASSERT(state_revision(s) > last);
        CU_ASSERT_EQUAL(put(c), ERR_OK);
        CU_ASSERT_FALSE(state_is_ahead_of(s, state_time_ms(s)));
        last = state_revision(s);
        cell_free(c);
    }
}

static void test_begin_cell__a_cell_that_has_served_does_not_begin_again(void)
{
    struct cell *c = new_cell(WAIT_MS, 0);

    c->config.begins_cell = false;
    cell_start_all(c);
    CU_ASSERT_EQUAL(put(c), ERR_OK);
    cell_settle(c);
    uint64_t revision = state_revision(state_of(c, 0));
    for (int i = 0; i < CELL_MEMBERS; i++)
        cell_crash(c, i);
    c->config.begins_cell = true;
    cell_start_all(c);
    CU_ASSERT_EQUAL(put(c), ERR_OK);
    CU_ASSERT_EQUAL(state_revision(state_of(c, cell_leader(c))), revision + 1);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_begin_cell__nobody_is_served_before_it_and_the_wait),
        TEST(test_begin_cell__the_next_leader_proposes_one_that_was_lost),
        TEST(test_begin_cell__numbers_rise_within_a_second),
        TEST(test_begin_cell__a_cell_that_has_served_does_not_begin_again),
    };

    return run_suite("begin cell", cases, sizeof cases / sizeof cases[0], argc, argv);
}
