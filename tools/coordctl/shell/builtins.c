/* builtins.c - the commands that exist only in the shell. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"
#include "tools/common/paths.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/shell/history.h"
#include "tools/coordctl/shell/inner.h"

static struct shell *shell_of(struct cell *cell)
{
    return (struct shell *)cell;
}

static int run_cd(struct cell *cell, const struct arguments *a)
{
    struct shell *sh = shell_of(cell);
    const char *path = a->operands_count > 0 ? a->operands[0] : "/";
    if (strcmp(path, "-") == 0)
        path = sh->previous;
    if (strcmp(path, "/") != 0) {
        coord_stat stat;
        int code = others_find(sh, path, a->deadline_ms, &cell);
        if (code == EXIT_DONE)
            code = others_need_session(sh, cell, a->deadline_ms);
        if (code != EXIT_DONE)
            return code;
        coord_error error = coord_stat_get(cell->session, path, a->deadline_ms, &stat);
        if (error != COORD_OK)
            return cell_refused(cell, path, error);
    }
    char *next = memory_join(cell == &sh->cell ? paths_inside(path) : path, "", "");
    free(sh->previous);
    sh->previous = sh->directory;
    sh->directory = next;
    return EXIT_DONE;
}

static int run_pwd(struct cell *cell, const struct arguments *a)
{
    (void)a;
    text_line("%s", shell_of(cell)->directory);
    return EXIT_DONE;
}

static int run_jobs(struct cell *cell, const struct arguments *a)
{
    (void)a;
    jobs_list(shell_of(cell));
    return EXIT_DONE;
}

static int run_kill(struct cell *cell, const struct arguments *a)
{
    const char *name = a->operands[0];
    uint64_t number;
    if (!units_parse_u64(name + (name[0] == '%'), &number) || number == 0 ||
        number > SHELL_JOBS_MAX || shell_of(cell)->jobs[number - 1] == NULL)
        return text_fail(EXIT_REFUSED, "kill: there is no job '%.64s'; 'jobs' lists them", name);
    jobs_stop(shell_of(cell), (size_t)number - 1);
    return EXIT_DONE;
}

static int run_wait(struct cell *cell, const struct arguments *a)
{
    (void)a;
    struct shell *sh = shell_of(cell);
    for (size_t i = 0; i < SHELL_JOBS_MAX; i++)
        while (sh->jobs[i] != NULL && !shell_is_cancelled(sh))
            shell_wait(sh, -1, -1, true);
    return EXIT_DONE;
}

static int run_sleep(struct cell *cell, const struct arguments *a)
{
    int64_t left_ms;
    if (!units_parse_duration_ms(a->operands[0], &left_ms))
        return text_fail(EXIT_USAGE, "sleep: '%.64s' is not a duration such as 250ms, 5s or 2m",
                         a->operands[0]);
    for (int64_t end_ms = signals_now_ms() + left_ms;
         left_ms > 0 && !shell_is_cancelled(shell_of(cell)); left_ms = end_ms - signals_now_ms())
        shell_wait(shell_of(cell), -1, left_ms, true);
    return EXIT_DONE;
}

static int run_echo(struct cell *cell, const struct arguments *a)
{
    (void)cell;
    for (uint32_t i = 0; i < a->operands_count; i++) {
        fputs(i > 0 ? " " : "", stdout);
        text_write_lines(stdout, a->operands[i], strlen(a->operands[i]));
    }
    putchar('\n');
    return EXIT_DONE;
}

static void print_entry(void *context, const char *line)
{
    text_line("%5zu  %s", ++*(size_t *)context, line);
}

static int run_history(struct cell *cell, const struct arguments *a)
{
    (void)cell, (void)a;
    history_file_read(print_entry, &(size_t){0});
    return EXIT_DONE;
}

static int run_exit(struct cell *cell, const struct arguments *a)
{
    uint64_t code = 0;
    if (a->operands_count > 0 && (!units_parse_u64(a->operands[0], &code) || code > UINT8_MAX))
        return text_fail(EXIT_USAGE, "exit: '%.64s' is not a number from 0 to 255", a->operands[0]);
    shell_of(cell)->exits = true;
    return (int)code;
}

#define BUILTIN(word, placeholders, least, most, text, sample, function)                      \
    .name = (word), .summary = (text), .details = "", .example = (sample), .run = (function), \
    .form = {.operands = (placeholders), .operands_min = (least), .operands_max = (most)},    \
    .shell = SHELL_BUILTIN

static const struct command rows[] = {
    {BUILTIN("cd", "[PATH|-]", 0, 1, "change the working directory; - is the previous one",
             "cd /app", run_cd)},
    {BUILTIN("pwd", "", 0, 0, "print the working directory", "pwd", run_pwd)},
    {BUILTIN("jobs", "", 0, 0, "list the commands that were started with &", "jobs", run_jobs)},
    {BUILTIN("kill", "JOB", 1, 1, "end a job", "kill 1", run_kill)},
    {BUILTIN("wait", "", 0, 0, "wait until all jobs have ended", "wait", run_wait)},
    {BUILTIN("sleep", "DURATION", 1, 1, "pause", "sleep 5s", run_sleep)},
    {BUILTIN("echo", "[TEXT...]", 0, ARGUMENTS_OPERANDS_MAX, "print text", "echo done", run_echo)},
    {BUILTIN("history", "", 0, 0, "list the saved command lines", "history", run_history) |
     SHELL_PAGED},
    {BUILTIN("exit", "[CODE]", 0, 1, "release all locks, end all jobs and exit", "exit", run_exit)},
    {BUILTIN("quit", "[CODE]", 0, 1, "the same as exit", "quit", run_exit)},
};

const struct topic shell_builtins = TOPIC("Shell", rows);
