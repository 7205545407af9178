/* test_disk_errors.c - what an errno means: a disk that fails is not damage, a quota that is
 * exceeded is a full disk, and without file descriptors nothing is lost. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "libcoord/base/check.h"
#include "tests/support/fault_vfs.h"
#include "tests/support/runner.h"
#include "tests/unit/storage/state_fixture.h"

static struct fault_plan *plan;

static void finish(struct fixture *f)
{
    memset(plan, 0, sizeof *plan);
    fixture_remove(f);
}

/* ---- reading ---- */

/* All that a server does with a log at its start. */
static enum store_result start_log(struct fixture *f)
{
    enum store_result r;
    uint64_t last;
    struct store *s = fixture_open(f, &r);

    if (s != NULL)
        r = fixture_read(s, 1, &last);
    if (r == STORE_OK)
        CU_ASSERT_EQUAL(last, 60);
    store_close(s);
    return r;
}

static enum store_result start_state(struct fixture *f)
{
    enum store_result r;
    struct checkpoint *c = state_open(f, &r);

    if (c != NULL)
        r = state_check(c);
    checkpoint_close(c);
    return r;
}

/* Each read of a start in turn, with each errno that reading may give. */
static void check_reads(struct fixture *f, enum store_result (*start)(struct fixture *f))
{
    static const int errors[] = {EIO, ENXIO, ERANGE, EBADF, ETIMEDOUT, ENOMEM, ESTALE};

    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        enum store_result r = STORE_FAILED;
        uint64_t read = 0;

        plan->error = errors[i];
        while (r == STORE_FAILED) {
            plan->read_error_in = ++read;
            r = start(f);
        }
        plan->read_error_in = 0;
        CU_ASSERT_EQUAL(r, STORE_OK);
        CU_ASSERT_TRUE(read > 20);
    }
}

static void test_disk_errors__a_log_that_cannot_be_read_is_not_damaged(void)
{
    struct fixture f;
    struct store *s;

    plan = fixture_make_faulty(&f);
    s = fixture_start(&f);
    fixture_fill(s, 1, 59);
    CU_ASSERT_EQUAL(fixture_commit(s, 60, 50000), STORE_OK);
    store_close(s);
    check_reads(&f, start_log);
    finish(&f);
}

static void test_disk_errors__a_state_that_cannot_be_read_is_not_damaged(void)
{
    struct fixture f;
    struct checkpoint *c;

    plan = fixture_make_faulty(&f);
    c = state_open(&f, NULL);
    CU_ASSERT_PTR_NOT_NULL_FATAL(c);
    CU_ASSERT_EQUAL(state_write(c, 1, true), STORE_OK);
    CU_ASSERT_EQUAL(state_write(c, 2, false), STORE_OK);
    checkpoint_close(c);
    check_reads(&f, start_state);
    finish(&f);
}

/* What is damaged is repaired only if the rest can be read: nobody guesses how far the log
 * reached. */
static void test_disk_errors__a_repair_that_cannot_read_changes_nothing(void)
{
    enum store_result r = STORE_FAILED;
    char why[FIXTURE_WHY_BYTES];
    struct fixture f;
    struct store *s;

    plan = fixture_make_faulty(&f);
    s = fixture_start(&f);
    fixture_fill(s, 1, 60);
    store_close(s);
    store_close(fixture_open(&f, NULL)); /* all is moved */
    fixture_execute(&f, "log.db", "DELETE FROM log WHERE slot = 35");
    for (uint64_t read = 1; r == STORE_FAILED; read++) {
        CU_ASSERT_EQUAL(fixture_size(&f, STORE_LOG_DAMAGED), 0);
        plan->read_error_in = read;
        r = store_repair(f.directory, &f.options, why, sizeof why);
        plan->read_error_in = 0;
    }
    CU_ASSERT_EQUAL(r, STORE_OK);
    CU_ASSERT_TRUE(plan->hits > 20);
    s = fixture_open(&f, NULL);
    CU_ASSERT_PTR_NOT_NULL_FATAL(s);
    CU_ASSERT_EQUAL(fixture_durable(s).last_slot, 60);
    CU_ASSERT_TRUE(fixture_durable(s).log_damaged);
    store_close(s);
    finish(&f);
}

/* ---- writing ---- */

static void test_disk_errors__an_exceeded_quota_is_a_full_disk(void)
{
    struct fixture f;
    struct store *s;
    struct checkpoint *c;

    plan = fixture_make_faulty(&f);
    plan->full_errno = EDQUOT;
    s = fixture_start(&f);
    fixture_fill(s, 1, 3);
    c = state_open(&f, NULL);
    CU_ASSERT_PTR_NOT_NULL_FATAL(c);
    for (uint64_t write = 1; write < 5; write++) {
        plan->full_in = write;
        CU_ASSERT_EQUAL(fixture_commit(s, 4, 9 * 4096), STORE_FULL);
        plan->full_in = write;
        CU_ASSERT_EQUAL(state_write(c, 1, true), STORE_FULL);
        plan->full_in = 0;
    }
    CU_ASSERT_EQUAL(fixture_commit(s, 4, 9 * 4096), STORE_OK);
    CU_ASSERT_EQUAL(state_write(c, 1, true), STORE_OK);
    checkpoint_close(c);
    store_close(s);
    finish(&f);
}

/* ---- descriptors ---- */

/* From now on none can be opened. */
static struct rlimit take_descriptors(void)
{
    int next = open("/dev/null", O_RDONLY | O_CLOEXEC);
    struct rlimit before, none;

    CHECK(next >= 0 && close(next) == 0 && getrlimit(RLIMIT_NOFILE, &before) == 0);
    none = before;
    none.rlim_cur = (rlim_t)next;
    CHECK(setrlimit(RLIMIT_NOFILE, &none) == 0);
    return before;
}

static void test_disk_errors__the_state_can_be_read_without_descriptors(void)
{
    struct checkpoint_reader *readers[CHECKPOINT_READERS_MAX + 1];
    struct rlimit before;
    struct fixture f;
    struct checkpoint *c;

    plan = fixture_make_faulty(&f);
    c = state_open(&f, NULL);
    CU_ASSERT_PTR_NOT_NULL_FATAL(c);
    CU_ASSERT_EQUAL(state_write(c, 1, true), STORE_OK);
    before = take_descriptors();
    for (uint32_t round = 0; round < 3; round++) {
        for (uint32_t i = 0; i < CHECKPOINT_READERS_MAX; i++)
            CU_ASSERT_EQUAL_FATAL(checkpoint_reader_open(c, &readers[i]), STORE_OK);
        /* One more there is never in a server: it would be refused, and that is all. */
        CU_ASSERT_EQUAL(checkpoint_reader_open(c, &readers[CHECKPOINT_READERS_MAX]),
                        STORE_NO_DESCRIPTORS);
        CU_ASSERT_EQUAL(state_write(c, round + 2, false), STORE_OK);
        for (uint32_t i = 0; i < CHECKPOINT_READERS_MAX; i++) {
            state_check_reader(readers[i], round + 1, 1000);
            checkpoint_reader_close(readers[i]);
        }
        CU_ASSERT_EQUAL(checkpoint_maintain(c), STORE_OK);
    }
    CU_ASSERT_EQUAL(state_number(c), 4);
    CHECK(setrlimit(RLIMIT_NOFILE, &before) == 0);
    checkpoint_close(c);
    finish(&f);
}

static void test_disk_errors__a_start_without_descriptors_is_no_failing_disk(void)
{
    struct rlimit before, now;
    uint32_t more = 0;
    enum store_result r;
    struct fixture f;
    struct store *s;

    plan = fixture_make_faulty(&f);
    store_close(fixture_start(&f));
    before = take_descriptors();
    while ((s = fixture_open(&f, &r)) == NULL) { /* with each it gets further */
        CU_ASSERT_EQUAL_FATAL(r, STORE_NO_DESCRIPTORS);
        CHECK(getrlimit(RLIMIT_NOFILE, &now) == 0);
        now.rlim_cur++;
        CHECK(setrlimit(RLIMIT_NOFILE, &now) == 0);
        more++;
    }
    CHECK(setrlimit(RLIMIT_NOFILE, &before) == 0);
    CU_ASSERT_TRUE(more >= 3);
    store_close(s);
    finish(&f);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_disk_errors__a_log_that_cannot_be_read_is_not_damaged),
        TEST(test_disk_errors__a_state_that_cannot_be_read_is_not_damaged),
        TEST(test_disk_errors__a_repair_that_cannot_read_changes_nothing),
        TEST(test_disk_errors__an_exceeded_quota_is_a_full_disk),
        TEST(test_disk_errors__the_state_can_be_read_without_descriptors),
        TEST(test_disk_errors__a_start_without_descriptors_is_no_failing_disk),
    };
    return run_suite("disk_errors", cases, sizeof cases / sizeof cases[0], argc, argv);
}
