/* test_flight.c - the limit on bytes in flight follows the speed of a link. */
#include <CUnit/CUnit.h>

#include "libcoord/base/units.h"
#include "tests/support/runner.h"
#include "tools/common/flight.h"

enum { WINDOW = 4096, REQUEST_BYTES = 8000, DEADLINE_MS = 10000 };

static struct flight f;
static int64_t now_ms;

/* Fills the flight, and lets a link answer in order. Returns how long that took. */
static int64_t play_round(int64_t bytes_a_second, int64_t trip_ms)
{
    static struct flight_load loads[WINDOW];
    int64_t began_ms = now_ms, count = 0;
    while (flight_has_room(&f, REQUEST_BYTES))
        flight_enter(&f, &loads[count++], 1, REQUEST_BYTES, ms_to_ns(now_ms));
    for (int64_t i = 0; i < count; i++) {
        now_ms = began_ms + trip_ms + (i + 1) * REQUEST_BYTES * 1000 / bytes_a_second;
        flight_leave(&f, &loads[i], true, ms_to_ns(now_ms));
    }
    return now_ms - began_ms;
}

static void test_flight__fills_a_fast_and_distant_link_in_few_rounds(void)
{
    flight_init(&f, WINDOW, 0, DEADLINE_MS);
    for (int i = 0; i < 5; i++)
        (void)play_round(100000000, 1400);
    CU_ASSERT_TRUE(f.bytes_max > 10 << 20);
}

static void test_flight__keeps_the_queue_of_a_slow_link_within_the_deadline(void)
{
    for (int64_t deadline_ms = 1000; deadline_ms <= 100000; deadline_ms *= 10) {
        flight_init(&f, WINDOW, 0, deadline_ms);
        for (int i = 0; i < 20; i++)
            CU_ASSERT_TRUE(play_round(100000, 20) < (deadline_ms < 2000 ? deadline_ms : 2000));
    }
}

static void test_flight__shrinks_when_the_link_slows_down(void)
{
    flight_init(&f, WINDOW, 0, DEADLINE_MS);
    for (int i = 0; i < 5; i++)
        (void)play_round(1000000, 20);
    CU_ASSERT_TRUE(play_round(40000, 20) > DEADLINE_MS);
    CU_ASSERT_TRUE(play_round(40000, 20) < 2000);
}

static void test_flight__has_room_for_one_request_whatever_happens(void)
{
    struct flight_load load;
    flight_init(&f, WINDOW, 0, 0);
    for (int i = 0; i < 20; i++)
        flight_back_off(&f);
    CU_ASSERT_TRUE(flight_has_room(&f, 4 << 20));
    flight_enter(&f, &load, 1, 4 << 20, 0);
    CU_ASSERT_FALSE(flight_has_room(&f, 0));
    flight_leave(&f, &load, false, 0);
    CU_ASSERT_EQUAL(f.bytes_max, 0);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_flight__fills_a_fast_and_distant_link_in_few_rounds),
        TEST(test_flight__keeps_the_queue_of_a_slow_link_within_the_deadline),
        TEST(test_flight__shrinks_when_the_link_slows_down),
        TEST(test_flight__has_room_for_one_request_whatever_happens),
    };
    return run_suite("flight", cases, sizeof cases / sizeof cases[0], argc, argv);
}
