/* Progress reports, with a given clock. */
#define _GNU_SOURCE
#include "libcoord/progress/progress.h"

#include <string.h>

#include "tests/support/runner.h"

/* What an operation of 2 MiB prints that reports five times within `takes_ms`. */
static const char *printed(int columns, int64_t takes_ms, uint64_t total)
{
    static char text[1024];
    struct progress p;
    text[0] = '\0';
    progress_begin(&p, "backup", PROGRESS_BYTES);
    p.out = fmemopen(text, sizeof text, "w");
    p.columns = columns;
    int64_t began_ms = p.next_ms - 1000;
    for (int i = 0; i <= 4; i++)
        progress_update_at(&p, (uint64_t)i << 19, total, began_ms + takes_ms * i / 4);
    progress_update_at(&p, p.done, total, began_ms + takes_ms); /* a repetition adds no line */
    progress_end(&p);
    (void)fclose(p.out);
    return text;
}

static void test_progress__a_short_operation_prints_nothing(void)
{
    CU_ASSERT_STRING_EQUAL(printed(0, 999, 2 << 20), "");
    CU_ASSERT_STRING_EQUAL(printed(80, 999, 2 << 20), "");
}

static void test_progress__a_pipe_gets_a_line_per_second_and_a_last_one(void)
{
    CU_ASSERT_STRING_EQUAL(
        printed(0, 1600, 2 << 20),
        "progress task=backup done=1572864 total=2097152 unit=bytes percent=75\n"
        "progress task=backup done=2097152 total=2097152 unit=bytes percent=100\n");
    CU_ASSERT_STRING_EQUAL(printed(0, 2000, 0), "progress task=backup done=1048576 unit=bytes\n"
                                                "progress task=backup done=2097152 unit=bytes\n");
}

static void test_progress__a_terminal_gets_a_bar_that_fits_and_is_erased(void)
{
    CU_ASSERT_STRING_EQUAL(
        printed(80, 1000, 4 << 20),
        "\rbackup [############------------]  50%  2.0 of 4.0 MiB\033[K\r\033[K");
    CU_ASSERT_STRING_EQUAL(printed(11, 1000, 4 << 20), "\rbackup [##\033[K\r\033[K");
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_progress__a_short_operation_prints_nothing),
        TEST(test_progress__a_pipe_gets_a_line_per_second_and_a_last_one),
        TEST(test_progress__a_terminal_gets_a_bar_that_fits_and_is_erased),
    };
    return run_suite("progress", cases, sizeof cases / sizeof cases[0], argc, argv);
}
