/* newest_backup.h - finds the backup that empty seats found their cell from. Blocks on the disk. */
#ifndef COORD_SEATS_NEWEST_BACKUP_H
#define COORD_SEATS_NEWEST_BACKUP_H

#include <linux/limits.h>

#include "coordd/host/backup/backup_folder.h"
#include "coordd/settings/config.h"
#include "coordd/state/state.h"

/* The files that a struct seat_contents describes. */
struct backup_names {
    char newest[NAME_MAX + 1], fullest[NAME_MAX + 1];
};

struct newest_backup {
    struct backup_file *file; /* owned; NULL: there is none */
    struct state *state;      /* owned */
    char path[BACKUP_PATH_BYTES];
    struct seat_contents contents; /* of the folder */
    struct backup_names names;
};

/* Loads the newest intact backup of the cell in backup_dir, whichever seat made it. Logs those that
 * it rejects. Returns false, with `why` (SETTINGS_WHY_BYTES), if the folder cannot be read or has
 * only unusable backups of the cell, because founding without them could lose data. A missing
 * folder counts as empty if its parent exists. */
MUST_USE bool newest_backup_load(const struct serve_config *config, struct newest_backup *ret,
                                 char *why);
struct seat_backup newest_backup_rank(const struct newest_backup *b);
void newest_backup_release(struct newest_backup *b);

#endif
