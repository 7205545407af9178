/* shell.c - see shell.h. */
#define _GNU_SOURCE
#include "tools/coordctl/shell/shell.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/shell/inner.h"
#include "tools/coordctl/shell/screen.h"

enum {
    TICK_MS = 1000,     /* between attempts to connect */
    GREETING_MS = 1000, /* the first prompt waits this long for the cell */
};

bool shell_is_cancelled(const struct shell *sh)
{
    return process_interruption() != 0 || sh->failure != EXIT_DONE;
}

void shell_fail(struct shell *sh, int code)
{
    if (!sh->interactive && sh->failure == EXIT_DONE)
        sh->failure = code;
}

void shell_alarm(struct shell *sh, const char *subject, const char *text)
{
    bool red = sh->colours && isatty(STDERR_FILENO);
    editor_hide(sh->editor);
    fputs(red ? COLOUR_RED : "", stderr);
    text_message("%s: %s", subject, text);
    fputs(red ? COLOUR_OFF : "", stderr);
}

bool shell_wait(struct shell *sh, int fd, int64_t timeout_ms, bool with_jobs)
{
    struct pollfd fds[2 + SHELL_JOBS_MAX] = {{fd, POLLIN, 0}, {sh->wake_fd, POLLIN, 0}};
    eventfd_t count;
    jobs_poll(sh, fds + 2);
    (void)poll(fds, with_jobs ? 2 + SHELL_JOBS_MAX : 2,
               timeout_ms < 0 || timeout_ms > TICK_MS ? TICK_MS : (int)timeout_ms);
    if (fds[1].revents != 0)
        (void)eventfd_read(sh->wake_fd, &count);
    link_update(sh);
    jobs_supervise(sh);
    if (with_jobs)
        jobs_report(sh);
    return fds[0].revents != 0;
}

/* Calls in the shell's session wait in jeopardy, but another process would go on working. */
static void fail_in_jeopardy(struct shell *sh)
{
    if (sh->interactive || sh->failure != EXIT_DONE || held_are_safe(sh))
        return;
    shell_alarm(sh, "stopping the command", "the script may have lost its locks");
    shell_fail(sh, EXIT_LOST);
}

int shell_wait_for_child(struct shell *sh, pid_t pid, bool is_sh)
{
    int code = EXIT_REFUSED;
    int64_t kill_ms = INT64_MAX;
    while (pid > 0 && !process_has_ended(pid, &code)) {
        int number = process_take_forward();
        if (sh->failure != EXIT_DONE && kill_ms == INT64_MAX) {
            number = SIGTERM;
            kill_ms = signals_now_ms() + PROCESS_STOP_MS;
        } else if (signals_now_ms() >= kill_ms) {
            number = SIGKILL;
        }
        if (number != 0 && is_sh)
            process_signal_tree(pid, number);
        else if (number != 0)
            kill(pid, number);
        shell_wait(sh, -1, -1, false);
        fail_in_jeopardy(sh);
    }
    return code;
}

char *shell_read(struct shell *sh, bool continues)
{
    return sh->interactive ? editor_read(sh->editor, continues) : script_read(sh);
}

static int converse(struct shell *sh)
{
    int code = editor_open(sh);
    if (code != EXIT_DONE)
        return code;
    fprintf(screen_stream(), "coordctl %s. Type 'help' for help. Tab completes, Ctrl-D exits.\n",
            coord_version());
    link_update(sh);
    for (int64_t left, end_ms = signals_now_ms() + GREETING_MS;
         link_news(sh).cell_name[0] == '\0' && (left = end_ms - signals_now_ms()) > 0;)
        shell_wait(sh, -1, left, false);
    for (bool more = true;
         more && !sh->exits && (process_take_cancel() || !shell_is_cancelled(sh));) {
        shell_wait(sh, -1, 0, true);
        char *line = shell_read(sh, false);
        more = line != NULL || process_interruption() == SIGINT;
        if (line != NULL)
            code = execute_line(sh, line);
        if (line == NULL || process_interruption() == SIGINT)
            fputc('\n', screen_stream());
        if (process_interruption() == SIGINT)
            editor_drop_pasted(sh->editor);
        free(line);
    }
    editor_close(sh->editor);
    sh->editor = NULL;
    if (process_interruption() != 0)
        return EXIT_SIGNAL_BASE + process_interruption();
    return sh->exits ? code : EXIT_DONE;
}

bool shell_may_continue(struct shell *sh)
{
    shell_wait(sh, -1, 0, true);
    while (!held_are_safe(sh) && !shell_is_cancelled(sh))
        shell_wait(sh, -1, -1, true);
    return !shell_is_cancelled(sh);
}

static int run_script(struct shell *sh)
{
    int code = script_open(sh);
    if (code != EXIT_DONE)
        return code;
    for (char *line; code == EXIT_DONE && !sh->exits && (line = shell_read(sh, false)) != NULL;
         free(line))
        if (shell_may_continue(sh))
            code = execute_line(sh, line);
    shell_wait(sh, -1, 0, true);
    if (process_interruption() != 0)
        shell_fail(sh, EXIT_SIGNAL_BASE + process_interruption());
    return script_close(sh, sh->failure != EXIT_DONE ? sh->failure : code);
}

int shell_run(const struct arguments *a, bool needs_input)
{
    struct shell sh = {.defaults = *a,
                       .needs_input = needs_input,
                       .interactive =
                           option_text(a, &option_script) == NULL && isatty(STDIN_FILENO),
                       .link.mutex = PTHREAD_MUTEX_INITIALIZER};
    sh.wake_fd = process_catch_signals(sh.interactive);
    if (sh.wake_fd < 0)
        return text_fail(EXIT_REFUSED, "the shell cannot start: %s", strerror(errno));
    if (sh.interactive)
        screen_use_utf8();
    sh.colours = sh.interactive && screen_has_colours();
    sh.directory = memory_join("/", "", "");
    sh.previous = memory_join("/", "", "");
    int code = link_open(&sh);
    if (code == EXIT_DONE)
        code = sh.interactive ? converse(&sh) : run_script(&sh);
    jobs_stop_all(&sh);
    link_close(&sh);
    free(sh.directory);
    free(sh.previous);
    if (!sh.interactive) {
        (void)fflush(stdout);
        signals_pass_on_interrupt(false);
    }
    return code;
}
