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

/* Makes `scope` the scope of this thread, and returns the previous one. NULL stands for the whole
 * process. `scope` is borrowed until this thread and the threads that it starts have left it. */
struct scope *scope_enter(struct scope *scope);
struct scope *scope_current(void);

#endif
