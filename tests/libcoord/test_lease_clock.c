/* test_lease_clock.c - the lease clock over a simulated kernel. */
#define _GNU_SOURCE
#include <time.h>

#include "libcoord/base/units.h"
#include "libcoord/clock/lease_clock.h"
#include "libcoord/src/io/timer.h"
#include "tests/support/runner.h"

static int64_t raw_ns, slewed_ns, asleep_ns;
static int64_t slew_ppm;
static int64_t delay_ns; /* before each reading */

static void pass(int64_t ns)
{
    raw_ns += ns;
    slewed_ns += ns + ns * slew_ppm / 1000000;
}

__typeof__(clock_gettime) __wrap_clock_gettime;
int __wrap_clock_gettime(clockid_t clock, struct timespec *ret)
{
    pass(delay_ns);
    int64_t ns = clock == CLOCK_MONOTONIC_RAW ? raw_ns : slewed_ns;
    ns += clock == CLOCK_BOOTTIME ? asleep_ns : 0;
    *ret = (struct timespec){ns / NS_PER_S, ns % NS_PER_S};
    return 0;
}

static void test_lease_clock__it_counts_a_suspend_and_no_slew(void)
{
    for (slew_ppm = -100000; slew_ppm <= 100000; slew_ppm += 50000) {
        int64_t before_ns = now_ns();
        pass(12 * NS_PER_S);
        CU_ASSERT_EQUAL(now_ns() - before_ns, 12 * NS_PER_S);
        asleep_ns += NS_PER_S;
        CU_ASSERT_EQUAL(now_ns() - before_ns, 13 * NS_PER_S);
    }
}

static void test_lease_clock__delays_between_its_readings_cause_no_error(void)
{
    int64_t offset_ns = lease_clock_ns() - raw_ns;
    for (int i = 1; i <= 700; i++) {
        delay_ns = ms_to_ns(i % 7);
        int64_t read_ns = lease_clock_ns();
        CU_ASSERT_EQUAL(read_ns - raw_ns, offset_ns);
    }
}

static void test_lease_clock__a_timeout_ends_in_time_on_the_slowest_clock(void)
{
    int64_t due_ns = slewed_ns + lease_clock_timeout(60 * NS_PER_S);
    slew_ppm = -100500;
    pass(60 * NS_PER_S);
    CU_ASSERT(slewed_ns >= due_ns);
    CU_ASSERT_EQUAL(lease_clock_timeout(1), 1);
    CU_ASSERT_EQUAL(lease_clock_timeout(-900), -900);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_lease_clock__it_counts_a_suspend_and_no_slew),
        TEST(test_lease_clock__delays_between_its_readings_cause_no_error),
        TEST(test_lease_clock__a_timeout_ends_in_time_on_the_slowest_clock),
    };
    return run_suite("lease_clock", cases, sizeof cases / sizeof cases[0], argc, argv);
}
