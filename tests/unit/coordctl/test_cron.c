/* test_cron.c - the parser of schedules, and the search for ticks. */
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/base/timestamp.h"
#include "tests/support/runner.h"
#include "tools/coordctl/commands/job/cron.h"

static int64_t ms(const char *text)
{
    int64_t unix_ms = 0;
    CHECK(timestamp_parse(text, &unix_ms));
    return unix_ms;
}

static int64_t utc(int64_t unix_s)
{
    (void)unix_s;
    return 0;
}

static int64_t berlin(int64_t unix_s)
{
    return unix_s * 1000 >= ms("2027-03-28T01") && unix_s * 1000 < ms("2027-10-31T01") ? 7200
                                                                                       : 3600;
}

/* Returns whether both times are ticks, with none between them. */
static bool follow(const char *schedule, cron_zone *zone, const char *first, const char *second)
{
    struct cron c;
    char why[CRON_WHY_BYTES];
    return cron_parse(schedule, &c, why) && cron_next_ms(&c, zone, ms(first)) == ms(second) &&
           cron_last_ms(&c, zone, ms(second) - 1) == ms(first) &&
           cron_last_ms(&c, zone, ms(second)) == ms(second);
}

static bool is_refused(const char *schedule, const char *cause)
{
    struct cron c;
    char why[CRON_WHY_BYTES];
    return !cron_parse(schedule, &c, why) && strstr(why, cause) != NULL;
}

static void test_cron__fields_take_lists_ranges_steps_and_names(void)
{
    CU_ASSERT(follow(" 0\t09,17  * * * ", utc, "2027-06-10T17", "2027-06-11T09"));
    CU_ASSERT(follow("*/7 * * * *", utc, "2027-06-10T17:56", "2027-06-10T18"));
    CU_ASSERT(follow("5/20 1-9/4 * * *", utc, "2027-06-10T05:45", "2027-06-10T09:05"));
    CU_ASSERT(follow("0 0 * jAn,DEC Mon-fri", utc, "2027-01-29", "2027-12-01"));
    CU_ASSERT(follow("0 0 * * 6-7", utc, "2027-01-03", "2027-01-09"));
}

static void test_cron__aliases_stand_for_their_fields(void)
{
    CU_ASSERT(follow("@hourly", berlin, "2027-10-31T00", "2027-10-31T01"));
    CU_ASSERT(follow("@daily", utc, "2027-01-01", "2027-01-02"));
    CU_ASSERT(follow("@midnight", utc, "2027-01-01", "2027-01-02"));
    CU_ASSERT(follow("@weekly", utc, "2027-01-03", "2027-01-10"));
    CU_ASSERT(follow("@Monthly", utc, "2027-02", "2027-03"));
    CU_ASSERT(follow("@yearly", utc, "2027-01", "2028-01"));
    CU_ASSERT(follow("@annually", utc, "2027-01", "2028-01"));
}

static void test_cron__either_day_matches_unless_one_begins_with_a_star(void)
{
    CU_ASSERT(follow("0 0 13 * fri", utc, "2027-01-13", "2027-01-15"));
    CU_ASSERT(follow("0 0 */2 * fri", utc, "2027-01-01", "2027-01-15"));
    CU_ASSERT(follow("0 0 30 2 mon", utc, "2027-02-01", "2027-02-08"));
}

static void test_cron__rare_dates_are_found(void)
{
    CU_ASSERT(follow("0 0 29 2 *", utc, "2096-02-29", "2104-02-29"));
    CU_ASSERT(follow("0 0 29 2 */7", utc, "2088-02-29", "2128-02-29"));
}

static void test_cron__a_fixed_time_runs_once_when_summer_time_changes(void)
{
    CU_ASSERT(follow("30 2 * * *", berlin, "2027-03-27T02:30+01:00", "2027-03-28T03:00+02:00"));
    CU_ASSERT(follow("30 2 * * *", berlin, "2027-03-28T03:00+02:00", "2027-03-29T02:30+02:00"));
    CU_ASSERT(follow("30 2 * * *", berlin, "2027-10-31T02:30+02:00", "2027-11-01T02:30+01:00"));
}

static void test_cron__a_wildcard_follows_the_clock(void)
{
    CU_ASSERT(follow("30 */2 * * *", berlin, "2027-03-28T00:30+01:00", "2027-03-28T04:30+02:00"));
    CU_ASSERT(follow("30 */2 * * *", berlin, "2027-10-31T02:30+02:00", "2027-10-31T02:30+01:00"));
}

static void test_cron__a_refusal_names_the_cause(void)
{
    CU_ASSERT(is_refused("", "has 0"));
    CU_ASSERT(is_refused("0 0 3 * * *", "has 6"));
    CU_ASSERT(is_refused("@reboot", "'@reboot' is none"));
    CU_ASSERT(is_refused("@daily 3", "is none"));
    CU_ASSERT(is_refused("60 * * * *", "minute '60'"));
    CU_ASSERT(is_refused("4294967297 * * * *", "invalid value"));
    CU_ASSERT(is_refused("1, * * * *", "invalid value"));
    CU_ASSERT(is_refused("*/0 * * * *", "step"));
    CU_ASSERT(is_refused("0 22-2 * * *", "ends before"));
    CU_ASSERT(is_refused("0 0 0 * *", "1 to 31"));
    CU_ASSERT(is_refused("0 0 * * mon#2", "unexpected"));
    CU_ASSERT(is_refused("0 0 31 feb,apr *", "never"));
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_cron__fields_take_lists_ranges_steps_and_names),
        TEST(test_cron__aliases_stand_for_their_fields),
        TEST(test_cron__either_day_matches_unless_one_begins_with_a_star),
        TEST(test_cron__rare_dates_are_found),
        TEST(test_cron__a_fixed_time_runs_once_when_summer_time_changes),
        TEST(test_cron__a_wildcard_follows_the_clock),
        TEST(test_cron__a_refusal_names_the_cause),
    };
    return run_suite("cron", cases, sizeof cases / sizeof cases[0], argc, argv);
}
