/* script.c - reads the lines of a script. A line from a pipe runs as soon as it is complete. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "libcoord/files/text_file.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/input.h"
#include "tools/coordctl/cli/usage.h"
#include "tools/coordctl/shell/inner.h"

enum { READ_BYTES = 64 * 1024 };

struct script {
    const char *name; /* borrowed from the arguments */
    int fd;
    char *data; /* owned; the bytes from `start` to `length` are unread */
    size_t start, length;
    size_t line; /* the number of the last line that was returned */
    bool ended;
};

bool script_uses_stdin(const struct shell *sh)
{
    return sh->script != NULL && sh->script->fd == STDIN_FILENO;
}

int script_open(struct shell *sh)
{
    const char *name = option_text(&sh->defaults, &option_script);
    bool is_stdin = name == NULL || input_is_standard(name);
    int fd = is_stdin ? STDIN_FILENO : open(name, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return text_fail(EXIT_REFUSED, "%s: %s", name, strerror(errno));
    sh->script = memory_resize(NULL, 1, sizeof(*sh->script));
    *sh->script = (struct script){
        .name = is_stdin ? "standard input" : name, .fd = fd, .data = memory_copy("", 0)};
    return EXIT_DONE;
}

static void refuse(struct shell *sh, const char *why)
{
    sh->script->line++;
    text_message("%s: %s", sh->script->name, why);
    shell_fail(sh, EXIT_USAGE);
}

static void read_more(struct shell *sh, struct script *s)
{
    s->length -= s->start;
    memmove(s->data, s->data + s->start, s->length);
    s->start = 0;
    s->data = memory_resize(s->data, s->length + READ_BYTES, 1);
    ssize_t got = read(s->fd, s->data + s->length, READ_BYTES);
    s->ended = got == 0;
    if (got >= 0)
        s->length += (size_t)got;
    else if (errno != EINTR && errno != EAGAIN)
        refuse(sh, strerror(errno));
    if (s->length > SHELL_INPUT_BYTES_MAX)
        refuse(sh, "a line is longer than 20 MiB");
}

static const char *find_feed(const struct script *s)
{
    return memchr(s->data + s->start, '\n', s->length - s->start);
}

char *script_read(struct shell *sh)
{
    struct script *s = sh->script;
    while (!s->ended && !shell_is_cancelled(sh) && find_feed(s) == NULL)
        if (shell_wait(sh, s->fd, -1, true))
            read_more(sh, s);
    if (shell_is_cancelled(sh) || s->start == s->length)
        return NULL;
    const char *line = s->data + s->start, *feed = find_feed(s);
    size_t length = feed != NULL ? (size_t)(feed - line) : s->length - s->start;
    const struct text_file file = text_file_of(line, length);
    if (file.bad_line != 0) {
        refuse(sh, TEXT_FILE_ERROR);
        return NULL;
    }
    s->start += length + (feed != NULL);
    if (s->line++ == 0) { /* a later mark may be the content of a here-document */
        line = file.text;
        length = file.length;
    }
    return memory_copy(line, length - (length > 0 && line[length - 1] == '\r'));
}

int script_close(struct shell *sh, int code)
{
    struct script *s = sh->script;
    if (code != EXIT_DONE && !sh->exits) {
        text_message("%s: line %zu: the script stopped with exit code %d", s->name, s->line, code);
    } else if (s->line == 0 && sh->needs_input) {
        usage_print_overview(stderr);
        code = EXIT_USAGE;
    }
    if (s->fd != STDIN_FILENO)
        close(s->fd);
    free(s->data);
    free(s);
    sh->script = NULL;
    return code;
}
