/* test_overload.c - whole servers under large requests and slow blocks. Nobody lies. */
#include "tests/sim/byzantine/machines.h"
#include "tests/support/runner.h"

enum { FOLLOWERS = BFT_ALL & ~(1 << 1) }; /* in view 1 */

static uint64_t view_of(const struct fleet *f)
{
    return bft_replica_agreement(f->machines[0].replica).view;
}

static bool all_have_sessions(const struct fleet *f)
{
    for (uint32_t m = 0; m < f->count; m++)
        if (state_sessions_count(f->machines[m].replica->state) < f->sessions_count)
            return false;
    return true;
}

static void run_until_applied(struct fleet *f)
{
    for (int ms = 0; ms < 5000 && !all_have_sessions(f); ms += MACHINES_TICK_MS)
        fleet_run(f, MACHINES_TICK_MS);
    CU_ASSERT_TRUE(all_have_sessions(f));
}

static void test_overload__large_requests_that_only_followers_get_depose_nobody(void)
{
    struct fleet *f = fleet_new(1);

    for (int i = 0; i < 10; i++)
        (void)fleet_open_padded(f, FOLLOWERS, INPUT_REQUEST_BYTES_MAX - 1024);
    run_until_applied(f);
    CU_ASSERT_EQUAL(view_of(f), 1);
    CU_ASSERT_PTR_NULL(fleet_free(f));
}

/* Each of 20 blocks stops all servers for so long. Returns the changes of leader in the last 10. */
static uint64_t changes_with_blocks_of(int64_t apply_ms)
{
    struct fleet *f = fleet_new(1);
    uint64_t view = 0;

    for (int i = 0; i < 20; i++) {
        view = i == 10 ? view_of(f) : view;
        (void)fleet_open_session(f);
        run_until_applied(f);
        f->now_ns += ms_to_ns(apply_ms);
        fleet_run(f, 100);
    }
    view = view_of(f) - view;
    CU_ASSERT_PTR_NULL(fleet_free(f));
    return view;
}

/* The timeout follows the pauses of the servers, up to its bound. */
static void test_overload__slow_blocks_cost_changes_of_leader_but_no_request(void)
{
    const int64_t longest_ms = (int64_t)BFT_TIMEOUT_TRIPS * BFT_TRIP_MS_MAX;

    CU_ASSERT_EQUAL(changes_with_blocks_of(longest_ms - 300), 0);
    CU_ASSERT_EQUAL(changes_with_blocks_of(longest_ms + 200), 10);
    CU_ASSERT_EQUAL(changes_with_blocks_of(BFT_TIMEOUT_MS - 100), 0);
}

static void test_overload__a_block_of_many_rounds_deposes_nobody(void)
{
    struct fleet *f = fleet_new(1);
    int64_t began_ns = f->now_ns;

    for (uint32_t m = 0; m < BFT_MEMBERS; m++)
        f->machines[m].replica->checkpoint_budget.turn = 1;
    for (int i = 0; i < 250; i++)
        (void)fleet_open_session(f);
    run_until_applied(f);
    CU_ASSERT_TRUE(f->now_ns - began_ns > ms_to_ns(2 * BFT_TIMEOUT_MS));
    CU_ASSERT_EQUAL(view_of(f), 1);
    CU_ASSERT_PTR_NULL(fleet_free(f));
}

static void test_overload__the_end_of_a_lease_waits_for_a_slow_disk(void)
{
    struct fleet *f = fleet_new(1);
    uint64_t number = fleet_open_session(f);
    struct machine *slow = &f->machines[0];

    fleet_run(f, 30000);
    slow->disk_hangs = true;
    fleet_beat(f, BFT_ALL & ~1u, number, number);
    fleet_run(f, 32000);
    CU_ASSERT_EQUAL(inputs_count(slow->replica->inputs), 0);
    slow->disk_hangs = false;
    fleet_run(f, 500);
    CU_ASSERT_EQUAL(inputs_count(slow->replica->inputs), 1);
    CU_ASSERT_PTR_NULL(fleet_free(f));
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_overload__large_requests_that_only_followers_get_depose_nobody),
        TEST(test_overload__a_block_of_many_rounds_deposes_nobody),
        TEST(test_overload__the_end_of_a_lease_waits_for_a_slow_disk),
        TEST(test_overload__slow_blocks_cost_changes_of_leader_but_no_request),
    };

    return run_suite("overload", cases, sizeof cases / sizeof cases[0], argc, argv);
}
