/* test_once.c - the rule of a scheduled job, and its record. */
#include <string.h>

#include "libcoord/base/prng.h"
#include "libcoord/src/once/tick.h"
#include "tests/support/runner.h"

#define MINUTE INT64_C(60000)
#define HOUR   (60 * MINUTE)
#define DAY    (24 * HOUR)
#define START  (INT64_C(2975) * 7 * DAY) /* in 2027, and a multiple of each period below */

static const int64_t periods[] = {1000, MINUTE, HOUR, DAY, 7 * DAY};
enum { PERIODS_COUNT = sizeof periods / sizeof periods[0] };

/* One call whose work succeeds. Returns 1 if it has run the work, and otherwise 0. */
static int run(struct once_record *last, struct once_call call, int64_t now_ms)
{
    int64_t tick_ms = 0;
    enum once_verdict verdict = once_decide(&call, last, now_ms, &tick_ms);
    CU_ASSERT(verdict != ONCE_FUTURE);
    if (verdict != ONCE_DUE)
        return 0;
    CU_ASSERT(tick_ms > last->tick_ms);
    *last = (struct once_record){tick_ms, call.called_ms, now_ms, "a"};
    return 1;
}

static int fire(struct once_record *last, int64_t period_ms, int64_t at_ms)
{
    return run(last, (struct once_call){.period_ms = period_ms, .called_ms = at_ms}, at_ms);
}

/* Fires a random, non-empty subset of four timers that lie from `first_ms` to `last_ms`. */
static int fire_some(struct prng *p, struct once_record *last, int64_t period_ms, int64_t first_ms,
                     int64_t last_ms)
{
    uint64_t alive = prng_between(p, 1, 15);
    int runs = 0;
    for (int i = 0; i < 4; i++)
        if (alive >> i & 1)
            runs += fire(last, period_ms, first_ms + (last_ms - first_ms) * i / 3);
    return runs;
}

static void test_once__timers_from_early_to_a_third_late_run_each_tick_once(void)
{
    struct prng p;
    prng_init(&p, 1);
    for (int i = 0; i < PERIODS_COUNT; i++) {
        struct once_record last = {.tick_ms = 0};
        int64_t period_ms = periods[i];
        for (int64_t at_ms = START; at_ms < START + 500 * period_ms; at_ms += period_ms) {
            CU_ASSERT_EQUAL(fire_some(&p, &last, period_ms, at_ms - 20, at_ms + period_ms / 3), 1);
            CU_ASSERT_EQUAL(last.tick_ms, at_ms);
        }
    }
}

static void test_once__timers_a_third_apart_at_any_phase_leave_no_tick_out(void)
{
    for (int64_t phase_ms = 0; phase_ms < HOUR; phase_ms += MINUTE / 2) {
        struct once_record last = {.tick_ms = 0};
        for (int64_t n = 0; n < 20; n++) {
            int64_t at_ms = START + n * HOUR + phase_ms, before_ms = last.tick_ms;
            int runs = fire(&last, HOUR, at_ms);
            runs += fire(&last, HOUR, at_ms + HOUR / 3);
            CU_ASSERT(n == 0 || (runs == 1 && last.tick_ms == before_ms + HOUR));
        }
    }
}

static void test_once__jitter_at_any_phase_runs_each_firing_once(void)
{
    struct prng p;
    prng_init(&p, 2);
    for (int64_t phase_ms = 0; phase_ms < MINUTE; phase_ms += 100) {
        struct once_record last = {.tick_ms = 0};
        for (int64_t at_ms = START + phase_ms; at_ms < START + 50 * MINUTE; at_ms += MINUTE)
            CU_ASSERT_EQUAL(fire_some(&p, &last, MINUTE, at_ms - 300, at_ms + 300), 1);
    }
}

/* In UTC, a local time moves by the shift at each change. On the day when summer time ends, some
 * schedulers fire in both instances of the repeated hour. */
static bool runs_daily(int64_t winter_ms, int64_t shift_ms, int64_t first_day, bool fires_twice)
{
    struct once_record last = {.tick_ms = 0};
    for (int64_t day = first_day; day < 20; day++) {
        bool is_summer = day / 4 % 2 == 1, was_summer = (day - 1) / 4 % 2 == 1;
        int64_t at_ms = START + day * DAY + winter_ms - (is_summer ? shift_ms : 0);
        int runs = fires_twice && was_summer && !is_summer ? fire(&last, DAY, at_ms - shift_ms) : 0;
        runs += fire(&last, DAY, at_ms - 5);
        runs += fire(&last, DAY, at_ms + MINUTE);
        if (runs != 1)
            return false;
    }
    return true;
}

static void test_once__a_daily_job_at_any_local_time_runs_once_when_summer_time_changes(void)
{
    for (int64_t winter_ms = 0; winter_ms < DAY; winter_ms += MINUTE)
        for (int64_t first_day = 1; first_day <= 8; first_day++) {
            CU_ASSERT(runs_daily(winter_ms, HOUR, first_day, false));
            CU_ASSERT(runs_daily(winter_ms, HOUR, first_day, true));
            CU_ASSERT(runs_daily(winter_ms, HOUR / 2, first_day, true));
        }
}

static void test_once__frequent_calls_run_each_tick_once(void)
{
    struct once_record last = {.tick_ms = 0};
    int runs = 0;
    for (int64_t at_ms = START; at_ms < START + 100 * HOUR - 5 * MINUTE; at_ms += 7001) {
        runs += fire(&last, HOUR, at_ms);
        CU_ASSERT(last.tick_ms <= at_ms + HOUR / 20);
    }
    CU_ASSERT_EQUAL(runs, 100);
}

static void test_once__a_late_retry_leaves_the_next_tick_due(void)
{
    struct once_record last = {.tick_ms = 0};
    CU_ASSERT_EQUAL(fire(&last, DAY, START + 22 * HOUR), 1);
    CU_ASSERT_EQUAL(last.tick_ms, START);
    CU_ASSERT_EQUAL(fire(&last, DAY, START + DAY), 1);
    CU_ASSERT_EQUAL(fire(&last, DAY, START + DAY + 22 * HOUR), 0);
}

static void test_once__a_long_wait_keeps_its_tick_and_runs_no_older_one(void)
{
    const struct once_call waiter = {.period_ms = HOUR, .called_ms = START + 50 * MINUTE};
    struct once_record last = {.tick_ms = 0};
    CU_ASSERT_EQUAL(run(&last, waiter, START + 3 * HOUR), 1);
    CU_ASSERT_EQUAL(last.tick_ms, START);
    CU_ASSERT_EQUAL(run(&last, waiter, START + 4 * HOUR), 0);
    CU_ASSERT_EQUAL(fire(&last, HOUR, START + 5 * HOUR), 1);
    for (int64_t called_ms = START; called_ms < START + 5 * HOUR; called_ms += MINUTE)
        CU_ASSERT_EQUAL(run(&last, (struct once_call){HOUR, 0, called_ms}, START + 6 * HOUR), 0);
}

static void test_once__a_given_tick_runs_only_if_it_is_later(void)
{
    struct once_record last = {.tick_ms = 0};
    CU_ASSERT_EQUAL(run(&last, (struct once_call){0, START + 14 * HOUR, START}, START), 1);
    CU_ASSERT_EQUAL(run(&last, (struct once_call){0, START + 14 * HOUR, START}, START), 0);
    CU_ASSERT_EQUAL(run(&last, (struct once_call){0, START - 10 * HOUR, START}, START), 0);
    CU_ASSERT_EQUAL(run(&last, (struct once_call){0, START + 14 * HOUR + 1, START}, START), 1);
}

static void test_once__a_changed_period_goes_on_with_its_next_tick(void)
{
    struct once_record last = {.tick_ms = 0};
    CU_ASSERT_EQUAL(fire(&last, DAY, START + 3 * HOUR), 1);
    CU_ASSERT_EQUAL(fire(&last, HOUR, START + 4 * HOUR), 1);
    CU_ASSERT_EQUAL(fire(&last, DAY, START + 5 * HOUR), 0);
    CU_ASSERT_EQUAL(fire(&last, DAY, START + DAY + 3 * HOUR), 1);
}

static void test_once__a_record_from_the_future_is_told_from_skew(void)
{
    int64_t tick_ms = 0;
    const struct once_call hourly = {HOUR, 0, START - MINUTE}, given = {0, START - HOUR, START};
    const struct once_record skewed = {START, START + 19 * MINUTE, START, "a"};
    const struct once_record ahead = {START + HOUR, START + HOUR, START + HOUR, "a"};
    const struct once_record mistyped = {START + 2 * DAY, START - HOUR, START - HOUR, "a"};
    CU_ASSERT_EQUAL(once_decide(&hourly, &skewed, START - MINUTE, &tick_ms), ONCE_FINISHED);
    CU_ASSERT_EQUAL(once_decide(&hourly, &ahead, START, &tick_ms), ONCE_FUTURE);
    CU_ASSERT_EQUAL(once_decide(&given, &ahead, START, &tick_ms), ONCE_FUTURE);
    CU_ASSERT_EQUAL(once_decide(&hourly, &mistyped, START, &tick_ms), ONCE_FUTURE);
    CU_ASSERT_EQUAL(tick_ms, 0);
}

static void test_once__an_invalid_call_is_named(void)
{
    static const struct {
        struct once_call call;
        const char *name;
    } cases[] = {{{0, 0, START}, "period_ms, tick_ms:"},
                 {{1, 1, START}, "period_ms, tick_ms:"},
                 {{-1, 0, START}, "period_ms:"},
                 {{367 * DAY, 0, START}, "period_ms:"},
                 {{0, -1, START}, "tick_ms:"},
                 {{0, START + DAY + 1, START}, "tick_ms:"},
                 {{1, 0, 0}, "called_ms:"},
                 {{1, 0, INT64_MAX}, "called_ms:"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *fault = once_call_fault(&cases[i].call);
        CU_ASSERT(fault != NULL && strncmp(fault, cases[i].name, strlen(cases[i].name)) == 0);
    }
}

static void test_once__the_record_keeps_its_format(void)
{
    static const char text[] =
        "{\"tick\":\"2027-01-07T00:00:00.000Z\",\"called\":\"2027-01-07T03:00:00.000Z\","
        "\"finished\":\"2027-01-07T03:00:00.001Z\",\"host\":\"a?b?\"}";
    const struct once_record written = {START, START + 3 * HOUR, START + 3 * HOUR + 1, "a\"b\n"};
    struct once_record read;
    char buffer[ONCE_RECORD_BYTES];
    struct slice content = once_record_format(&written, buffer);
    CU_ASSERT_STRING_EQUAL(buffer, text);
    CU_ASSERT_FATAL(once_record_parse(content, &read));
    CU_ASSERT(read.tick_ms == START && read.called_ms == written.called_ms);
    CU_ASSERT_STRING_EQUAL(read.host, "a?b?");
    buffer[content.length - 1] = ','; /* a later release's members follow */
    CU_ASSERT(once_record_parse(content, &read));
    for (size_t length = 1; length < content.length - 1; length++)
        CU_ASSERT_FALSE(once_record_parse(slice_of(text, length), &read));
    CU_ASSERT(once_record_parse(slice_of("", 0), &read) && read.tick_ms == 0);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_once__timers_from_early_to_a_third_late_run_each_tick_once),
        TEST(test_once__timers_a_third_apart_at_any_phase_leave_no_tick_out),
        TEST(test_once__jitter_at_any_phase_runs_each_firing_once),
        TEST(test_once__a_daily_job_at_any_local_time_runs_once_when_summer_time_changes),
        TEST(test_once__frequent_calls_run_each_tick_once),
        TEST(test_once__a_late_retry_leaves_the_next_tick_due),
        TEST(test_once__a_long_wait_keeps_its_tick_and_runs_no_older_one),
        TEST(test_once__a_given_tick_runs_only_if_it_is_later),
        TEST(test_once__a_changed_period_goes_on_with_its_next_tick),
        TEST(test_once__a_record_from_the_future_is_told_from_skew),
        TEST(test_once__an_invalid_call_is_named),
        TEST(test_once__the_record_keeps_its_format),
    };
    return run_suite("once", cases, sizeof cases / sizeof cases[0], argc, argv);
}
