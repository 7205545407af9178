/* screen.h - the size and the abilities of the terminal. */
#ifndef COORDCTL_SHELL_SCREEN_H
#define COORDCTL_SHELL_SCREEN_H

#include <stdbool.h>
#include <stdio.h>

struct screen {
    size_t rows, columns;
};

/* For the prompt: standard output, or standard error if the former is no terminal. */
FILE *screen_stream(void);
struct screen screen_size(void);
bool screen_is_dumb(void);
bool screen_has_colours(void);
/* Starts a new line unless the cursor is at the start of one. */
void screen_finish_line(void);
/* Paths are UTF-8 in any locale. Call it before the library starts its threads. */
void screen_use_utf8(void);

#endif
