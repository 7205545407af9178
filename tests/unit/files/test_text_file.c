/* test_text_file.c - which files count as text. */
#include "libcoord/files/text_file.h"

#include <string.h>

#include "tests/support/runner.h"

#define FILE_OF(literal) text_file_of(literal, sizeof(literal) - 1)

static void test_text_file__only_the_first_mark_is_removed(void)
{
    const struct text_file file = FILE_OF("\ufeff\ufeff\u00e9\r\n");
    CU_ASSERT(file.bad_line == 0 && file.length == 7);
    CU_ASSERT_STRING_EQUAL(file.text, "\ufeff\u00e9\r\n");
    CU_ASSERT(FILE_OF("\ufeff").length == 0 && FILE_OF("").bad_line == 0);
}

static void test_text_file__the_first_bad_line_is_named(void)
{
    CU_ASSERT_EQUAL(FILE_OF("a\r\n\ncaf\xe9\n\xff").bad_line, 3);
    CU_ASSERT_EQUAL(FILE_OF("a\n\0").bad_line, 2);
    CU_ASSERT_EQUAL(FILE_OF("\xff\xfex\0").bad_line, 1);
    CU_ASSERT_EQUAL(FILE_OF("\xef\xbb").bad_line, 1);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_text_file__only_the_first_mark_is_removed),
        TEST(test_text_file__the_first_bad_line_is_named),
    };
    return run_suite("text_file", cases, sizeof cases / sizeof cases[0], argc, argv);
}
