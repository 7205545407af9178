/* test_signals.c - the waits of coordctl's main thread for signals. */
#define _GNU_SOURCE
#include <unistd.h>

#include "tests/support/runner.h"
#include "tools/coordctl/cli/signals.h"

/* The kernel delivers the wake-up first. */
static void test_signals__a_wake_up_does_not_hide_a_request_to_end(void)
{
    signals_hold();
    signals_wake();
    CU_ASSERT_FATAL(kill(getpid(), SIGTERM) == 0);
    CU_ASSERT(signals_end_within(60000));
    signals_wake();
    CU_ASSERT(!signals_end_within(10));
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_signals__a_wake_up_does_not_hide_a_request_to_end),
    };
    return run_suite("signals", cases, sizeof cases / sizeof cases[0], argc, argv);
}
