/* test_command.c - commands under a lock. tests/e2e/coordctl/test_guardian.py tests the timing of
 * the same code through coordctl. */
#define _GNU_SOURCE
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/support/runner.h"
#include "tests/unit/libcoord/clients.h"
#include "tests/unit/libcoord/future.h"

enum { MS = 30000 };

static struct cell cell;
static struct future f;
static coord_client *client;
static coord_session *s;
static coord_lock *lock;

static void acquire(void)
{
    coord_session_options o = COORD_SESSION_OPTIONS_INIT;
    o.ttl_ms = 60000;
    client = open_client(&cell);
    OK(coord_session_open(client, &o, &s));
    coord_node *node = open_node(s, "/job");
    OK(coord_lock_acquire(node, MS, &lock));
    coord_node_close(node);
}

static void release(void)
{
    (void)coord_unlock(lock, MS);
    close_all(client, s);
}

static coord_command *start(const char *script)
{
    char *argv[] = {(char[]){"sh"}, (char[]){"-c"}, strdup(script), NULL};
    coord_command *command = NULL;
    OK(coord_command_start(lock, argv, NULL, &command));
    free(argv[2]);
    return command;
}

static void expect_end(coord_command *command, coord_command_cause cause, int code)
{
    OK(AWAIT(&f, coord_command_wait_async, command, MS));
    CU_ASSERT_EQUAL(f.result.end.cause, cause);
    CU_ASSERT(code < 0 ? f.result.end.code > 128 : f.result.end.code == code);
    coord_command_close(command);
}

static void test_command__each_of_several_reports_its_own_end(void)
{
    coord_command_end end;
    coord_command *missing = NULL;
    acquire();
    coord_command *sleeper = start("exec sleep 600");
    expect_end(start("test $COORD_LOCK_PATH = /job && exit 7"), COORD_COMMAND_EXITED, 7);
    OK(coord_command_start(lock, (char *[]){(char[]){"/no/such"}, NULL}, NULL, &missing));
    expect_end(missing, COORD_COMMAND_EXITED, 127);
    CU_ASSERT_EQUAL(f.result.end.start_error, ENOENT);
    expect_end(start("kill -KILL $PPID; exec sleep 600"), COORD_COMMAND_LEASE_LOW, -1);
    CU_ASSERT_EQUAL(coord_command_wait(sleeper, 10, &end), COORD_ERR_TIMEOUT);
    coord_command_signal(sleeper, SIGTERM);
    expect_end(sleeper, COORD_COMMAND_EXITED, 128 + SIGTERM);
    release();
}

static void test_command__background_work_is_awaited_and_named(void)
{
    coord_command_end end;
    const char *name = NULL;
    acquire();
    coord_command *command = start("env --default-signal tail -f /dev/null &");
    for (int waited_ms = 0; waited_ms < MS && coord_command_awaited(command, NULL) == 0;
         waited_ms += 10)
        CU_ASSERT_EQUAL_FATAL(coord_command_wait(command, 10, &end), COORD_ERR_TIMEOUT);
    int pid = coord_command_awaited(command, &name);
    CU_ASSERT_FATAL(pid > 0 && name != NULL);
    CU_ASSERT_EQUAL(kill(pid, SIGPIPE), 0); /* any other signal fails the job */
    expect_end(command, COORD_COMMAND_EXITED, 0);
    CU_ASSERT(!f.result.end.left_work);
    release();
}

/* The signal is ordered before the init of the namespace has forked the command. */
static void test_command__a_contained_one_gets_a_signal_sent_at_its_start(void)
{
    char *argv[] = {(char[]){"sleep"}, (char[]){"10"}, NULL};
    coord_command_options options = COORD_COMMAND_OPTIONS_INIT;
    options.contain = true;
    acquire();
    for (int round = 0; round < 3; round++) {
        coord_command *command = NULL;
        OK(coord_command_start(lock, argv, &options, &command));
        coord_command_signal(command, SIGTERM);
        expect_end(command, COORD_COMMAND_EXITED, 128 + SIGTERM);
    }
    release();
}

static void test_command__the_exit_code_survives_an_ignored_sigchld(void)
{
    acquire();
    signal(SIGCHLD, SIG_IGN);
    expect_end(start("exit 3"), COORD_COMMAND_EXITED, 3);
    signal(SIGCHLD, SIG_DFL);
    release();
}

static void test_command__a_revocation_a_release_or_a_close_ends_it(void)
{
    acquire();
    coord_command *command = start("exec sleep 600");
    OK(coord_command_wait_async(command, MS, future_done, &f));
    coord_command_close(command);
    OK(future_wait(&f, COORD_OK));
    CU_ASSERT_EQUAL(f.result.end.code, 128 + SIGKILL);
    command = start("exec sleep 600");
    OK(coord_unlock_force(s, "/job", MS));
    expect_end(command, COORD_COMMAND_REVOKED, -1);
    release();
    acquire();
    command = start("exec sleep 600");
    OK(coord_unlock(lock, MS));
    expect_end(command, COORD_COMMAND_RELEASED, -1);
    close_all(client, s);
}

static void test_command__it_starts_after_clearenv(void)
{
    char **before = environ;
    acquire();
    environ = NULL;
    coord_command *command = start("test $COORD_LOCK_PATH = /job");
    environ = before;
    expect_end(command, COORD_COMMAND_EXITED, 0);
    release();
}

/* The kernel would start its guardian like a set-user-ID program. */
static void test_command__a_process_with_another_effective_id_is_refused(void)
{
    coord_command *none = NULL;
    acquire();
    if (geteuid() == 0 && setegid(getgid() + 1) == 0) {
        CU_ASSERT_EQUAL(coord_command_start(lock, (char *[]){(char[]){"true"}, NULL}, NULL, &none),
                        COORD_ERR_UNSUPPORTED);
        CU_ASSERT_EQUAL(setegid(getgid()), 0);
    } else {
        runner_skip("changing the effective group needs root");
    }
    release();
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_command__each_of_several_reports_its_own_end),
        TEST(test_command__background_work_is_awaited_and_named),
        TEST(test_command__a_contained_one_gets_a_signal_sent_at_its_start),
        TEST(test_command__the_exit_code_survives_an_ignored_sigchld),
        TEST(test_command__a_revocation_a_release_or_a_close_ends_it),
        TEST(test_command__it_starts_after_clearenv),
        TEST(test_command__a_process_with_another_effective_id_is_refused),
    };
    coord_guardian_main(argc, argv);
    if (!cell_start_steady(&cell))
        return EXIT_FAILURE;
    int result = run_suite("command", cases, sizeof cases / sizeof cases[0], argc, argv);
    cell_stop(&cell);
    return result;
}
