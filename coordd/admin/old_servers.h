/* old_servers.h - refuses a new epoch while a process with several cells still runs the old one.
 * Such a process stays up for its other cells, so the old cell is easily left running. */
#ifndef COORD_ADMIN_OLD_SERVERS_H
#define COORD_ADMIN_OLD_SERVERS_H

#include "coordd/admin/new_epoch.h"

/* Asks the servers of `list`. Returns an exit status, and has printed a refusal. */
int old_servers_check(const struct new_epoch *n, const struct cell_config *list);

#endif
