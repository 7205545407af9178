/* test_timestamp.c - times as text, against the C library's calendar. */
#define _GNU_SOURCE
#include "libcoord/base/timestamp.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "tests/support/runner.h"

static void test_timestamp__agrees_with_gmtime_and_reads_back(void)
{
    const int64_t step_ms = INT64_C(13) * 86400000 + 3723001;
    bool agrees = true;
    for (int64_t ms = TIMESTAMP_MS_MAX, read; ms >= 0 && agrees; ms -= step_ms) {
        char ours[TIMESTAMP_BYTES], theirs[TIMESTAMP_BYTES];
        struct tm parts;
        size_t length =
            strftime(theirs, sizeof theirs, "%FT%T.", gmtime_r(&(time_t){ms / 1000}, &parts));
        timestamp_format(ms, ours);
        agrees = length > 0 && strncmp(ours, theirs, length) == 0 && timestamp_parse(ours, &read) &&
                 read == ms;
    }
    CU_ASSERT(agrees);
}

static void test_timestamp__may_be_short_or_have_a_zone(void)
{
    static const char *const march[] = {"2028-03",
                                        "2028-03-01",
                                        "2028-03-01T00",
                                        "2028-03-01T00:00Z",
                                        "2028-03-01T05:30+0530",
                                        "2028-02-29T16:00:00.000-08:00"};
    for (size_t i = 0; i < sizeof march / sizeof march[0]; i++) {
        int64_t ms = 0;
        CU_ASSERT(timestamp_parse(march[i], &ms) && ms == INT64_C(1835481600000));
    }
}

static void test_timestamp__the_machines_zone_has_no_effect(void)
{
    /* The first zone counts leap seconds, where it is installed. */
    static const char *const zones[] = {"right/UTC", "EAST-14", "UTC"};
    for (size_t i = 0; i < sizeof zones / sizeof zones[0]; i++) {
        char text[TIMESTAMP_BYTES];
        int64_t ms = 0;
        CU_ASSERT_EQUAL(setenv("TZ", zones[i], 1),
                        0); /* NOLINT(concurrency-mt-unsafe): one thread */
        tzset();
        timestamp_format(INT64_C(1835481600000), text);
        CU_ASSERT_STRING_EQUAL(text, "2028-03-01T00:00:00.000Z");
        CU_ASSERT(timestamp_parse(text, &ms) && ms == INT64_C(1835481600000));
    }
}

static void test_timestamp__other_text_is_refused(void)
{
    static const char *const wrong[] = {"",
                                        "2027",
                                        "2027-1",
                                        "2027-13",
                                        "2027-02-29",
                                        "2100-02-29",
                                        "2027-04-31",
                                        "1969-12-31",
                                        "2027-01-01Z",
                                        "2027-01-01T24",
                                        "2027-01-01 03:00",
                                        "2027-01-01T03:00+1",
                                        "2027-01-01T03:00Zx",
                                        "1970-01-01T00:00+01:00",
                                        "9999-12-31T23:00-02:00"};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        int64_t ms = 7;
        CU_ASSERT(!timestamp_parse(wrong[i], &ms) && ms == 7);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_timestamp__agrees_with_gmtime_and_reads_back),
        TEST(test_timestamp__may_be_short_or_have_a_zone),
        TEST(test_timestamp__the_machines_zone_has_no_effect),
        TEST(test_timestamp__other_text_is_refused),
    };
    return run_suite("timestamp", cases, sizeof cases / sizeof cases[0], argc, argv);
}
