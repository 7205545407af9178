/* Two cells' watchdogs run side by side, each over the operations of its own scope. */
#define _GNU_SOURCE
#include "coordd/host/watchdog.h"

#include <poll.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "coordd/os/scope.h"
#include "tests/support/runner.h"

struct watched {
    struct scope scope;
    struct watchdog *watchdog;
    atomic_bool hung;
};

static void note_hung(void *context)
{
    ((struct watched *)context)->hung = true;
}

/* A small fsync and another one begin, and never end. */
static void watch_beside(struct watched *w, uint64_t other_bytes)
{
    (void)scope_enter(&w->scope);
    (void)pending_io_begin(IO_SYNC, 0);
    (void)pending_io_begin(IO_SYNC, other_bytes);
    w->watchdog = watchdog_new(&(struct watchdog_options){.directory = "data",
                                                          .timeout_ms = 1,
                                                          .consequence = "exiting",
                                                          .hung = note_hung,
                                                          .context = w});
    (void)scope_enter(NULL);
    CU_ASSERT_PTR_NOT_NULL_FATAL(w->watchdog);
}

static void test_watchdog__an_operation_may_wait_behind_a_large_fsync_of_its_own_cell(void)
{
    static struct watched large, small;
    watch_beside(&large, UINT64_C(1) << 30);
    watch_beside(&small, UINT64_C(4) << 20);
    for (int i = 0; i < 6000 && !small.hung; i++)
        (void)poll(NULL, 0, 10);
    CU_ASSERT_TRUE(small.hung);
    CU_ASSERT_FALSE(large.hung);
    watchdog_free(large.watchdog);
    watchdog_free(small.watchdog);
}

static void test_watchdog__the_operations_of_many_cells_are_all_seen(void)
{
    static struct watched cells[12];
    size_t hung_count = 0;
    for (size_t i = 0; i < sizeof cells / sizeof cells[0]; i++)
        watch_beside(&cells[i], 0);
    for (int i = 0; i < 6000 && hung_count < sizeof cells / sizeof cells[0]; i++) {
        if (cells[hung_count].hung)
            watchdog_free(cells[hung_count++].watchdog);
        else
            (void)poll(NULL, 0, 10);
    }
    CU_ASSERT_EQUAL(hung_count, sizeof cells / sizeof cells[0]);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_watchdog__an_operation_may_wait_behind_a_large_fsync_of_its_own_cell),
        TEST(test_watchdog__the_operations_of_many_cells_are_all_seen),
    };
    return run_suite("watchdog", cases, sizeof cases / sizeof cases[0], argc, argv);
}
