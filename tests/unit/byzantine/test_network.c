/* test_network.c - whole servers that are far apart, have late links, or reach only some clients.
 */
#include "tests/sim/byzantine/machines.h"
#include "tests/support/runner.h"

static const struct bft *agreement_of(const struct fleet *f, uint32_t machine)
{
    return f->machines[machine].replica->bft;
}

/* Opens so many at once, and waits for the last. */
static void open_sessions(struct fleet *f, uint32_t count)
{
    while (count-- > 0)
        (void)fleet_open_session(f);
    for (int ms = 0; ms < 20000 && !machine_has_session(f->machines, f->sessions_count); ms += 50)
        fleet_run(f, 50);
    CU_ASSERT_TRUE(machine_has_session(f->machines, f->sessions_count));
}

/* ---- distance ---- */

static void expect_one_leader(int64_t one_way_ms, bool one_is_down, int64_t for_ms)
{
    struct fleet *f = fleet_new(1);

    if (one_is_down)
        machine_crash(f, &f->machines[4]);
    for (int64_t ms = 0; ms <= one_way_ms; ms += 50) { /* a jump would be a silence */
        for (uint32_t m = 0; m < BFT_MEMBERS; m++)
            f->machines[m].late_ms = ms;
        fleet_run(f, 200);
    }
    for (int64_t end_ns = f->now_ns + ms_to_ns(for_ms); f->now_ns < end_ns;)
        open_sessions(f, 1);
    CU_ASSERT_EQUAL(bft_status(agreement_of(f, 0)).view, 1);
    CU_ASSERT_PTR_NULL(fleet_free(f));
}

static void test_network__distance_deposes_no_leader(void)
{
    expect_one_leader(150, true, 300000);
    expect_one_leader(150, false, 30000);
    expect_one_leader(50, true, 30000);
    expect_one_leader(BFT_TRIP_MS_MAX / 2, true, 30000);
}

static void test_network__one_late_member_cannot_lengthen_the_timeout(void)
{
    struct fleet *f = fleet_new(1);

    for (struct machine *leader = &f->machines[1]; leader->late_ms < 900; leader->late_ms += 20)
        fleet_run(f, 100);
    CU_ASSERT_EQUAL(bft_status(agreement_of(f, 0)).view, 1);
    (void)fleet_open_session(f);
    fleet_run(f, BFT_TIMEOUT_MS + 200);
    CU_ASSERT_EQUAL(bft_status(agreement_of(f, 0)).view, 2);
    CU_ASSERT_PTR_NULL(fleet_free(f));
}

/* ---- clocks ---- */

/* A kept lock counts from its block's time, and ends by bft_passed_ms. */
static void test_network__two_false_clocks_and_a_late_link_do_not_move_the_time(void)
{
    for (int64_t skew_ms = -120000; skew_ms <= 120000; skew_ms += 240000) {
        struct fleet *f = fleet_new(1);
        const struct bft_replica *r = f->machines[0].replica;
        uint64_t sent_ms;

        f->machines[2].skew_ms = f->machines[3].skew_ms = skew_ms;
        for (; f->machines[4].late_ms < 10000; f->machines[4].late_ms += 50)
            fleet_run(f, 100);
        sent_ms = (uint64_t)r->wall_ms;
        open_sessions(f, 1);
        CU_ASSERT_TRUE(state_time_ms(r->state) >= sent_ms);
        CU_ASSERT_TRUE(bft_passed_ms(r->bft) <= (uint64_t)r->wall_ms);
        CU_ASSERT_PTR_NULL(fleet_free(f));
    }
}

/* ---- crowds ---- */

enum { CROWD = 4000, BATCH = 200, DEAD = 20, LEASE_MS = 60000 };

/* Each half of a crowd reaches only the machines of its mask. */
static void expect_expiries(uint32_t first, uint32_t second, int64_t within_ms)
{
    struct fleet *f = fleet_new(1);

    while (f->sessions_count < CROWD)
        open_sessions(f, BATCH);
    fleet_run(f, 2000);
    open_sessions(f, DEAD);
    fleet_run(f, LEASE_MS / 2);
    fleet_beat(f, first, 1, CROWD / 2);
    fleet_beat(f, second, CROWD / 2 + 1, CROWD);
    fleet_run(f, LEASE_MS / 2 + within_ms);
    for (uint64_t i = 1; i <= DEAD; i++)
        CU_ASSERT_FALSE(machine_has_session(f->machines, CROWD + i));
    CU_ASSERT_EQUAL(state_sessions_count(f->machines[0].replica->state), CROWD);
    CU_ASSERT_PTR_NULL(fleet_free(f));
}

static void test_network__a_half_cut_off_crowd_delays_no_other_expiry(void)
{
    expect_expiries(0x18, 0x18, 1000);
}

static void test_network__expiries_take_turns_when_crowds_fill_every_server(void)
{
    expect_expiries(0x18, 0x03, 6000);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_network__distance_deposes_no_leader),
        TEST(test_network__one_late_member_cannot_lengthen_the_timeout),
        TEST(test_network__two_false_clocks_and_a_late_link_do_not_move_the_time),
        TEST(test_network__a_half_cut_off_crowd_delays_no_other_expiry),
        TEST(test_network__expiries_take_turns_when_crowds_fill_every_server),
    };

    return run_suite("network", cases, sizeof cases / sizeof cases[0], argc, argv);
}
