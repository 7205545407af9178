/* streams.c - the input and output of one command: redirections, a filter, or the pager. */
#define _GNU_SOURCE
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "libcoord/base/lookalike.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/common/width.h"
#include "tools/coordctl/cli/input.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/shell/inner.h"
#include "tools/coordctl/shell/screen.h"

enum { EXIT_NOT_EXECUTABLE = 126, EXIT_NOT_FOUND = 127 }; /* of sh */

/* Takes `fd`; -1 reports errno. */
static int redirect(struct streams *streams, int standard, int fd, const char *name)
{
    if (fd >= 0)
        streams->saved[standard] = fcntl(standard, F_DUPFD_CLOEXEC, 0);
    bool done = fd >= 0 && streams->saved[standard] >= 0 && dup2(fd, standard) >= 0;
    if (!done)
        text_message("%s: %s", name, strerror(errno));
    if (fd >= 0)
        close(fd);
    return done ? EXIT_DONE : EXIT_REFUSED;
}

static bool is_mark_with_blanks(const char *line, const char *mark)
{
    size_t length = strlen(mark);
    return strncmp(line, mark, length) == 0 &&
           line[length + lookalike_blanks(line + length)] == '\0';
}

/* Reads up to the end mark even after a failure, so that no line of it runs as a command. A mark
 * with trailing blanks is refused: as text, it would pull in the commands up to the next mark. */
static int read_here_document(struct shell *sh, const char *mark, struct streams *streams)
{
    int fd = memfd_create("here-document", MFD_CLOEXEC);
    size_t total = 0, lines_count = 0, doubtful_line = 0;
    bool stored = true, indented = false;
    char *line;
    for (; (line = shell_read(sh, true)) != NULL && strcmp(line, mark) != 0; free(line)) {
        lines_count++;
        if (doubtful_line == 0 && is_mark_with_blanks(line, mark))
            doubtful_line = lines_count;
        indented |= is_mark_with_blanks(line + lookalike_blanks(line), mark);
        total += strlen(line) + 1;
        stored = stored && total <= SHELL_INPUT_BYTES_MAX && dprintf(fd, "%s\n", line) > 0;
    }
    bool ended = line != NULL;
    free(line);
    int code = redirect(streams, STDIN_FILENO, fd, mark);
    if (doubtful_line != 0)
        text_message("<<%s: line %zu of the text is the end mark with blanks after it; remove "
                     "them, or choose another mark",
                     mark, doubtful_line);
    else if (!ended)
        text_message("<<%s: the end mark is missing%s", mark,
                     indented ? "; it must not be indented" : "");
    else if (!stored || lseek(STDIN_FILENO, 0, SEEK_SET) != 0)
        text_message("<<%s: the text is too large", mark);
    else
        return code;
    return EXIT_USAGE;
}

/* The line could not be split, so the mark is taken to be the first name after <<. */
void streams_skip(struct shell *sh, const char *refused)
{
    const char *start = strstr(refused, "<<");
    if (start == NULL)
        return;
    while (*start != '\0' && !isalnum((unsigned char)*start))
        start++;
    size_t length = 0;
    while (isalnum((unsigned char)start[length]) || start[length] == '_')
        length++;
    char *mark = memory_copy(start, length);
    for (bool more = true; more && editor_has_input(sh->editor);) {
        char *line = shell_read(sh, true);
        more = line != NULL && !is_mark_with_blanks(line, mark);
        free(line);
    }
    free(mark);
}

static bool reads_input(const struct statement *s)
{
    static const char *const readers[] = {"put", "create", "txn", "import", "diff"};
    const struct arguments *a = &s->arguments;
    const char *file = option_text(a, &option_script); /* txn has an option of that name */
    bool names_it = file != NULL && input_is_standard(file);
    for (uint32_t i = 0; i < a->operands_count && i < ARGUMENTS_OPERANDS_MAX; i++)
        names_it |= input_is_standard(a->operands[i]);
    for (size_t i = 0; s->command != NULL && i < sizeof(readers) / sizeof(readers[0]); i++)
        if (strcmp(s->command->name, readers[i]) == 0)
            return names_it || (strcmp(s->command->name, "put") == 0 && a->operands_count == 1);
    return false;
}

/* Text that was pasted together with a command is its input, and must not run as commands. */
static int read_pasted_input(struct shell *sh, struct streams *streams)
{
    int fd = memfd_create("pasted", MFD_CLOEXEC);
    size_t total = 0;
    bool stored = true;
    text_message("reading the input from the terminal; finish with Ctrl-D on an empty line");
    for (char *line; (line = shell_read(sh, true)) != NULL; free(line)) {
        total += strlen(line) + 1;
        stored = stored && total <= SHELL_INPUT_BYTES_MAX && dprintf(fd, "%s\n", line) > 0;
    }
    int code = redirect(streams, STDIN_FILENO, fd, "standard input");
    if (shell_is_cancelled(sh) || !isatty(streams->saved[STDIN_FILENO])) /* or it hung up */
        return EXIT_REFUSED;
    fputc('\n', screen_stream());
    if (stored && lseek(STDIN_FILENO, 0, SEEK_SET) == 0)
        return code;
    return text_fail(EXIT_USAGE, "standard input: the text is too large");
}

static bool may_read_terminal(const struct statement *s)
{
    const struct arguments *a = &s->arguments;
    bool edits = s->command != NULL && strcmp(s->command->name, "edit") == 0;
    return !s->words.background &&
           (s->words.filter != NULL || a->child != NULL || a->runs_command || edits ||
            (reads_input(s) && isatty(STDIN_FILENO)));
}

static int begin_input(struct shell *sh, const struct statement *s, struct streams *streams)
{
    const char *file = s->words.targets[ROLE_INPUT];
    if (s->words.targets[ROLE_HERE] != NULL)
        return read_here_document(sh, s->words.targets[ROLE_HERE], streams);
    if (file != NULL)
        return redirect(streams, STDIN_FILENO, open(file, O_RDONLY | O_CLOEXEC), file);
    if (!s->words.background && reads_input(s) && editor_has_input(sh->editor))
        return read_pasted_input(sh, streams);
    bool lacks_value = s->command != NULL && strcmp(s->command->name, "put") == 0 &&
                       s->arguments.operands_count < 2 && !isatty(STDIN_FILENO);
    if (!s->words.background && !script_uses_stdin(sh) && !lacks_value)
        return EXIT_DONE;
    /* Reading must fail: with empty input, `put PATH` would erase the node. */
    int mode = s->arguments.child != NULL ? O_RDONLY : O_WRONLY;
    return redirect(streams, STDIN_FILENO, open("/dev/null", mode | O_CLOEXEC), "/dev/null");
}

static int begin_filter(const char *command, struct streams *streams)
{
    int ends[2] = {-1, -1};
    if (pipe2(ends, O_CLOEXEC) == 0) {
        streams->filter = process_start_sh(command, ends[0]);
        close(ends[0]);
    }
    int code = redirect(streams, STDOUT_FILENO, ends[1], "|");
    return streams->filter > 0 ? code : EXIT_REFUSED;
}

/* Empty if paging is off. */
static const char *pager_command(void)
{
    const char *pager = getenv("COORD_PAGER");
    if (pager == NULL)
        pager = getenv("PAGER");
    if (pager != NULL)
        return pager;
    return screen_is_dumb() ? "" : "command -v less >/dev/null && exec less -FX; exec more";
}

static bool is_paged(const struct shell *sh, const struct statement *s)
{
    return sh->interactive && !s->words.background &&
           (s->command == NULL || (s->command->shell & SHELL_PAGED) != 0) &&
           s->arguments.format != OUTPUT_RAW && isatty(STDOUT_FILENO) && pager_command()[0] != '\0';
}

int streams_begin(struct shell *sh, const struct statement *s, struct streams *ret)
{
    *ret = (struct streams){{-1, -1}, -1, -1};
    bool appends = s->words.targets[ROLE_APPEND] != NULL;
    const char *file = s->words.targets[appends ? ROLE_APPEND : ROLE_OUTPUT];
    int code = begin_input(sh, s, ret);
    if (may_read_terminal(s))
        editor_lend_terminal(sh->editor);
    /* A here-document or a named pipe may have taken any time. */
    if (code == EXIT_DONE && !sh->interactive && !shell_may_continue(sh))
        code = EXIT_LOST;
    fflush(stdout);
    clearerr(stdout);
    /* A mistyped command does not empty its output file. */
    if (code != EXIT_DONE || (s->command == NULL && !s->arguments.help && !s->arguments.version))
        return code;
    if (file != NULL)
        return redirect(
            ret, STDOUT_FILENO,
            open(file, O_WRONLY | O_CREAT | O_CLOEXEC | (appends ? O_APPEND : O_TRUNC), 0666),
            file);
    if (s->words.filter != NULL)
        return begin_filter(s->words.filter, ret);
    if (is_paged(sh, s))
        ret->capture = memfd_create("output", MFD_CLOEXEC);
    return ret->capture < 0 ? EXIT_DONE : redirect(ret, STDOUT_FILENO, dup(ret->capture), "pager");
}

static bool fits_screen(const char *text, size_t length)
{
    struct screen screen = screen_size();
    size_t rows = 0;
    for (size_t at = 0; at < length && rows < screen.rows;) {
        const char *feed = memchr(text + at, '\n', length - at);
        size_t count = feed != NULL ? (size_t)(feed - text) - at : length - at;
        size_t width = width_of(text + at, count);
        rows += width > 0 ? 1 + (width - 1) / screen.columns : 1;
        at += count + 1;
    }
    return rows < screen.rows;
}

/* False if the pager could not be started. */
static bool run_pager(struct shell *sh, const char *text, size_t length)
{
    FILE *escaped = fdopen(memfd_create("page", MFD_CLOEXEC), "w");
    if (escaped == NULL)
        return false;
    text_write_lines(escaped, text, length);
    editor_lend_terminal(sh->editor);
    pid_t pid = fflush(escaped) == 0 && lseek(fileno(escaped), 0, SEEK_SET) == 0
                    ? process_start_sh(pager_command(), fileno(escaped))
                    : -1;
    int code = shell_wait_for_child(sh, pid, true);
    fclose(escaped);
    return pid > 0 && code != EXIT_NOT_EXECUTABLE && code != EXIT_NOT_FOUND;
}

/* The command saw no terminal, so control characters are escaped here. */
static void show(struct shell *sh, int capture)
{
    size_t length = (size_t)lseek(capture, 0, SEEK_END);
    if (length == 0 || shell_is_cancelled(sh))
        return;
    char *text = mmap(NULL, length, PROT_READ, MAP_PRIVATE, capture, 0);
    if (text == MAP_FAILED) {
        text_message("the output cannot be shown: %s", strerror(errno));
        return;
    }
    if (fits_screen(text, length) || !run_pager(sh, text, length))
        text_write_lines(stdout, text, length);
    fflush(stdout);
    munmap(text, length);
}

int streams_end(struct shell *sh, struct streams *streams, int code)
{
    if (!output_flush() && code == EXIT_DONE && streams->filter < 0 && !shell_is_cancelled(sh)) {
        text_message("standard output cannot be written");
        code = EXIT_REFUSED;
    }
    for (int fd = STDIN_FILENO; fd <= STDOUT_FILENO; fd++) {
        FILE *file = fd == STDIN_FILENO ? stdin : stdout;
        __fpurge(file);
        clearerr(file);
        if (streams->saved[fd] >= 0) {
            dup2(streams->saved[fd], fd);
            close(streams->saved[fd]);
        }
    }
    if (streams->filter > 0) {
        int filtered = shell_wait_for_child(sh, streams->filter, true);
        if (code == EXIT_DONE || code == EXIT_SIGNAL_BASE + SIGPIPE)
            code = filtered;
    }
    if (streams->capture >= 0) {
        show(sh, streams->capture);
        close(streams->capture);
    }
    return code;
}
