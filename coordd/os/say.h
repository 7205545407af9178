/* say.h - prints lines for the user of a coordd command, with control characters escaped. */
#ifndef COORD_OS_SAY_H
#define COORD_OS_SAY_H

#include <stdint.h>

/* Prints a line to standard output. */
__attribute__((format(printf, 1, 2))) void say(const char *format, ...);
/* Prints "coordd: " and a line to standard error. Returns `status`. */
__attribute__((format(printf, 2, 3))) int say_error(int status, const char *format, ...);

struct time_text {
    char text[40];
};
struct time_text say_time(uint64_t unix_ms);

#endif
