/* scope.h - the cell that a thread works for.
 *
 * A scope gives log lines the cell's name, and records the disk operations in progress. The cell's
 * watchdog looks only at the scope of its host. thread_start passes the caller's scope on to the
 * new thread. The network thread enters a scope to step a cell. */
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
