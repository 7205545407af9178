/* draft.h - a file for the user's editor, in a directory that only the user can read.
 *
 * It stays unless it is discarded. If INT, TERM or HUP ends the program, its name is printed. One
 * at a time. */
#ifndef COORDCTL_COMMANDS_DATA_DRAFT_H
#define COORDCTL_COMMANDS_DATA_DRAFT_H

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>

enum { DRAFT_SIGNALS_COUNT = 3 };

struct draft {
    char *directory, *file; /* owned */
    struct sigaction saved[DRAFT_SIGNALS_COUNT];
};

/* The file is named after the node, so that editors recognise its type. These print their errors.
 */
bool draft_begin(struct draft *d, const char *node, const char *value, size_t length);
bool draft_edit(const struct draft *d);
/* Follows a successful draft_begin. Prints the name of a file that is kept. */
void draft_end(struct draft *d, bool keep);

#endif
