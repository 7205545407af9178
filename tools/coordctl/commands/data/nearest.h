/* nearest.h - asks for the nearest access lists of many paths, in one round trip. */
#ifndef COORDCTL_COMMANDS_DATA_NEAREST_H
#define COORDCTL_COMMANDS_DATA_NEAREST_H

#include <coord/coord.h>

#include "tools/coordctl/cli/cell.h"

/* One question, and its answer as in coord_acl_listing. */
struct nearest {
    char *path;           /* owned; without the cell's prefix. NULL: nothing is asked */
    const char *asked_of; /* borrowed; the principal, or NULL for the caller */

    coord_error error;
    char *detail, *who, *by_list; /* owned */
    char *list;                   /* owned; as nearest_path */
    bool is_readable;             /* the caller may read that list */
    coord_right right;
};

/* Returns the path of the nearest list, also if the caller may not read that; NULL if there is
 * none. */
const char *nearest_path(const coord_acl_listing *l);

/* Returns `count` empty questions. */
struct nearest *nearest_new(size_t count);
void nearest_free(struct nearest *all, size_t count);
/* Gives each question its answer or its error. It prints nothing. */
void nearest_ask(struct cell *cell, struct nearest *all, size_t count);
/* Prints the error of one question, if it has one, and returns an exit code. */
int nearest_check(const struct cell *cell, const struct nearest *n);

#endif
