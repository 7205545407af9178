/* test_keeps.c - when a kept lock ends, whatever leaders and wall clocks do. */
#include "coordd/paxos/paxos.h"
#include "coordd/state/keep.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/admin_cell.h"

enum { MEMBERS = 3, KEEP_MS = 25000, LATE_MS = 30, HOUR_MS = 3600 * 1000 };

static struct cell *c;
static int64_t asked_ns;

static void restart_all(int down_ms)
{
    for (int i = 0; i < MEMBERS; i++)
        cell_crash(c, i);
    cell_run(c, down_ms);
    for (int i = 0; i < MEMBERS; i++)
        cell_start(c, i);
}

static void ask(void)
{
    struct cell_session s = cell_session(c, 0, 1);

    asked_ns = c->now_ns;
    cell_acquire(c, &s, 1, "/a");
    cell_keep(c, &s, 2, "/a", KEEP_MS);
}

/* Member 0 leads, with a wall clock that is off by offset_ms. The others connect with clocks that
 * are off by boot_ms, and are corrected before the lock is acquired. */
static void start_cell(int64_t offset_ms, int64_t boot_ms)
{
    c = admin_cell_new(MEMBERS, LEVEL_LATEST);
    c->wall_offset_ms = INT64_C(1700000000000);
    c->members[0].wall_offset_ms = offset_ms;
    c->members[1].wall_offset_ms = c->members[2].wall_offset_ms = boot_ms;
    restart_all(0);
    if (cell_leader(c) != 0)
        cell_hand_over(c, cell_leader(c), 0);
    c->members[1].wall_offset_ms = c->members[2].wall_offset_ms = 0;
    cell_run(c, 2000);
}

static void ask_after_correction(int64_t offset_ms, int64_t boot_ms)
{
    start_cell(offset_ms, boot_ms);
    ask();
}

static void begin_after_correction(int64_t offset_ms, int64_t boot_ms)
{
    ask_after_correction(offset_ms, boot_ms);
    cell_run(c, 1000);
}

static void begin(int64_t offset_ms)
{
    begin_after_correction(offset_ms, 0);
}

static size_t kept(void)
{
    return state_keeps_count(replica_state(c->members[cell_leader(c)].replica));
}

static void ends_within(int late_ms)
{
    cell_run(c, KEEP_MS - (int)((c->now_ns - asked_ns) / NS_PER_MS));
    CU_ASSERT_EQUAL(kept(), 1);
    cell_run(c, late_ms);
    CU_ASSERT_EQUAL(kept(), 0);
    cell_free(c);
}

static void test_keeps__changes_of_leader_do_not_move_the_end(void)
{
    begin(0);
    cell_hand_over(c, 0, 1);
    for (int round = 0; round < 3; round++) {
        int leader = cell_leader(c);

        cell_crash(c, leader);
        cell_run(c, 4000);
        cell_start(c, leader);
        cell_run(c, 1000);
    }
    ends_within(LATE_MS);
}

static void test_keeps__the_time_in_which_all_members_are_down_counts(void)
{
    begin(0);
    restart_all(15000);
    ends_within(LATE_MS);
}

static void test_keeps__steps_of_all_wall_clocks_in_a_running_cell_do_not_move_the_end(void)
{
    for (int sign = -1; sign <= 1; sign += 2) {
        begin(0);
        c->wall_offset_ms += sign * HOUR_MS;
        cell_run(c, 1000);
        cell_hand_over(c, 0, 1);
        ends_within(PAXOS_LEASE_MS_DEFAULT); /* member 1 learned of the keep with a heartbeat */
    }
}

static void test_keeps__steps_before_a_member_learns_of_it_do_not_move_the_end(void)
{
    static const int hours[][2] = {{1, 0}, {1, 1}, {2, -1}, {-1, 2}, {-1, 0}};

    for (size_t i = 0; i < sizeof hours / sizeof hours[0]; i++) {
        ask_after_correction(0, 0);
        for (int k = 0; k < 2; k++) {
            cell_run(c, 5);
            CU_ASSERT_EQUAL(kept(), 1);
            CU_ASSERT_EQUAL(state_keeps_count(replica_state(c->members[1].replica)), 0);
            c->wall_offset_ms += hours[i][k] * HOUR_MS;
            cell_step(c, 1, &(struct replica_event){.kind = REPLICA_EVENT_TIME});
        }
        cell_run(c, 1000);
        cell_hand_over(c, 0, 1);
        ends_within(PAXOS_LEASE_MS_DEFAULT);
    }
}

static void test_keeps__a_slow_clock_of_the_old_leader_does_not_end_it_early(void)
{
    begin(-HOUR_MS);
    for (int i = 0; i < MEMBERS; i++)
        cell_crash(c, i);
    cell_run(c, 2000);
    cell_start(c, 1);
    cell_start(c, 2);
    ends_within(LATE_MS);
}

static void test_keeps__a_member_that_boots_with_a_fast_clock_does_not_end_it_early(void)
{
    for (int i = 0; i < MEMBERS; i++) { /* one of them becomes the leader */
        begin(0);
        c->members[i].wall_offset_ms = HOUR_MS;
        restart_all(2000);
        ends_within(LATE_MS);
    }
}

static void test_keeps__a_slow_clock_prolongs_it_only_by_the_time_since_the_last_reading(void)
{
    begin(-HOUR_MS);
    cell_run(c, 19500);
    restart_all(500);
    ends_within(4000);
}

static void test_keeps__slow_clocks_that_were_corrected_do_not_end_it_early(void)
{
    begin_after_correction(-HOUR_MS, -HOUR_MS);
    c->members[0].wall_offset_ms = 0;
    restart_all(2000);
    ends_within(LATE_MS);
}

static void test_keeps__fast_clocks_that_were_corrected_do_not_prolong_it(void)
{
    begin_after_correction(0, HOUR_MS);
    restart_all(15000);
    ends_within(LATE_MS);
}

/* A month passes at once, in which one machine without a time daemon gains or loses 50 ppm. */
static void drift_for_a_month(int member, int sign)
{
    const int64_t month_ms = INT64_C(30 * 24) * HOUR_MS;

    c->now_ns += ms_to_ns(month_ms);
    c->members[member].drift_ns = sign * month_ms * 50;
    cell_run(c, 2000);
    if (cell_leader(c) != 0)
        cell_hand_over(c, cell_leader(c), 0);
}

static bool lose_hellos(struct cell *cell, const struct cell_letter *l)
{
    Coord__V1__Message *m = cell_message(l);
    bool is_hello = m->body_case == COORD__V1__MESSAGE__BODY_PROBED && m->probed->hello.len > 0;

    (void)cell;
    coord__v1__message__free_unpacked(m, NULL);
    return is_hello;
}

/* Without new reports, only the margin of the old ones protects the lock. */
static void test_keeps__one_drifting_clock_does_not_end_it_early(void)
{
    for (int variant = 0; variant < 4; variant++) {
        int drifter = variant % 2;

        start_cell(0, 0);
        c->intercept = variant < 2 ? NULL : lose_hellos;
        drift_for_a_month(drifter, drifter == 0 ? -1 : 1);
        ask();
        cell_run(c, 1000);
        cell_hand_over(c, 0, 1);
        ends_within(PAXOS_LEASE_MS_DEFAULT);
    }
}

static void test_keeps__an_outage_counts_after_a_month_of_links_or_with_a_dead_member(void)
{
    for (int is_dead = 0; is_dead <= 1; is_dead++) {
        start_cell(0, 0);
        if (is_dead)
            cell_crash(c, 2);
        drift_for_a_month(0, 0);
        ask();
        cell_run(c, 1000);
        if (is_dead)
            cell_start(c, 2);
        restart_all(15000);
        ends_within(LATE_MS);
    }
}

static void test_keeps__an_outage_counts_also_for_a_reading_from_a_checkpoint(void)
{
    begin(0);
    c->config.checkpoint_slots = 1;
    restart_all(0);
    CU_ASSERT_EQUAL(cell_put_done(c, cell_leader(c), "/b", ""), COORD__V1__STATUS__OK);
    cell_run(c, 500);
    restart_all(15000);
    ends_within(2 * LATE_MS); /* each restart allows for rounding and drift */
}

static void
test_keeps__a_step_of_all_wall_clocks_does_not_end_it_early_after_links_were_renewed(void)
{
    begin(0);
    c->wall_offset_ms += HOUR_MS;
    cell_crash(c, 2);
    cell_start(c, 2);
    cell_crash(c, 0);
    cell_start(c, 0);
    CU_ASSERT_EQUAL(cell_leader(c), 1);
    ends_within(PAXOS_LEASE_MS_DEFAULT);
}

/* The time left of the first holder, as this member lists it. */
static uint64_t listed_left_ms(int i)
{
    Coord__V1__ExecuteRequest m = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    Coord__V1__ListLocks locks = COORD__V1__LIST_LOCKS__INIT;
    uint64_t stream = cell_open(c, i, REPLICA_STREAM_EXECUTE);

    locks.path = (char *)"/";
    read.freshness = COORD__V1__FRESHNESS__STALE;
    read.op_case = COORD__V1__READ__OP_LOCKS;
    read.locks = &locks;
    m.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
    m.read = &read;
    cell_send(c, stream, &m.base);
    const Coord__V1__Answer *answer = admin_answer(c, stream);

    CU_ASSERT_FATAL(answer->body_case == COORD__V1__ANSWER__BODY_LOCKS &&
                    answer->locks->n_locks == 1);
    return answer->locks->locks[0]->holders[0]->lease_left_ms;
}

static void test_keeps__only_the_leader_lists_the_time_that_is_left(void)
{
    begin(0);
    uint64_t left_ms = listed_left_ms(0);

    CU_ASSERT_TRUE(left_ms > KEEP_MS / 2 && left_ms < KEEP_MS);
    CU_ASSERT_EQUAL(listed_left_ms(1), 0);
    cell_free(c);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_keeps__changes_of_leader_do_not_move_the_end),
        TEST(test_keeps__the_time_in_which_all_members_are_down_counts),
        TEST(test_keeps__steps_of_all_wall_clocks_in_a_running_cell_do_not_move_the_end),
        TEST(test_keeps__steps_before_a_member_learns_of_it_do_not_move_the_end),
        TEST(test_keeps__a_slow_clock_of_the_old_leader_does_not_end_it_early),
        TEST(test_keeps__a_member_that_boots_with_a_fast_clock_does_not_end_it_early),
        TEST(test_keeps__a_slow_clock_prolongs_it_only_by_the_time_since_the_last_reading),
        TEST(test_keeps__slow_clocks_that_were_corrected_do_not_end_it_early),
        TEST(test_keeps__fast_clocks_that_were_corrected_do_not_prolong_it),
        TEST(test_keeps__one_drifting_clock_does_not_end_it_early),
        TEST(test_keeps__an_outage_counts_after_a_month_of_links_or_with_a_dead_member),
        TEST(test_keeps__an_outage_counts_also_for_a_reading_from_a_checkpoint),
        TEST(test_keeps__a_step_of_all_wall_clocks_does_not_end_it_early_after_links_were_renewed),
        TEST(test_keeps__only_the_leader_lists_the_time_that_is_left),
    };
    return run_suite("keeps", cases, sizeof cases / sizeof cases[0], argc, argv);
}
