/* test_cpu_wait.c - the waits of a thread on a machine whose clocks the test advances. */
#include "coordd/os/cpu_wait.h"
#include "libcoord/base/fitness.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"

enum { PERIOD_MS = 100, LONG_MS = 15 * 1000 };

static struct cpu_wait thread;
static int64_t now_ns, used_ns;

static int64_t used(void)
{
    return used_ns;
}

static void begin(uint64_t seed)
{
    now_ns = used_ns = 0;
    cpu_wait_init(&thread, seed, now_ns, used);
}

/* The thread sleeps until it is due, and may run for `share_ms` of each period. */
static void sleep_for(int64_t ms, int64_t share_ms)
{
    for (int64_t until_ns = now_ns + ms_to_ns(ms); now_ns < until_ns;) {
        int64_t phase_ns = thread.due_ns % ms_to_ns(PERIOD_MS);
        now_ns = thread.due_ns;
        if (phase_ns >= ms_to_ns(share_ms))
            now_ns += ms_to_ns(PERIOD_MS) - phase_ns;
        cpu_wait_count(&thread, now_ns);
    }
}

static void test_cpu_wait__a_small_quota_shows_within_seconds_and_passes_as_quickly(void)
{
    for (uint64_t seed = 0; seed < 100; seed++) {
        begin(seed);
        sleep_for(LONG_MS, PERIOD_MS);
        CU_ASSERT_EQUAL(cpu_wait_us(), 1);
        sleep_for(6000, 5);
        CU_ASSERT_TRUE(cpu_wait_us() >= FITNESS_STARVED_US && cpu_wait_us() < PERIOD_MS * 1000);
        sleep_for(4000, PERIOD_MS);
        CU_ASSERT_EQUAL(cpu_wait_us(), 1);
    }
}

static void test_cpu_wait__work_is_no_wait(void)
{
    begin(1);
    for (int round = 0; round < 1000; round++) {
        now_ns += ms_to_ns(60);
        used_ns += ms_to_ns(60);
        cpu_wait_count(&thread, now_ns);
    }
    CU_ASSERT_TRUE(thread.count > CPU_WAIT_SAMPLES);
    CU_ASSERT_EQUAL(thread.all.sum_us, 0);
}

static void test_cpu_wait__a_pause_is_one_sample_and_no_starvation(void)
{
    begin(1);
    now_ns = thread.due_ns + ms_to_ns(LONG_MS);
    cpu_wait_count(&thread, now_ns);
    CU_ASSERT_EQUAL(histogram_count(&thread.all), 1);
    CU_ASSERT_EQUAL(thread.all.sum_us, LONG_MS * 1000);
    CU_ASSERT_EQUAL(cpu_wait_us(), 1);
}

static void test_cpu_wait__an_idle_thread_wakes_up_less_than_twice_a_second(void)
{
    begin(1);
    sleep_for(LONG_MS, PERIOD_MS);
    CU_ASSERT_TRUE(thread.count < 2 * LONG_MS / 1000);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_cpu_wait__a_small_quota_shows_within_seconds_and_passes_as_quickly),
        TEST(test_cpu_wait__work_is_no_wait),
        TEST(test_cpu_wait__a_pause_is_one_sample_and_no_starvation),
        TEST(test_cpu_wait__an_idle_thread_wakes_up_less_than_twice_a_second),
    };
    return run_suite("cpu_wait", cases, sizeof cases / sizeof cases[0], argc, argv);
}
