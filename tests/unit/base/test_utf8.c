/* test_utf8.c - the check of text, which takes ASCII eight bytes at a time. */
#include "libcoord/base/utf8.h"

#include <string.h>

#include "tests/support/runner.h"

static void test_utf8__any_byte_is_judged_alike_at_every_place(void)
{
    uint8_t text[27];

    for (size_t at = 0; at < sizeof text; at++) {
        for (int byte = 0; byte <= UINT8_MAX; byte++) {
            memset(text, at % 2 == 0 ? 0x01 : 0x7f, sizeof text);
            text[at] = (uint8_t)byte;
            CU_ASSERT_EQUAL(utf8_is_text(text, sizeof text), byte > 0 && byte < 0x80);
            CU_ASSERT_TRUE(utf8_is_text(text, at));
        }
    }
}

static void test_utf8__a_character_may_cross_the_end_of_a_word(void)
{
    static const uint8_t euro[] = {0xe2, 0x82, 0xac};
    uint8_t text[27];

    for (size_t at = 0; at + sizeof euro <= sizeof text; at++) {
        memset(text, 'x', sizeof text);
        memcpy(text + at, euro, sizeof euro);
        CU_ASSERT_TRUE(utf8_is_text(text, sizeof text));
        CU_ASSERT_FALSE(utf8_is_text(text, at + sizeof euro - 1));
    }
}

static void test_utf8__cut_text_loses_only_its_incomplete_character(void)
{
    static const char text[] = "a\xf0\x9f\x94\x92";

    for (size_t length = 0; length < strlen(text); length++)
        CU_ASSERT_EQUAL(utf8_whole_length(text, length), length > 0 ? 1 : 0);
    CU_ASSERT_EQUAL(utf8_whole_length(text, strlen(text)), strlen(text));
    CU_ASSERT_EQUAL(utf8_whole_length("\xffwxyz", 5), 5);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_utf8__any_byte_is_judged_alike_at_every_place),
        TEST(test_utf8__a_character_may_cross_the_end_of_a_word),
        TEST(test_utf8__cut_text_loses_only_its_incomplete_character),
    };

    return run_suite("utf8", cases, sizeof cases / sizeof cases[0], argc, argv);
}
