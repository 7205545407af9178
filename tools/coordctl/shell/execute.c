/* execute.c - runs one line: as a built-in command, in the shell's session, or as a child process.
 *
 * A child is this program again. It runs the commands that supervise other processes, or whose
 * calls coord_session_interrupt cannot cancel. */
#define _GNU_SOURCE
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/common/text.h"
#include "tools/coordctl/cli/usage.h"
#include "tools/coordctl/commands/lock/keep.h"
#include "tools/coordctl/commands/watch/watcher.h"
#include "tools/coordctl/shell/history.h"
#include "tools/coordctl/shell/inner.h"
#include "tools/coordctl/shell/screen.h"

static bool is_named(const struct statement *s, const char *name)
{
    return s->command != NULL && strcmp(s->command->name, name) == 0;
}

static int run_child(struct shell *sh, struct statement **s)
{
    static const char *const formats[] = {"-otable", "-ojson", "-oraw"};
    enum { DEFAULTS_COUNT_MAX = 5 };
    char deadline[2 * UNITS_TIME_BYTES];
    snprintf(deadline, sizeof(deadline), "--deadline=%" PRId64 "ms", sh->defaults.deadline_ms);
    const char *argv[DEFAULTS_COUNT_MAX + WORDS_COUNT_MAX + 2] = {
        "coordctl", "--endpoints", sh->defaults.endpoints, formats[sh->defaults.format]};
    int count = DEFAULTS_COUNT_MAX - 1;
    if (sh->defaults.has_deadline)
        argv[count++] = deadline;
    for (int i = 1; i < (*s)->argc; i++)
        argv[count++] = (*s)->argv[i];
    struct launch launch = {"/proc/self/exe",
                            argv,
                            {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO},
                            (*s)->words.background};
    return launch.background ? jobs_start(sh, s, &launch)
                             : shell_wait_for_child(sh, process_start(&launch), false);
}

static int follow(struct shell *sh, const struct arguments *a)
{
    struct watcher *w = NULL;
    int code = watcher_open(&sh->cell, a, &w);
    while (code == EXIT_DONE && !shell_is_cancelled(sh)) {
        shell_wait(sh, -1, -1, false);
        code = sh->cell.session != NULL ? watcher_print(w) : EXIT_LOST;
    }
    watcher_close(w);
    return ferror(stdout) ? EXIT_DONE : code; /* streams_end judges a reader that has left */
}

static bool needs_child(const struct statement *s)
{
    const struct words *w = &s->words;
    if ((s->command->shell & SHELL_SESSION) == 0 || s->arguments.own_process ||
        s->arguments.child != NULL)
        return true;
    return w->background && (!is_named(s, "watch") || w->targets[ROLE_OUTPUT] != NULL ||
                             w->targets[ROLE_APPEND] != NULL);
}

static int run_command(struct shell *sh, struct statement **statement)
{
    const struct statement *s = *statement;
    const struct arguments *a = &s->arguments;
    bool acquires = is_named(s, "lock") || is_named(s, "elect");
    if ((s->command->shell & SHELL_BUILTIN) != 0)
        return s->words.background || a->own_process
                   ? usage_error(s->command,
                                 "a shell command takes neither & nor connection options")
                   : s->command->run(&sh->cell, a);
    if (is_named(s, "shell")) /* a second shell would take the input of the first */
        return text_fail(EXIT_USAGE, "shell: the shell is already running");
    if (acquires && !s->words.background && a->endpoints == NULL && a->cell == NULL &&
        a->operands_count > 0 && held_has(sh, a->operands[0]))
        return text_fail(EXIT_REFUSED, "%s: this shell already holds the lock", a->operands[0]);
    if (needs_child(s))
        return run_child(sh, statement);
    if (a->ttl_ms != sh->defaults.ttl_ms)
        text_message("warning: --ttl is ignored; 'coordctl --ttl' sets the shell's lease");
    struct cell *cell;
    int code = others_find(sh, arguments_path(a, &s->command->form), a->deadline_ms, &cell);
    if (code == EXIT_DONE && cell != &sh->cell && is_named(s, "watch"))
        return run_child(sh, statement);
    if (code == EXIT_DONE)
        code = others_need_session(sh, cell, a->deadline_ms);
    if (code != EXIT_DONE)
        return code;
    if (is_named(s, "watch"))
        return s->words.background ? jobs_start(sh, statement, NULL) : follow(sh, a);
    process_guard(cell->session);
    code = acquires ? held_acquire(sh, cell, a) : command_run(s->command, cell, a);
    process_guard(sh->cell.session);
    return code;
}

static bool releases_own_lock(struct shell *sh, const struct statement *s)
{
    const struct arguments *a = &s->arguments;
    return !a->has_own_options && !a->own_process &&
           ((is_named(s, "unlock") &&
             (a->operands_count == 0 || !keep_is_sequencer(a->operands[0]))) ||
            (is_named(s, "resign") && a->operands_count > 0 && held_has(sh, a->operands[0])));
}

static int dispatch(struct shell *sh, struct statement **statement)
{
    struct statement *s = *statement;
    struct arguments *a = &s->arguments;
    char why[ARGUMENTS_WHY_BYTES];
    int at, code;
    if (releases_own_lock(sh, s))
        return held_release(sh, a->operands[0]);
    arguments_init(a);
    a->deadline_ms = sh->defaults.deadline_ms;
    a->ttl_ms = sh->defaults.ttl_ms;
    a->format = sh->defaults.format;
    if (!arguments_parse_global(a, s->argc, s->argv, &at, why))
        return usage_error(NULL, why);
    s->command = usage_parse(&shell_builtins, s->argc - at, s->argv + at, a, &code);
    if (s->command == NULL)
        return code;
    sh->cell.deadline_ms = a->deadline_ms;
    code = run_command(sh, statement);
    sh->cell.deadline_ms = sh->defaults.deadline_ms;
    return code;
}

static bool starts_program(const struct statement *s)
{
    return s->command != NULL && (s->words.filter != NULL || s->arguments.child != NULL ||
                                  s->arguments.runs_command || is_named(s, "edit"));
}

/* Nothing could end a program in time if the script lost its lock. A filter of the line that takes
 * the lock runs under it too. */
static bool would_outlive_lock(const struct shell *sh, const struct statement *s)
{
    bool acquires = (is_named(s, "lock") || is_named(s, "elect")) && !needs_child(s);
    return !sh->interactive && starts_program(s) && (sh->held != NULL || acquires);
}

int execute_line(struct shell *sh, const char *line)
{
    struct statement *s = statement_new(line, sh->directory, &shell_builtins);
    int code = EXIT_DONE;
    if (sh->interactive && s->public_length > 0)
        history_file_append(line, s->public_length);
    if (s->wrong != NULL) {
        text_message("%s", s->wrong);
        streams_skip(sh, line);
        code = EXIT_USAGE;
    } else if (!sh->interactive && s->doubtful_path != NULL) {
        /* As on the command line, `rm -r /app/$UNSET` must not delete /app. */
        code = text_fail(EXIT_USAGE, "%s: the path has an empty component, or . or .. after a name",
                         s->doubtful_path);
    } else if (would_outlive_lock(sh, s)) {
        code =
            text_fail(EXIT_USAGE, "a script cannot start a program while it holds a lock, because "
                                  "the program could outlive the lock; unlock first, and run it "
                                  "with 'lock PATH -- CMD', which takes several paths too");
    } else if (s->words.count > 0) {
        struct streams streams;
        statement_expand_home(s, getenv("HOME"));
        code = streams_begin(sh, s, &streams);
        if (code == EXIT_DONE)
            code = dispatch(sh, &s);
        code = streams_end(sh, &streams, code);
        if (sh->interactive && s != NULL &&
            (s->arguments.format == OUTPUT_RAW || s->arguments.child != NULL ||
             s->words.filter != NULL))
            screen_finish_line();
    }
    statement_free(s);
    return code;
}
