/* event_run.c - see event_run.h. */
#define _GNU_SOURCE
#include "tools/coordctl/cli/event_run.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "libcoord/src/guard/process.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"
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

static int spawn(pid_t *ret, const char *command, const struct event_words *e, int input,
                 char **environment)
{
    char shell[] = "sh", dash_c[] = "-c";
    char *text = memory_join(command, "", "");
    char *first = e->file != NULL ? memory_join(e->file, "", "") : NULL;
    char *const argv[] = {shell, dash_c, text, shell, first, NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none;
    sigemptyset(&none);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
    if (e->prints_to_stderr)
        posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, STDOUT_FILENO);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK |
                                              POSIX_SPAWN_SETSIGDEF);
    posix_spawnattr_setpgroup(&attributes, 0);
    posix_spawnattr_setsigmask(&attributes, &none);
    signals_set_spawn_defaults(&attributes);
    int error = posix_spawn(ret, "/bin/sh", &actions, &attributes, argv, environment);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&actions);
    free(text);
    free(first);
    return error;
}

static int abandon(pid_t pid, struct event_strays *strays)
{
    text_message("CMD (process %d) cannot be ended and is left running", (int)pid);
    if (strays != NULL)
        strays->pids[strays->count++] = pid;
    return CODE_SIGNAL + SIGKILL;
}

/* A command of another user refuses signals, and one that hangs in a file system outlives KILL. */
static int wait_for(pid_t pid, const struct event_words *e, bool *told)
{
    int status;
    bool is_killed = false, has_end = e->timeout_ms > 0;
    int64_t end_ms = signals_now_ms() + e->timeout_ms;
    while (waitpid(pid, &status, WNOHANG) == 0) {
        child_reap_others(pid);
        int64_t left_ms = end_ms - signals_now_ms();
        if (has_end && left_ms <= 0) {
            if (is_killed)
                return abandon(pid, e->strays);
            text_message("CMD did not finish within %" PRId64 " ms and is killed", e->timeout_ms);
            kill(-pid, SIGKILL);
            is_killed = true;
            left_ms = KILL_WAIT_MS;
            end_ms = signals_now_ms() + left_ms;
        }
        int taken = signals_wait_to_forward(has_end ? left_ms : -1);
        *told = *told || signals_is_end(taken);
        if (taken != 0)
            kill(-pid, taken);
        if (signals_is_end(taken)) /* a command that reads the terminal is stopped */
            kill(-pid, SIGCONT);
        if (signals_is_end(taken) && kill(pid, 0) != 0)
            return abandon(pid, e->strays);
    }
    return child_code(status);
}

static bool has_room(struct event_strays *strays)
{
    for (size_t i = strays->count; i-- > 0;)
        if (waitpid(strays->pids[i], NULL, WNOHANG) != 0)
            strays->pids[i] = strays->pids[--strays->count];
    return strays->count < EVENT_STRAYS_MAX;
}

int event_run(const char *command, const struct event_words *event, bool *told)
{
    if (event->strays != NULL && !has_room(event->strays)) {
        text_message("CMD is not started while %d earlier ones still run", EVENT_STRAYS_MAX);
        return CODE_NOT_EXECUTABLE;
    }
    pid_t pid = 0;
    int input = input_of(event);
    char **environment = environment_with(event);
    int error = input < 0 ? errno : spawn(&pid, command, event, input, environment);
    for (size_t i = 0; i < VARIABLES_COUNT; i++)
        free(environment[i]);
    free(environment);
    if (input >= 0)
        close(input);
    if (error != 0) {
        text_message("/bin/sh: %s", strerror(error));
        return CODE_NOT_EXECUTABLE;
    }
    return wait_for(pid, event, told);
}
