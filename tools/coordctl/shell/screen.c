/* screen.c - see screen.h. */
#define _GNU_SOURCE
#include "tools/coordctl/shell/screen.h"

#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

FILE *screen_stream(void)
{
    return isatty(STDOUT_FILENO) ? stdout : stderr;
}

struct screen screen_size(void)
{
    struct winsize size;
    int fd = isatty(STDOUT_FILENO) ? STDOUT_FILENO : STDIN_FILENO;
    if (ioctl(fd, TIOCGWINSZ, &size) != 0 || size.ws_row == 0 || size.ws_col == 0)
        return (struct screen){24, 80};
    return (struct screen){size.ws_row, size.ws_col};
}

bool screen_is_dumb(void)
{
    const char *term = getenv("TERM");
    return term == NULL || term[0] == '\0' || strcmp(term, "dumb") == 0 ||
           !isatty(fileno(screen_stream()));
}

bool screen_has_colours(void)
{
    const char *off = getenv("NO_COLOR");
    return (off == NULL || off[0] == '\0') && !screen_is_dumb();
}

/* A full row of blanks wraps only if it starts after the first column. */
void screen_finish_line(void)
{
    if (!screen_is_dumb())
        fprintf(screen_stream(), "%*s\r\033[K", (int)screen_size().columns, "");
}

void screen_use_utf8(void)
{
    if (setlocale(LC_CTYPE, "C.UTF-8") == NULL)
        setlocale(LC_CTYPE, "");
}
