/* history.h - the history file: $COORD_HISTORY or ~/.coordctl_history, one command per line.
 *
 * Several shells may use it at once. If it cannot be opened, no history is kept. */
#ifndef COORDCTL_SHELL_HISTORY_H
#define COORDCTL_SHELL_HISTORY_H

#include <stddef.h>

enum { HISTORY_LINES_MAX = 2000 }; /* reading removes older lines from the file */

void history_file_append(const char *line, size_t length);
void history_file_read(void (*each)(void *context, const char *line), void *context);

#endif
