/* watcher.h - a watch whose events the shell prints when it has time. */
#ifndef COORDCTL_COMMANDS_WATCH_WATCHER_H
#define COORDCTL_COMMANDS_WATCH_WATCHER_H

#include "tools/coordctl/cli/cell.h"

/* The whole command: follows the node until a signal ends it. Returns an exit code. */
int watcher_run(struct cell *cell, const struct arguments *a);

struct watcher;

/* Opens the watch and prints the present state. Returns an exit code. Each event calls
 * signals_wake. `a` is borrowed until watcher_close. */
int watcher_open(struct cell *cell, const struct arguments *a, struct watcher **ret);
size_t watcher_pending(struct watcher *w);
/* Prints the pending events. Returns an exit code. */
int watcher_print(struct watcher *w);
void watcher_close(struct watcher *w);

#endif
