/* event_run.c - see event_run.h. */
#define _GNU_SOURCE
#include "tools/coordctl/cli/event_run.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "libcoord/src/guard/process.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/check_process.h"
#include "tools/coordctl/cli/signals.h"

enum { VARIABLES_COUNT = 6, NUMBER_BYTES = 24, KILL_WAIT_MS = 1000 };
static const char variables_prefix[] = "COORD_EVENT_";

static char *number_variable(const char *name, uint64_t number)
{
    char text[NUMBER_BYTES];
    snprintf(text, sizeof(text), "%" PRIu64, number);
    return memory_join(name, text, "");
}

/* The environment with our variables, and without what had such names. The first
 * VARIABLES_COUNT are to be freed. */
static char **environment_with(const struct event_words *e)
{
    size_t count = 0, kept = VARIABLES_COUNT;
    while (environ[count] != NULL)
        count++;
    char **list = memory_resize(NULL, count + VARIABLES_COUNT + 1, sizeof(*list));
    list[0] = memory_join("COORD_EVENT_KIND=", e->kind, "");
    list[1] = memory_join("COORD_EVENT_PATH=", e->path, "");
    list[2] = number_variable("COORD_EVENT_REVISION=", e->revision);
    list[3] = number_variable("COORD_EVENT_EXISTS=", e->exists);
    list[4] = number_variable("COORD_EVENT_GENERATION=", e->generation);
    list[5] = memory_join("COORD_EVENT_FILE=", e->file != NULL ? e->file : "", "");
    for (size_t i = 0; i < count; i++)
        if (strncmp(environ[i], variables_prefix, sizeof(variables_prefix) - 1) != 0)
            list[kept++] = environ[i];
    list[kept] = NULL;
    return list;
}

/* A file that nobody else sees: a pipe would have to be fed while it runs. -1: errno. */
static int input_of(const struct event_words *e)
{
    if (e->value == NULL)
        return open("/dev/null", O_RDONLY | O_CLOEXEC);
    int fd = memfd_create("value", MFD_CLOEXEC);
    const char *at = e->value;
    size_t left = fd >= 0 ? e->value_length : 0;
    while (left > 0) {
        ssize_t wrote = write(fd, at, left);
        if (wrote <= 0) {
            close(fd);
            return -1;
        }
        at += wrote;
        left -= (size_t)wrote;
    }
    if (fd >= 0 && lseek(fd, 0, SEEK_SET) != 0) {
        close(fd);
        return -1;
    }
    return fd;
}

static int abandon(pid_t pid, struct event_strays *strays)
{
    text_message("CMD (process %d) cannot be ended and is left running", (int)pid);
    if (strays != NULL)
        strays->pids[strays->count++] = pid;
    return CODE_SIGNAL + SIGKILL;
}

static void say_timed_out(const struct event_words *e)
{
    text_message("CMD did not finish within %" PRId64 " ms and is killed", e->timeout_ms);
}

/* A command of another user refuses signals, and one that hangs in a file system outlives KILL. */
static int wait_for(struct run *r, const struct event_words *e, bool *told)
{
    bool is_killed = false, has_end = e->timeout_ms > 0;
    int64_t end_ms = signals_now_ms() + e->timeout_ms;
    while (!run_has_ended(r)) {
        int64_t left_ms = end_ms - signals_now_ms();
        if (has_end && left_ms <= 0) {
            if (is_killed)
                return abandon(r->pid, e->strays);
            say_timed_out(e);
            run_signal(r, SIGKILL, false);
            is_killed = true;
            left_ms = KILL_WAIT_MS;
            end_ms = signals_now_ms() + left_ms;
        }
        int taken = signals_wait_to_forward(has_end ? left_ms : -1);
        *told = *told || signals_is_end(taken);
        if (taken != 0)
            run_signal(r, taken, signals_is_end(taken));
        if (signals_is_end(taken) && kill(r->pid, 0) != 0)
            return abandon(r->pid, e->strays);
    }
    (void)run_reap();
    return r->code;
}

static int run_command(const char *command, const struct event_words *e, struct run_plan plan,
                       bool *told)
{
    char shell[] = "sh", dash_c[] = "-c";
    char *text = memory_join(command, "", "");
    char *first = e->file != NULL ? memory_join(e->file, "", "") : NULL;
    char *const argv[] = {shell, dash_c, text, shell, first, NULL};
    struct run r;
    plan.program = "/bin/sh";
    plan.argv = argv;
    int error = run_start(&r, &plan);
    free(text);
    free(first);
    return error == 0 ? wait_for(&r, e, told)
                      : text_fail(CODE_NOT_EXECUTABLE, "/bin/sh: %s", strerror(error));
}

static int run_check(const char *command, const struct event_words *e, struct run_plan plan,
                     bool *told)
{
    struct check_process p;
    struct check_result result;
    int error = check_process_start(&p, command, e->file, plan);
    if (error != 0)
        return text_fail(CODE_NOT_EXECUTABLE, "cannot start coord-check from /proc/self/exe: %s",
                         strerror(error));
    int64_t left_ms = e->timeout_ms + CHECK_LATE_MS, end_ms = signals_now_ms() + left_ms;
    bool is_running = check_process_ask(&p, e->timeout_ms, false);
    for (; is_running && !*told && left_ms > 0; left_ms = end_ms - signals_now_ms()) {
        is_running = !signals_await_input(p.socket, left_ms);
        *told = signals_is_end(signals_wait(0));
    }
    (void)check_process_take(&p, &result);
    check_process_dismiss(&p);
    if (result.has_timed_out)
        say_timed_out(e);
    if (result.has_strays)
        (void)abandon(p.run.pid, e->strays);
    return result.code;
}

static bool has_room(struct event_strays *strays)
{
    for (size_t i = strays->count; i-- > 0;)
        if (waitpid(strays->pids[i], NULL, WNOHANG) != 0)
            strays->pids[i] = strays->pids[--strays->count];
    return strays->count < RUN_STRAYS_MAX;
}

static int run_for_event(const char *command, const struct event_words *e, bool is_check,
                         bool *told)
{
    if (e->strays != NULL && !has_room(e->strays))
        return text_fail(CODE_NOT_EXECUTABLE, "CMD is not started while %d earlier ones still run",
                         RUN_STRAYS_MAX);
    int input = input_of(e);
    if (input < 0)
        return text_fail(CODE_NOT_EXECUTABLE, "the input of CMD: %s", strerror(errno));
    char **environment = environment_with(e);
    const struct run_plan plan = {.environment = environment,
                                  .descriptors = {input, e->prints_to_stderr ? STDERR_FILENO : 0}};
    int code = (is_check ? run_check : run_command)(command, e, plan, told);
    for (size_t i = 0; i < VARIABLES_COUNT; i++)
        free(environment[i]);
    free(environment);
    close(input);
    return code;
}

int event_run(const char *command, const struct event_words *event, bool *told)
{
    return run_for_event(command, event, false, told);
}

int event_check(const char *command, const struct event_words *event, bool *told)
{
    return run_for_event(command, event, true, told);
}
