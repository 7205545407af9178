/* say.c - see say.h. */
#define _GNU_SOURCE
#include "coordd/os/say.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "coordd/os/text.h"
#include "libcoord/base/check.h"

__attribute__((format(printf, 2, 0))) static void print_line(FILE *out, const char *format,
                                                             va_list arguments)
{
    char *line;
    CHECK(vasprintf(&line, format, arguments) >= 0);
    text_print(out, line);
    (void)fputc('\n', out);
    free(line);
}

void say(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    print_line(stdout, format, arguments);
    va_end(arguments);
}

int say_error(int status, const char *format, ...)
{
    va_list arguments;
    (void)fflush(stdout);
    (void)fputs("coordd: ", stderr);
    va_start(arguments, format);
    print_line(stderr, format, arguments);
    va_end(arguments);
    return status;
}

struct time_text say_time(uint64_t unix_ms)
{
    struct time_text t = {"an unknown time"};
    time_t seconds = (time_t)(unix_ms / 1000);
    struct tm utc;
    if (unix_ms != 0 && gmtime_r(&seconds, &utc) != NULL)
        (void)strftime(t.text, sizeof t.text, "%Y-%m-%d %H:%M:%S UTC", &utc);
    return t;
}
