/* test_vitals.c - the time that a status answer gives for a commit. */
#include "coordd/host/journal.h"
#include "coordd/host/vitals.h"
#include "libcoord/base/units.h"
#include "tests/support/runner.h"

static uint64_t ms_after(struct journal_disk *disk, int commits, int64_t each_ms)
{
    for (int i = 0; i < commits; i++)
        disk->commit_ns[disk->commits_count++ % JOURNAL_COMMITS_KEPT] = ms_to_ns(each_ms);
    return vitals_sync_us(disk) / 1000;
}

static void test_vitals__a_few_slow_commits_do_not_make_a_disk_slow(void)
{
    struct journal_disk disk = {0};
    CU_ASSERT_EQUAL(ms_after(&disk, 2, 1), 0);
    CU_ASSERT_EQUAL(ms_after(&disk, 20, 1), 1);
    CU_ASSERT_EQUAL(ms_after(&disk, 7, 200), 1);
    CU_ASSERT_EQUAL(ms_after(&disk, 1, 200), 200);
}

static void test_vitals__two_commits_of_seconds_in_a_row_do(void)
{
    struct journal_disk disk = {0};
    CU_ASSERT_EQUAL(ms_after(&disk, JOURNAL_COMMITS_KEPT - 1, 1), 1);
    CU_ASSERT_EQUAL(ms_after(&disk, 1, 10000), 1);
    CU_ASSERT_EQUAL(ms_after(&disk, 1, 9000), 9000);
    CU_ASSERT_EQUAL(ms_after(&disk, 1, 1), 1);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_vitals__a_few_slow_commits_do_not_make_a_disk_slow),
        TEST(test_vitals__two_commits_of_seconds_in_a_row_do),
    };
    return run_suite("vitals", cases, sizeof cases / sizeof cases[0], argc, argv);
}
