/* jobs.c - commands in the background: watches in the shell's session, and child processes. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/commands/watch/options.h"
#include "tools/coordctl/commands/watch/watcher.h"
#include "tools/coordctl/shell/inner.h"

enum {
    LINE_BYTES_MAX = 64 * 1024, /* a longer line of a job is broken */
};

struct job {
    struct statement *statement; /* owned */
    struct watcher *watcher;     /* owned; NULL for a process, and between sessions */
    pid_t pid;                   /* 0 for a watch */
    int output;                  /* on a terminal, the pipe from the process; else -1 */
    bool under_lock;             /* a process; the shell has held a lock ever since it started */
    int64_t kill_ms;             /* when KILL follows TERM; 0 before TERM */
    size_t length;
    char pending[LINE_BYTES_MAX];
};

/* For jobs_on_jeopardy. Guards kill_ms, changes of sh->jobs and under_lock, and reaping. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static void set_job(struct shell *sh, size_t index, struct job *j)
{
    pthread_mutex_lock(&mutex);
    sh->jobs[index] = j;
    pthread_mutex_unlock(&mutex);
}

static void job_free(struct job *j)
{
    watcher_close(j->watcher);
    if (j->output >= 0)
        close(j->output);
    statement_free(j->statement);
    free(j);
}

static int start_process(const struct shell *sh, struct job *j, struct launch *launch)
{
    int ends[2];
    if (sh->interactive) {
        if (pipe2(ends, O_CLOEXEC) != 0)
            return text_fail(EXIT_REFUSED, "the job cannot start: %s", strerror(errno));
        j->output = ends[0];
        fcntl(j->output, F_SETFL, O_NONBLOCK);
        for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++)
            if (isatty(fd))
                launch->streams[fd] = ends[1];
        j->pid = process_start(launch);
        close(ends[1]);
    } else {
        j->pid = process_start(launch);
    }
    return j->pid > 0 ? EXIT_DONE : EXIT_REFUSED;
}

int jobs_start(struct shell *sh, struct statement **s, struct launch *launch)
{
    size_t index = 0;
    while (index < SHELL_JOBS_MAX && sh->jobs[index] != NULL)
        index++;
    if (index == SHELL_JOBS_MAX)
        return text_fail(EXIT_REFUSED, "there are %d jobs already; end one with 'kill'",
                         SHELL_JOBS_MAX);
    struct job *j = memset(memory_resize(NULL, 1, sizeof(*j)), 0, offsetof(struct job, pending));
    j->output = -1;
    int code = launch != NULL ? start_process(sh, j, launch)
                              : watcher_open(&sh->cell, &(*s)->arguments, &j->watcher);
    if (code != EXIT_DONE) {
        job_free(j);
        return code;
    }
    j->under_lock = launch != NULL && sh->held != NULL;
    j->statement = *s;
    *s = NULL;
    set_job(sh, index, j);
    if (sh->interactive)
        fprintf(stderr, "[%zu] started; 'kill %zu' ends it\n", index + 1, index + 1);
    return EXIT_DONE;
}

void jobs_poll(const struct shell *sh, struct pollfd *fds)
{
    for (size_t i = 0; i < SHELL_JOBS_MAX; i++)
        fds[i] = (struct pollfd){sh->jobs[i] != NULL ? sh->jobs[i]->output : -1, POLLIN, 0};
}

/* Prints whole lines, so that the prompt starts on a line of its own. */
static void relay(struct shell *sh, struct job *j, bool is_last)
{
    if (j->output < 0)
        return;
    ssize_t got = read(j->output, j->pending + j->length, LINE_BYTES_MAX - j->length);
    if (got > 0)
        j->length += (size_t)got;
    if (got == 0) {
        close(j->output);
        j->output = -1;
    }
    const char *feed = memrchr(j->pending, '\n', j->length);
    size_t count = feed != NULL ? (size_t)(feed + 1 - j->pending) : 0;
    if (is_last || got == 0 || (count == 0 && j->length == LINE_BYTES_MAX))
        count = j->length;
    if (count == 0)
        return;
    editor_hide(sh->editor);
    text_write_lines(stderr, j->pending, count - (j->pending[count - 1] == '\n'));
    fputc('\n', stderr);
    j->length -= count;
    memmove(j->pending, j->pending + count, j->length);
}

/* These two return whether the job has ended. */
static bool report_process(struct shell *sh, struct job *j, int *code)
{
    pthread_mutex_lock(&mutex);
    bool ended = process_has_ended(j->pid, code);
    pthread_mutex_unlock(&mutex);
    relay(sh, j, false);
    if (ended)
        relay(sh, j, true);
    return ended;
}

static bool report_watch(struct shell *sh, struct job *j, int *code)
{
    if (j->watcher == NULL && link_is_safe(sh) && !shell_is_cancelled(sh)) {
        editor_hide(sh->editor);
        option_forget(&j->statement->arguments, &option_from);
        *code = watcher_open(&sh->cell, &j->statement->arguments, &j->watcher);
    } else if (j->watcher != NULL && watcher_pending(j->watcher) > 0) {
        editor_hide(sh->editor);
        *code = watcher_print(j->watcher);
    }
    return *code != EXIT_DONE && !shell_is_cancelled(sh);
}

void jobs_report(struct shell *sh)
{
    for (size_t i = 0; i < SHELL_JOBS_MAX; i++) {
        struct job *j = sh->jobs[i];
        int code = EXIT_DONE;
        if (j == NULL || !(j->pid > 0 ? report_process : report_watch)(sh, j, &code))
            continue;
        set_job(sh, i, NULL);
        if (!sh->interactive && j->kill_ms != 0)
            code = EXIT_DONE; /* the script fails with the reason why it was stopped */
        editor_hide(sh->editor);
        if (sh->interactive || code != EXIT_DONE)
            text_message("job %zu (%s) ended with exit code %d", i + 1, j->statement->command->name,
                         code);
        shell_fail(sh, code);
        job_free(j);
    }
}

void jobs_suspend(struct shell *sh)
{
    for (size_t i = 0; i < SHELL_JOBS_MAX; i++) {
        if (sh->jobs[i] != NULL) {
            watcher_close(sh->jobs[i]->watcher);
            sh->jobs[i]->watcher = NULL;
        }
    }
}

void jobs_list(const struct shell *sh)
{
    for (size_t i = 0; i < SHELL_JOBS_MAX; i++)
        if (sh->jobs[i] != NULL)
            text_line("[%zu] %s", i + 1, sh->jobs[i]->statement->line);
}

static bool is_running(const struct job *j)
{
    return j != NULL && j->pid > 0 && process_is_running(j->pid);
}

static bool needs_locks(const struct job *j)
{
    return j != NULL && j->under_lock && is_running(j);
}

/* The caller holds the mutex. */
static void terminate_locked(struct job *j)
{
    if (!is_running(j))
        return;
    if (j->kill_ms == 0) {
        j->kill_ms = signals_now_ms() + PROCESS_STOP_MS;
        kill(j->pid, SIGTERM);
        kill(j->pid, SIGCONT);
    } else if (signals_now_ms() >= j->kill_ms) {
        kill(j->pid, SIGKILL);
    }
}

static void terminate(struct job *j)
{
    pthread_mutex_lock(&mutex);
    terminate_locked(j);
    pthread_mutex_unlock(&mutex);
}

static void terminate_all(struct shell *sh)
{
    for (size_t i = 0; i < SHELL_JOBS_MAX; i++)
        terminate(sh->jobs[i]);
}

bool jobs_on_jeopardy(struct shell *sh)
{
    bool stops = false;
    pthread_mutex_lock(&mutex);
    for (size_t i = 0; !sh->interactive && i < SHELL_JOBS_MAX; i++)
        stops = stops || needs_locks(sh->jobs[i]);
    if (stops)
        sh->link.stopped_in_jeopardy = true;
    for (size_t i = 0; stops && i < SHELL_JOBS_MAX; i++)
        terminate_locked(sh->jobs[i]);
    pthread_mutex_unlock(&mutex);
    return stops;
}

void jobs_supervise(struct shell *sh)
{
    pthread_mutex_lock(&mutex);
    for (size_t i = 0; sh->held == NULL && i < SHELL_JOBS_MAX; i++)
        if (sh->jobs[i] != NULL)
            sh->jobs[i]->under_lock = false;
    pthread_mutex_unlock(&mutex);
    if (sh->interactive)
        return;
    if (!held_are_safe(sh))
        (void)jobs_on_jeopardy(sh); /* a job may have started after the callback */
    bool doubts = sh->link.stopped_in_jeopardy;
    if (doubts || sh->failure != EXIT_DONE)
        terminate_all(sh);
    if (doubts && sh->failure == EXIT_DONE) {
        shell_fail(sh, EXIT_LOST);
        shell_alarm(sh, "stopping the jobs", "the script may have lost its locks");
    }
}

void jobs_warn(const struct shell *sh)
{
    for (size_t i = 0; sh->interactive && i < SHELL_JOBS_MAX; i++)
        if (needs_locks(sh->jobs[i]))
            text_message("job %zu (%s) goes on; 'kill %zu' ends it", i + 1,
                         sh->jobs[i]->statement->command->name, i + 1);
}

void jobs_stop(struct shell *sh, size_t index)
{
    struct job *j = sh->jobs[index];
    int code;
    if (j == NULL)
        return;
    for (terminate(j); j->pid > 0 && !report_process(sh, j, &code); terminate(j))
        shell_wait(sh, j->output, -1, false);
    set_job(sh, index, NULL);
    job_free(j);
}

void jobs_stop_all(struct shell *sh)
{
    terminate_all(sh);
    for (size_t i = 0; i < SHELL_JOBS_MAX; i++)
        jobs_stop(sh, i);
}
