/* Whoever writes a log waits for nobody who reads it. */
#define _GNU_SOURCE
#include "coordd/os/relay.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coordd/os/log.h"
#include "libcoord/base/check.h"
#include "tests/support/runner.h"

enum {
    LINES = 5000, /* more than two pipes hold */
    SAID_BYTES = 1 << 20,
    WRITTEN_MS_MAX = 10 * 1000,
};

struct child {
    pid_t pid;
    int said; /* its standard error */
    int told; /* it writes a byte there, and goes on once there is one */
};

/* In a child, since a process has one standard error. */
static struct child begin(void (*act)(int told))
{
    int said[2], told[2];
    CU_ASSERT_EQUAL_FATAL(pipe(said), 0);
    CU_ASSERT_EQUAL_FATAL(pipe(told), 0);
    pid_t pid = fork();
    CU_ASSERT_FATAL(pid >= 0);
    if (pid == 0) {
        struct rlimit no_core = {0, 0};
        (void)setrlimit(RLIMIT_CORE, &no_core);
        (void)dup2(said[1], STDERR_FILENO);
        (void)close(said[0]);
        (void)close(said[1]);
        (void)close(told[0]);
        if (!relay_begin(STDERR_FILENO))
            _exit(2);
        act(told[1]);
        relay_end();
        _exit(0);
    }
    (void)close(said[1]);
    (void)close(told[1]);
    return (struct child){.pid = pid, .said = said[0], .told = told[0]};
}

/* All that it said, to its end. */
static char *end(struct child *c, int *ret_status)
{
    char *said = check_malloc(SAID_BYTES);
    size_t length = 0;
    ssize_t got;
    while ((got = read(c->said, said + length, SAID_BYTES - 1 - length)) > 0)
        length += (size_t)got;
    said[length] = '\0';
    CU_ASSERT_EQUAL(waitpid(c->pid, ret_status, 0), c->pid);
    (void)close(c->said);
    (void)close(c->told);
    return said;
}

static void say_much(int told)
{
    for (uint64_t i = 0; i < LINES; i++)
        LOG_INFO("line", log_number("number", i));
    CHECK(write(told, "", 1) == 1);
    relay_flush(); /* nobody reads until that gave up, or somebody did */
    LOG_INFO("last", log_number("number", LINES));
}

static void test_relay__lines_that_nobody_reads_are_dropped_and_counted(void)
{
    int status;
    struct child c = begin(say_much);
    struct pollfd told = {.fd = c.told, .events = POLLIN};
    /* All were written, though nobody has read one. */
    CU_ASSERT_EQUAL(poll(&told, 1, WRITTEN_MS_MAX), 1);
    char *said = end(&c, &status);
    CU_ASSERT_EQUAL(status, 0);
    size_t lines = 0, dropped = 0;
    for (const char *at = said; (at = strstr(at, " info line number=")) != NULL; at++)
        lines++;
    for (const char *at = said; (at = strstr(at, " warning log dropped=")) != NULL; at++)
        dropped += strtoul(strchr(at, '=') + 1, NULL, 10);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, " info last number="));
    CU_ASSERT(lines > 0 && dropped > 0);
    CU_ASSERT_EQUAL(lines + dropped, LINES);
    free(said);
}

static void fail_a_check(int told)
{
    LOG_INFO("line", log_number("number", 1));
    CHECK(told < 0);
}

static void test_relay__the_last_words_of_a_failed_check_arrive(void)
{
    int status;
    struct child c = begin(fail_a_check);
    char *said = end(&c, &status);
    CU_ASSERT(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, " info line number=1\n"));
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "check failed: told < 0\n"));
    free(said);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_relay__lines_that_nobody_reads_are_dropped_and_counted),
        TEST(test_relay__the_last_words_of_a_failed_check_arrive),
    };
    return run_suite("relay", cases, sizeof cases / sizeof cases[0], argc, argv);
}
