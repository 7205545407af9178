/* test_join_token.c - the text format of an invitation. */
#include "libcoord/base/join_token.h"

#include <string.h>

#include "tests/support/runner.h"

static const struct join_token sample = {
    .cell = {0xff, 1, 2, [15] = 0x80},
    .epoch = 1798171234,
    .id = 106,
    .secret = {9, 0xfe, [15] = 7},
    .addresses = {"a:7400", "[::1]:7401"},
    .addresses_count = 2,
};

static void test_join_token__round_trips(void)
{
    char text[JOIN_TOKEN_TEXT_BYTES];
    struct join_token got;
    join_token_format(&sample, text);
    CU_ASSERT_NSTRING_EQUAL(text, "coord1.106._wEC", 15);
    CU_ASSERT_STRING_EQUAL(text + 71, "@a:7400,[::1]:7401");
    CU_ASSERT_PTR_NULL_FATAL(join_token_parse(text, &got));
    CU_ASSERT(memcmp(&got, &sample, sizeof got) == 0);
}

static void test_join_token__every_typo_and_cut_before_the_addresses_is_refused(void)
{
    char text[JOIN_TOKEN_TEXT_BYTES];
    struct join_token got;
    join_token_format(&sample, text);
    for (char *at = text, *last = strchr(text, '@'); at <= last; at++) {
        char right = *at;
        for (*at = 0; *at < 127; (*at)++)
            CU_ASSERT_EQUAL(join_token_parse(text, &got) == NULL, *at == right);
        *at = right;
    }
}

static void test_join_token__addresses_are_bounded(void)
{
    char text[JOIN_TOKEN_TEXT_BYTES];
    struct join_token largest = {.id = 65535, .addresses_count = JOIN_TOKEN_ADDRESSES_MAX}, got;
    for (int i = 0; i < JOIN_TOKEN_ADDRESSES_MAX; i++)
        memset(largest.addresses[i], 'a', JOIN_TOKEN_ADDRESS_BYTES - 1);
    join_token_format(&largest, text);
    CU_ASSERT_PTR_NULL(join_token_parse(text, &got));
    char *end = text + strlen(text);
    memcpy(end, "a", 2);
    CU_ASSERT_PTR_NOT_NULL(join_token_parse(text, &got));
    memcpy(end, ",a", 3);
    CU_ASSERT_PTR_NOT_NULL(join_token_parse(text, &got));
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_join_token__round_trips),
        TEST(test_join_token__every_typo_and_cut_before_the_addresses_is_refused),
        TEST(test_join_token__addresses_are_bounded),
    };
    return run_suite("join_token", cases, sizeof cases / sizeof cases[0], argc, argv);
}
