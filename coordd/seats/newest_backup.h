/* newest_backup.h - finds the backup that empty seats found their cell from. Blocks on the disk. */
#ifndef COORD_SEATS_NEWEST_BACKUP_H
#define COORD_SEATS_NEWEST_BACKUP_H

#include "coordd/host/backup/backup_folder.h"
#include "coordd/settings/config.h"
#include "coordd/state/state.h"

struct newest_backup {
    struct backup_file *file; /* owned; NULL: there is none */
    struct state *state;      /* owned */
    char path[BACKUP_PATH_BYTES];
};

/* Loads the newest intact backup of the cell in backup_dir, whichever seat made it. Damaged ones
 * are logged. False, with `why` (SETTINGS_WHY_BYTES), if the folder cannot be read or all its
 * backups are damaged: founding without them would lose data. */
MUST_USE bool newest_backup_load(const struct serve_config *config, struct newest_backup *ret,
                                 char *why);
struct seat_backup newest_backup_rank(const struct newest_backup *b);
void newest_backup_release(struct newest_backup *b);

#endif
