/* old_servers.h - checks before a new epoch that the old cell is not left running: with a leader,
 * or in a process with several cells. That happens easily, because such a process stays up. */
#ifndef COORD_ADMIN_OLD_SERVERS_H
#define COORD_ADMIN_OLD_SERVERS_H

#include "coordd/admin/new_epoch.h"

/* Asks the servers of `list`, and the other seats of the settings. Does nothing if `list` is NULL
 * or --old-stopped was given. Returns an exit status, and has printed any error. */
int old_servers_check(const struct new_epoch *n, const struct cell_config *list);

#endif
