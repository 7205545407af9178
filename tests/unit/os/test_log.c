/* What a log line looks like, whatever is put into it. */
#include <string.h>

#include "coordd/os/log.h"
#include "tests/support/runner.h"

static void test_log__a_line_is_time_level_event_and_fields(void)
{
    char line[LOG_LINE_BYTES_MAX];
    const struct log_field fields[] = {log_number("member", 2), log_text("role", "leader")};
    size_t length = log_format(line, 1767225600007, LOG_LEVEL_INFO, "serving", fields, 2);
    CU_ASSERT_STRING_EQUAL(line, "2026-01-01T00:00:00.007Z info serving member=2 role=leader\n");
    CU_ASSERT_EQUAL(length, strlen(line));
    (void)log_format(line, 0, LOG_LEVEL_ERROR, "listen", fields, 0);
    CU_ASSERT_STRING_EQUAL(line, "1970-01-01T00:00:00.000Z error listen\n");
    (void)log_format(line, 0, LOG_LEVEL_WARNING, "peer", fields, 0);
    CU_ASSERT_STRING_EQUAL(line, "1970-01-01T00:00:00.000Z warning peer\n");
}

static void expect_value(const char *value, const char *written)
{
    char line[LOG_LINE_BYTES_MAX];
    const struct log_field field = log_text("k", value);
    (void)log_format(line, 0, LOG_LEVEL_INFO, "e", &field, 1);
    const char *found = strstr(line, " k=");
    CU_ASSERT_PTR_NOT_NULL(found);
    if (found != NULL)
        CU_ASSERT_STRING_EQUAL(found + 3, written);
}

/* A stranger's text must not look like another line or another field. */
static void test_log__values_stay_one_word(void)
{
    expect_value("plain-1.2:3/x", "plain-1.2:3/x\n");
    expect_value("", "\"\"\n");
    expect_value(NULL, "\"\"\n");
    expect_value("two words", "\"two words\"\n");
    expect_value("a=b", "\"a=b\"\n");
    expect_value("say \"x\" \\ y", "\"say \\\"x\\\" \\\\ y\"\n");
    expect_value("line\nbreak\ttab\x7f", "\"line\\x0abreak\\x09tab\\x7f\"\n");
    expect_value("\xc2\x9bx\xe2\x80\xaey", "\"\\xc2\\x9bx\\xe2\\x80\\xaey\"\n");
    expect_value("gr\xc3\xbc\xc3\x9f", "gr\xc3\xbc\xc3\x9f\n");
}

static void test_log__a_long_line_is_cut_and_stays_a_line(void)
{
    char line[LOG_LINE_BYTES_MAX], value[2 * LOG_LINE_BYTES_MAX];
    memset(value, 'x', sizeof value);
    value[sizeof value - 1] = '\0';
    const struct log_field fields[] = {log_text("k", value), log_text("l", "after")};
    size_t length = log_format(line, 0, LOG_LEVEL_INFO, "e", fields, 2);
    CU_ASSERT_EQUAL(length, LOG_LINE_BYTES_MAX - 1);
    CU_ASSERT_EQUAL(line[length - 1], '\n');
    CU_ASSERT_EQUAL(line[length], '\0');
}

static void test_log__json_has_each_key_once(void)
{
    char line[LOG_LINE_BYTES_MAX];
    const struct log_field fields[] = {log_number("level", 4), log_text("k", "\"\t\xff"),
                                       log_text("k", "")};
    (void)log_format_json(line, 7, LOG_LEVEL_WARNING, "e", fields, 3);
    CU_ASSERT_STRING_EQUAL(line, "{\"time\":\"1970-01-01T00:00:00.007Z\",\"level\":\"warning\","
                                 "\"event\":\"e\",\"field_level\":4,\"k\":\"\\\"\\u0009\\ufffd\","
                                 "\"field_k\":\"\"}\n");
}

/* The limit moves through the escape, the two-byte character, the key and the number. */
static void test_log__json_stays_valid_wherever_it_is_cut(void)
{
    static const char *const ends[] = {
        "x\\u000a\xc3\xa9\",\"n\":12345}\n", "x\\u000a\xc3\xa9\",\"truncated\":true}\n",
        "x\\u000a\",\"truncated\":true}\n", "x\",\"truncated\":true}\n"};
    size_t stage = 0;
    for (size_t count = 800; count < 1100; count++) {
        char line[LOG_LINE_BYTES_MAX], value[1200];
        memset(value, 'x', count);
        memcpy(value + count, "\n\xc3\xa9", 4);
        const struct log_field fields[] = {log_text("k", value), log_number("n", 12345)};
        size_t length = log_format_json(line, 0, LOG_LEVEL_INFO, "e", fields, 2);
        CU_ASSERT_EQUAL_FATAL(length, strlen(line));
        if (stage < 3 && strcmp(line + length - strlen(ends[stage]), ends[stage]) != 0)
            stage++;
        CU_ASSERT_STRING_EQUAL(line + length - strlen(ends[stage]), ends[stage]);
    }
    CU_ASSERT_EQUAL(stage, 3);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_log__a_line_is_time_level_event_and_fields),
        TEST(test_log__values_stay_one_word),
        TEST(test_log__a_long_line_is_cut_and_stays_a_line),
        TEST(test_log__json_has_each_key_once),
        TEST(test_log__json_stays_valid_wherever_it_is_cut),
    };
    return run_suite("log", cases, sizeof cases / sizeof cases[0], argc, argv);
}
