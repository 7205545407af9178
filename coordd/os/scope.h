/* scope.h - the cell that a thread works for.
 *
 * Its log lines name that cell, and its disk operations are watched as that cell's. A new thread
 * has the scope of the thread that starts it. The network thread enters a cell's scope for each
 * step. */
#ifndef COORD_OS_SCOPE_H
#define COORD_OS_SCOPE_H

#include "coordd/os/pending_io.h"

struct scope {
    const char *_Atomic cell; /* borrowed; NULL: log lines name no cell */
    struct pending_io_table io;
};

/* `scope` is borrowed until this thread and those that it starts have left it; NULL: the process.
 * Returns the previous one. */
struct scope *scope_enter(struct scope *scope);
struct scope *scope_current(void);

#endif
