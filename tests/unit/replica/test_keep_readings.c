/* test_keep_readings.c - what a kept lock costs the log while it lasts. */
#include <CUnit/CUnit.h>

#include "coordd/service/keeps.h"
#include "tests/support/runner.h"
#include "tests/unit/replica/keeper.h"

enum { HANDLE = 1 /* of bench_acquire */, STUCK_MS = 100 };

static int rows_count(const struct bench *b)
{
    int count = 0;

    while (count < BENCH_ROWS_MAX && b->rows[count].value != NULL)
        count++;
    return count;
}

static void test_keep_readings__a_reading_of_the_clock_that_waits_for_the_disk_is_logged_once(void)
{
    struct bench *b = bench_new(1);
    struct bench_session s = bench_session(b, 1);
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    Coord__V1__Keep op = COORD__V1__KEEP__INIT;

    CU_ASSERT_EQUAL(bench_put(b, &s, 1, "/a", ""), ERR_OK);
    bench_acquire(b, &s, 2, "/a", false);
    op.path = (char *)"/a";
    op.handle = HANDLE;
    op.keep_ms = 2 * (uint64_t)KEEP_READING_EVERY_MS;
    write.op_case = COORD__V1__WRITE__OP_KEEP;
    write.keep = &op;
    bench_write(b, s.stream, 3, &write);
    CU_ASSERT_EQUAL(keeper_hear(b, &s).status, ERR_OK);
    bench_run(b, KEEP_READING_EVERY_MS - STUCK_MS / 2);
    int before = rows_count(b);

    b->disk_stuck = true;
    bench_run(b, STUCK_MS);
    bench_unstick(b);
    bench_run(b, STUCK_MS);
    CU_ASSERT_EQUAL(rows_count(b) - before, 1);
    bench_free(b);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_keep_readings__a_reading_of_the_clock_that_waits_for_the_disk_is_logged_once),
    };

    return run_suite("keep_readings", cases, sizeof cases / sizeof cases[0], argc, argv);
}
