/* test_turns.c - when a turn begins and ends. `coord-sim --lines` plays whole fleets. */
#include "coordd/rpc/turns/turns.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"

#include <CUnit/CUnit.h>

enum { STREAMS = 100, BYTES = 250000, FIRST_COUNT = 4, PACKET_BYTES = 1448 };

static struct turns turns;
static struct turn streams[STREAMS];
static struct turn_report reports[STREAMS];
static uint64_t counted[STREAMS];
static int64_t now_ns, pause_ns;
static int begun_count, asked_count, dismissed_count;

static void report(const struct turn *turn, struct turn_report *ret)
{
    *ret = reports[turn - streams];
    ret->at_ns = now_ns + pause_ns;
}

static void ask(struct turn *turn)
{
    (void)turn;
    asked_count++;
}

static void pass_ms(int ms)
{
    for (int i = 0; i < ms; i++) {
        now_ns += NS_PER_MS;
        for (struct turn *next; (next = turns_next(&turns, now_ns)) != NULL;) {
            if (turns_dismisses(&turns, next)) {
                turns_withdraw(&turns, next);
                dismissed_count++;
                continue;
            }
            CU_ASSERT_PTR_EQUAL(next, &streams[begun_count]);
            begun_count++;
            turns_begin(&turns, next, BYTES);
        }
        turns_check(&turns);
    }
}

/* They wait in the order 0, 2, 4, ... 5, 3, 1, so that their turns come by their numbers. */
static void enqueue(bool on_one_connection, bool are_shared)
{
    turns_init(&turns, report, ask);
    now_ns = NS_PER_S;
    pause_ns = begun_count = asked_count = dismissed_count = 0;
    for (int i = 0; i < STREAMS; i++) {
        reports[i] = (struct turn_report){0};
        turn_init(&streams[i], &counted[on_one_connection ? 0 : i]);
        streams[i].is_shared = are_shared;
    }
    for (int i = 0; i < STREAMS; i++)
        turns_wait(&turns, &streams[i < STREAMS / 2 ? 2 * i : 2 * (STREAMS - i) - 1]);
    pass_ms(1);
}

static void begin(bool on_one_connection)
{
    enqueue(on_one_connection, false);
    CU_ASSERT_EQUAL_FATAL(begun_count, FIRST_COUNT);
}

static void acknowledge(int count, uint64_t delivered_bytes, uint64_t in_flight_bytes)
{
    for (int i = 0; i < count; i++) {
        reports[i].delivered_bytes = delivered_bytes;
        reports[i].in_flight_bytes = in_flight_bytes;
    }
}

static void test_turns__an_acknowledged_turn_makes_room_for_the_oldest_waiter(void)
{
    begin(false);
    turns_leave(&turns, &streams[STREAMS - 1]);
    reports[1].is_done = true;
    pass_ms(1);
    CU_ASSERT_EQUAL(begun_count, FIRST_COUNT + 1);
    CU_ASSERT_EQUAL(turns.waiting_count, STREAMS - 1 - begun_count);
    CU_ASSERT(turns_wake_at_ns(&turns) > now_ns);
}

static void test_turns__a_stall_with_bytes_in_flight_keeps_its_turn_until_it_is_late(void)
{
    begin(false);
    acknowledge(FIRST_COUNT, PACKET_BYTES, PACKET_BYTES);
    pass_ms(TURN_HORIZON_MS + TURN_LATE_MS);
    CU_ASSERT_EQUAL(begun_count, FIRST_COUNT);
    pass_ms(2);
    CU_ASSERT(begun_count > FIRST_COUNT);
}

static void test_turns__a_client_that_reads_nothing_makes_room_until_it_goes_on(void)
{
    begin(false);
    acknowledge(FIRST_COUNT, PACKET_BYTES, 0);
    pass_ms(TURN_HORIZON_MS + TURN_STOPPED_MS);
    CU_ASSERT_EQUAL(begun_count, FIRST_COUNT);
    pass_ms(3);
    CU_ASSERT(begun_count > FIRST_COUNT);
    CU_ASSERT_EQUAL(turns.active_count, begun_count - FIRST_COUNT);
    acknowledge(FIRST_COUNT, 2 * PACKET_BYTES, 0);
    pass_ms(1);
    CU_ASSERT_EQUAL(turns.active_count, begun_count);
    CU_ASSERT_EQUAL(asked_count, 0);
}

static void test_turns__a_client_that_acknowledges_nothing_makes_room(void)
{
    begin(false);
    acknowledge(FIRST_COUNT, 0, PACKET_BYTES);
    pass_ms(TURN_HORIZON_MS + TURN_GONE_MS);
    CU_ASSERT_EQUAL(begun_count, FIRST_COUNT);
    pass_ms(2);
    CU_ASSERT_EQUAL(asked_count, STREAMS - FIRST_COUNT);
    acknowledge(STREAMS, PACKET_BYTES, PACKET_BYTES);
    acknowledge(FIRST_COUNT, 0, PACKET_BYTES);
    pass_ms(4);
    CU_ASSERT_EQUAL(begun_count, 2 * FIRST_COUNT);
}

/* Each of the first turns gets 100 kB acknowledged within one sample of 10 ms. */
static int count_after_a_burst(bool on_one_connection, int pause_ms)
{
    begin(on_one_connection);
    acknowledge(FIRST_COUNT, 100000, PACKET_BYTES);
    pass_ms(9);
    pause_ns = ms_to_ns(pause_ms);
    pass_ms(1);
    return begun_count;
}

static void test_turns__a_fast_line_gets_as_many_turns_as_it_carries_in_a_horizon(void)
{
    CU_ASSERT_EQUAL(count_after_a_burst(false, 0), 20); /* 40 MB a second, for 125 ms */
}

static void test_turns__the_bytes_of_a_shared_connection_count_once(void)
{
    CU_ASSERT_EQUAL(count_after_a_burst(true, 0), 5);
}

static void test_turns__a_pause_within_a_look_does_not_make_the_line_seem_faster(void)
{
    CU_ASSERT_EQUAL(count_after_a_burst(false, 30), 5);
}

/* Every 200 ms, the line hands over the acknowledgements of 400 kB at once. */
static void test_turns__late_turns_show_that_bursts_have_feigned_a_fast_line(void)
{
    begin(false);
    for (uint64_t burst = 1; burst <= 13; burst++) {
        for (int i = 0; i < begun_count; i++) {
            reports[i].delivered_bytes += 400000 / turns.running_count;
            reports[i].in_flight_bytes = PACKET_BYTES;
        }
        pass_ms(200);
        CU_ASSERT(burst != 5 || turns.running_count >= 19);
    }
    CU_ASSERT(turns.running_count <= 8);
}

/* Returns how many turns have begun. */
static int serve_ms(int ms)
{
    int count = 0;

    for (int i = 0; i < ms; i++) {
        now_ns += NS_PER_MS;
        for (struct turn *next; (next = turns_next(&turns, now_ns)) != NULL; count++)
            turns_begin(&turns, next, BYTES);
        turns_check(&turns);
    }
    return count;
}

static void test_turns__slow_clients_leave_one_turn_to_a_prompt_one(void)
{
    struct turn *near = &streams[0];

    begin(false);
    acknowledge(FIRST_COUNT, PACKET_BYTES, PACKET_BYTES);
    reports[0].is_done = true;
    CU_ASSERT_EQUAL(serve_ms(1), 1); /* an untried one takes its place */
    for (int i = 0; i < 50; i++) {
        turns_wait(&turns, near);
        CU_ASSERT_EQUAL(serve_ms(2), 1);
        CU_ASSERT(list_empty(&near->waiting));
    }
    reports[0].is_done = false;
    turns_wait(&turns, near);
    CU_ASSERT_EQUAL(serve_ms(TURN_HORIZON_MS + 10), 1);
    reports[0].is_done = true; /* but too late, so it waits like the others */
    turns_wait(&turns, near);
    CU_ASSERT_EQUAL(serve_ms(10), 0);
}

static void test_turns__after_a_client_is_gone_only_waiters_that_answer_get_a_turn(void)
{
    struct turn *alive = &streams[STREAMS - 1];

    begin(false);
    acknowledge(FIRST_COUNT, 0, PACKET_BYTES);
    CU_ASSERT_EQUAL(serve_ms(5000), 0);
    CU_ASSERT_EQUAL(asked_count, STREAMS - FIRST_COUNT);
    CU_ASSERT(turns_wake_at_ns(&turns) > now_ns && turns_wake_at_ns(&turns) != NEVER_NS);
    reports[STREAMS - 1].delivered_bytes = 14;
    CU_ASSERT_EQUAL(serve_ms(4), 1);
    CU_ASSERT(list_empty(&alive->waiting));
    for (int i = 0; i < STREAMS; i++)
        turns_leave(&turns, &streams[i]);
    CU_ASSERT_EQUAL(turns_wake_at_ns(&turns), NEVER_NS);
}

/* Plays lines whose turns get `own_bytes_ms` each, and `line_bytes_ms` together. A stream waits
 * again after its turn. Returns the most turns that have run at a time. */
static uint32_t most_turns_in_ms(int ms, uint32_t own_bytes_ms, uint32_t line_bytes_ms)
{
    uint32_t most = 0;

    for (int i = 0; i < ms; i++) {
        uint32_t share = line_bytes_ms / turns.running_count;

        for (int s = 0; s < STREAMS; s++) {
            struct turn_report *r = &reports[s];

            if (list_empty(&streams[s].running)) {
                r->is_done = false;
                turns_wait(&turns, &streams[s]);
                continue;
            }
            r->in_flight_bytes = PACKET_BYTES;
            r->delivered_bytes += share < own_bytes_ms ? share : own_bytes_ms;
            r->is_done = r->delivered_bytes >= BYTES;
            r->delivered_bytes = r->is_done ? counted[s] = 0 : r->delivered_bytes;
        }
        serve_ms(1);
        most = turns.running_count > most ? turns.running_count : most;
    }
    return most;
}

static void test_turns__clients_that_need_just_a_horizon_get_more_turns(void)
{
    begin(false);
    CU_ASSERT(most_turns_in_ms(1500, BYTES / TURN_HORIZON_MS, UINT32_MAX) > STREAMS / 2);
}

static void test_turns__a_full_line_gets_twice_its_turns_only_once(void)
{
    enum { FITTING = 10, LINE_BYTES_MS = FITTING * BYTES / TURN_HORIZON_MS };

    begin(false);
    CU_ASSERT(most_turns_in_ms(1500, UINT32_MAX, LINE_BYTES_MS) <= 2 * (FITTING + 1));
    CU_ASSERT(most_turns_in_ms(3000, UINT32_MAX, LINE_BYTES_MS) <= FITTING * 3 / 2);
}

static void test_turns__a_first_acknowledgement_after_a_loss_shows_no_long_route(void)
{
    enum { SOUND, RESENT, GAP, UNSENT, ALONE, CASES };
    for (int kind = SOUND; kind < CASES; kind++) {
        begin(false);
        acknowledge(FIRST_COUNT, 0, kind == UNSENT ? 0 : PACKET_BYTES);
        pass_ms(200);
        acknowledge(kind == ALONE ? 1 : FIRST_COUNT, PACKET_BYTES, PACKET_BYTES);
        for (int i = 0; i < FIRST_COUNT; i++) {
            reports[i].resent_count = kind == RESENT;
            reports[i].has_gap = kind == GAP;
        }
        pass_ms(5);
        CU_ASSERT_EQUAL(begun_count > FIRST_COUNT, kind == SOUND);
    }
}

static void test_turns__a_shared_turn_runs_alone_until_it_has_ended(void)
{
    enqueue(false, true);
    for (uint64_t bytes = 0; bytes < BYTES; bytes += BYTES / 10) {
        acknowledge(1, bytes, PACKET_BYTES);
        pass_ms(1);
    }
    pass_ms(TURN_JAM_MS / 2);
    CU_ASSERT_EQUAL(begun_count, 1);
    reports[0].is_done = true;
    pass_ms(1);
    CU_ASSERT(begun_count > 2 && begun_count <= 4); /* the line would carry 12 unshared ones */
}

static void test_turns__a_slow_shared_turn_dismisses_the_shared_waiters(void)
{
    enqueue(false, true);
    turns_withdraw(&turns, &streams[1]);
    streams[1].is_shared = false;
    turns_wait(&turns, &streams[1]);
    acknowledge(1, PACKET_BYTES, PACKET_BYTES);
    pass_ms(TURN_JAM_MS);
    CU_ASSERT_EQUAL(dismissed_count, 0);
    pass_ms(2);
    CU_ASSERT_EQUAL(dismissed_count, STREAMS - 2);
    CU_ASSERT_EQUAL(turns.waiting_count + turns.running_count, 2);
}

static void test_turns__a_busy_client_or_a_lone_one_causes_no_jam(void)
{
    for (int is_lone = 0; is_lone < 2; is_lone++) {
        enqueue(false, true);
        for (int i = 2; is_lone && i < STREAMS; i++)
            turns_withdraw(&turns, &streams[i]);
        for (uint64_t i = 1; i < 10; i++) {
            acknowledge(1, i * PACKET_BYTES, is_lone ? PACKET_BYTES : 0);
            pass_ms(TURN_JAM_MS / 2);
        }
        CU_ASSERT_EQUAL(dismissed_count, 0);
    }
}

static void test_turns__only_a_large_and_quick_turn_to_a_near_client_shows_a_fast_line(void)
{
    enum { QUICK, SLOW, DISTANT, BROKEN_OFF, CASES };
    for (int kind = QUICK; kind < CASES; kind++) {
        begin(false);
        acknowledge(1, PACKET_BYTES, PACKET_BYTES);
        pass_ms(kind == SLOW ? TURN_HORIZON_MS + 10 : TURN_HORIZON_MS - 10);
        CU_ASSERT_EQUAL(turns_line_speed(&turns, now_ns), LINE_BEING_TIMED);
        acknowledge(1, kind == BROKEN_OFF ? PACKET_BYTES : BYTES, 0);
        reports[0].round_trip_ns = ms_to_ns(kind == DISTANT ? 30 : 1);
        reports[0].is_done = true;
        pass_ms(1);
        CU_ASSERT_EQUAL(turns_line_speed(&turns, now_ns), kind == QUICK     ? LINE_FAST
                                                          : kind == DISTANT ? LINE_UNKNOWN
                                                                            : LINE_BEING_TIMED);
        CU_ASSERT_NOT_EQUAL(turns_line_speed(&turns, now_ns + ms_to_ns(TURN_LATE_MS)), LINE_FAST);
    }
}

static void test_turns__the_line_is_timed_although_no_stream_waits(void)
{
    enum { QUICK, SLOW, SMALL, CASES };
    for (int kind = QUICK; kind < CASES; kind++) {
        begin(false);
        for (int i = 1; i < STREAMS; i++)
            turns_leave(&turns, &streams[i]);
        pass_ms(LINE_FAST_MS / 2);
        CU_ASSERT_EQUAL(turns_line_speed(&turns, now_ns), LINE_BEING_TIMED);
        acknowledge(1, kind == QUICK ? BYTES : PACKET_BYTES, kind == SLOW ? PACKET_BYTES : 0);
        reports[0].is_done = kind != SLOW;
        pass_ms(kind == SLOW ? LINE_FAST_MS : LINE_FAST_MS / 4);
        CU_ASSERT_EQUAL(turns_line_speed(&turns, now_ns), kind == QUICK ? LINE_FAST : LINE_UNKNOWN);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_turns__an_acknowledged_turn_makes_room_for_the_oldest_waiter),
        TEST(test_turns__a_stall_with_bytes_in_flight_keeps_its_turn_until_it_is_late),
        TEST(test_turns__a_client_that_reads_nothing_makes_room_until_it_goes_on),
        TEST(test_turns__a_client_that_acknowledges_nothing_makes_room),
        TEST(test_turns__a_fast_line_gets_as_many_turns_as_it_carries_in_a_horizon),
        TEST(test_turns__the_bytes_of_a_shared_connection_count_once),
        TEST(test_turns__a_pause_within_a_look_does_not_make_the_line_seem_faster),
        TEST(test_turns__late_turns_show_that_bursts_have_feigned_a_fast_line),
        TEST(test_turns__slow_clients_leave_one_turn_to_a_prompt_one),
        TEST(test_turns__after_a_client_is_gone_only_waiters_that_answer_get_a_turn),
        TEST(test_turns__clients_that_need_just_a_horizon_get_more_turns),
        TEST(test_turns__a_full_line_gets_twice_its_turns_only_once),
        TEST(test_turns__a_first_acknowledgement_after_a_loss_shows_no_long_route),
        TEST(test_turns__a_shared_turn_runs_alone_until_it_has_ended),
        TEST(test_turns__a_slow_shared_turn_dismisses_the_shared_waiters),
        TEST(test_turns__a_busy_client_or_a_lone_one_causes_no_jam),
        TEST(test_turns__only_a_large_and_quick_turn_to_a_near_client_shows_a_fast_line),
        TEST(test_turns__the_line_is_timed_although_no_stream_waits),
    };

    return run_suite("turns", cases, sizeof cases / sizeof cases[0], argc, argv);
}
