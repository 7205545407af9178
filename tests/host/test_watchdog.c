/* The watchdog ends its process, so each case runs in a child. */
#define _GNU_SOURCE
#include "coordd/host/watchdog.h"

#include <sys/wait.h>
#include <unistd.h>

#include "coordd/host/exit_codes.h"
#include "coordd/storage/pending_io.h"
#include "tests/support/runner.h"

/* The exit code of a process in which a small fsync and another one both take `seconds`. */
static int exit_code_beside(uint64_t other_bytes, unsigned seconds)
{
    int status = 0;
    pid_t child = fork();
    CU_ASSERT_FATAL(child >= 0);
    if (child == 0) {
        (void)pending_io_begin(IO_SYNC, 0);
        (void)pending_io_begin(IO_SYNC, other_bytes);
        struct watchdog *w = watchdog_new("data", 1);
        (void)sleep(seconds);
        watchdog_free(w);
        _exit(0);
    }
    CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void test_watchdog__an_operation_may_wait_behind_a_large_fsync(void)
{
    CU_ASSERT_EQUAL(exit_code_beside(UINT64_C(1) << 30, 2), 0);
}

static void test_watchdog__exits_when_the_allowance_is_used_up(void)
{
    CU_ASSERT_EQUAL(exit_code_beside(UINT64_C(1) << 20, 60), COORDD_EXIT_DISK_HUNG);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_watchdog__an_operation_may_wait_behind_a_large_fsync),
        TEST(test_watchdog__exits_when_the_allowance_is_used_up),
    };
    return run_suite("watchdog", cases, sizeof cases / sizeof cases[0], argc, argv);
}
