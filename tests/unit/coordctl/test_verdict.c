/* test_verdict.c - the rule that turns the results of a health check into a verdict. */
#include "tests/support/runner.h"
#include "tools/coordctl/commands/health/checker.h"
#include "tools/coordctl/commands/health/verdict.h"

enum { INTERVAL_MS = 2000, START_MS = 30000 };

static void test_verdict__the_first_run_decides_an_unknown_verdict(void)
{
    for (int passes = 0; passes < 2; passes++) {
        struct verdict v = verdict_begin(VERDICT_UNKNOWN, INTERVAL_MS, 0, 7);
        CU_ASSERT(verdict_take(&v, passes, 7));
        CU_ASSERT_EQUAL(v.now, passes ? VERDICT_HEALTHY : VERDICT_UNHEALTHY);
    }
}

static void test_verdict__one_failure_alone_changes_nothing(void)
{
    struct verdict v = verdict_begin(VERDICT_HEALTHY, INTERVAL_MS, 0, 0);
    for (int64_t run = 0; run < 10; run++)
        CU_ASSERT_FALSE(verdict_take(&v, run % 2 == 1, run * INTERVAL_MS));
    CU_ASSERT_EQUAL(v.now, VERDICT_HEALTHY);
}

static void test_verdict__failures_in_the_start_period_do_not_count(void)
{
    struct verdict v = verdict_begin(VERDICT_HEALTHY, INTERVAL_MS, START_MS, 0);
    for (int64_t run_ms = 0; run_ms <= START_MS; run_ms += 1000)
        CU_ASSERT_FALSE(verdict_take(&v, false, run_ms));
    CU_ASSERT(verdict_take(&v, false, START_MS + INTERVAL_MS));
}

static void test_verdict__a_leader_has_five_minutes_by_default(void)
{
    struct verdict v =
        verdict_begin(VERDICT_HEALTHY, INTERVAL_MS, option_start_period.default_ms, 0);
    int64_t run_ms = 0;
    while (!verdict_take(&v, false, run_ms))
        run_ms += INTERVAL_MS;
    CU_ASSERT_EQUAL(run_ms, 5 * 60000 + INTERVAL_MS);
}

static void test_verdict__the_first_pass_ends_the_start_period(void)
{
    struct verdict v = verdict_begin(VERDICT_HEALTHY, INTERVAL_MS, START_MS, 0);
    CU_ASSERT_EQUAL(verdict_next_run_ms(&v, 0), VERDICT_START_PAUSE_MS_MIN);
    CU_ASSERT_EQUAL(verdict_next_run_ms(&v, 20000), 20000 + INTERVAL_MS);
    CU_ASSERT_FALSE(verdict_take(&v, true, 100));
    CU_ASSERT_EQUAL(verdict_next_run_ms(&v, 100), 100 + INTERVAL_MS);
    CU_ASSERT_FALSE(verdict_take(&v, false, 2100));
    CU_ASSERT(verdict_take(&v, false, 4100));
}

/* The service hangs just after a pass, and each later run takes its whole timeout. */
static void test_verdict__a_hung_service_is_out_after_three_intervals(void)
{
    struct verdict v = verdict_begin(VERDICT_UNKNOWN, option_check_interval.default_ms, 0, 0);
    CU_ASSERT(verdict_take(&v, true, 0));
    int64_t run_ms = 0, now_ms = 0;
    for (int i = 0; i < 100 && v.now == VERDICT_HEALTHY; i++) {
        int64_t due_ms = verdict_next_run_ms(&v, run_ms);
        run_ms = due_ms > now_ms ? due_ms : now_ms;
        now_ms = run_ms + verdict_timeout_ms(&v);
        (void)verdict_take(&v, false, run_ms);
    }
    CU_ASSERT_EQUAL(now_ms, 6000);
}

static void test_verdict__a_short_interval_does_not_shorten_the_timeout(void)
{
    struct verdict quick = verdict_begin(VERDICT_UNKNOWN, 10, 0, 0),
                   slow = verdict_begin(VERDICT_UNKNOWN, 9000, 0, 0);
    CU_ASSERT_EQUAL(verdict_timeout_ms(&quick), 2000);
    CU_ASSERT_EQUAL(verdict_timeout_ms(&slow), 9000);
}

static void test_verdict__every_series_of_results_follows_the_rule(void)
{
    enum { RUNS = 10 };
    for (unsigned series = 0; series < 1u << RUNS; series++) {
        struct verdict v = verdict_begin(VERDICT_HEALTHY, INTERVAL_MS, 0, 0);
        bool last_passed = true, was_healthy = true;
        for (int64_t run = 0; run < RUNS; run++) {
            bool passes = (series >> run & 1) != 0, is_healthy = passes || last_passed;
            CU_ASSERT_EQUAL(verdict_take(&v, passes, run * INTERVAL_MS), is_healthy != was_healthy);
            CU_ASSERT_EQUAL(v.now, is_healthy ? VERDICT_HEALTHY : VERDICT_UNHEALTHY);
            last_passed = passes;
            was_healthy = is_healthy;
        }
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_verdict__the_first_run_decides_an_unknown_verdict),
        TEST(test_verdict__one_failure_alone_changes_nothing),
        TEST(test_verdict__failures_in_the_start_period_do_not_count),
        TEST(test_verdict__a_leader_has_five_minutes_by_default),
        TEST(test_verdict__the_first_pass_ends_the_start_period),
        TEST(test_verdict__a_hung_service_is_out_after_three_intervals),
        TEST(test_verdict__a_short_interval_does_not_shorten_the_timeout),
        TEST(test_verdict__every_series_of_results_follows_the_rule),
    };
    return run_suite("verdict", cases, sizeof cases / sizeof cases[0], argc, argv);
}
