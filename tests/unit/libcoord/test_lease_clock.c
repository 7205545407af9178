/* test_lease_clock.c - the lease clock over a simulated kernel. */
#define _GNU_SOURCE
#include <time.h>

#include "libcoord/base/units.h"
#include "libcoord/clock/lease_clock.h"
#include "libcoord/src/io/timer.h"
#include "tests/support/runner.h"

static int64_t raw_ns = -7200 * NS_PER_S, slewed_ns, asleep_ns; /* as in a time namespace */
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

static void test_lease_clock__it_is_positive_in_a_time_namespace(void)
{
    CU_ASSERT(lease_clock_ns() > 0);
    CU_ASSERT(expiry_clock_ns() > 0);
}

static void test_lease_clock__belief_is_by_the_faster_clock_and_expiry_by_the_slower(void)
{
    for (slew_ppm = -100000; slew_ppm <= 100000; slew_ppm += 50000) {
        int64_t belief_ns = now_ns(), expiry_ns = expiry_clock_ns(), slew_ns = 12000 * slew_ppm;
        pass(12 * NS_PER_S);
        asleep_ns += NS_PER_S;
        CU_ASSERT_EQUAL(now_ns() - belief_ns, 13 * NS_PER_S + ns_max(slew_ns, 0));
        CU_ASSERT_EQUAL(expiry_clock_ns() - expiry_ns, 13 * NS_PER_S + ns_min(slew_ns, 0));
        CU_ASSERT_EQUAL(lease_clock_lead_ns(), now_ns() - expiry_clock_ns());
    }
    slew_ppm = 0;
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
        TEST(test_lease_clock__it_is_positive_in_a_time_namespace),
        TEST(test_lease_clock__belief_is_by_the_faster_clock_and_expiry_by_the_slower),
        TEST(test_lease_clock__delays_between_its_readings_cause_no_error),
        TEST(test_lease_clock__a_timeout_ends_in_time_on_the_slowest_clock),
    };
    return run_suite("lease_clock", cases, sizeof cases / sizeof cases[0], argc, argv);
}
