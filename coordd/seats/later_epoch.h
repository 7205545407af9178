/* later_epoch.h - looks for a sign in backup_dir that a later epoch of the cell has run. */
#ifndef COORD_SEATS_LATER_EPOCH_H
#define COORD_SEATS_LATER_EPOCH_H

#include "coordd/settings/config.h"

enum { LATER_EPOCH_MS_MAX = 2000 };

/* Returns the highest epoch above `own` in the name of a scheduled backup of the cell, or 0. It
 * ignores what cannot be listed within LATER_EPOCH_MS_MAX, because the folder must not keep a cell
 * down. */
uint64_t later_epoch_find(const struct backup_config *backup,
                          const uint8_t cell[REPLICA_CELL_ID_BYTES], uint64_t own);

#endif
