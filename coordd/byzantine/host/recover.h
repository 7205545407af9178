/* recover.h - `coordd recover` in a Byzantine cell: a backup from one stopped server's directory.
 */
#ifndef COORD_BYZANTINE_RECOVER_H
#define COORD_BYZANTINE_RECOVER_H

#include "coordd/admin/epoch_config.h"
#include "coordd/storage/inspect.h"

/* Describes the member's state, and with --force writes the backup. Returns the exit status. */
int byzantine_recover(const struct epoch_config *config, const struct inspection *old);

#endif
