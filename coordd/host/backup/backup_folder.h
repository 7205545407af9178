/* backup_folder.h - one member's scheduled backups in backup_dir:
 *
 *   NAME-CELLID-mSEAT-20261219T041000Z.backup
 *   NAME-CELLID-mSEAT-eEPOCH-20261219T041000Z.backup   in a later epoch, which can reuse an id
 *
 * A member changes only these files and its own partial one, so members and cells can share a
 * folder. All functions except backup_name_parse, _init and _release block on the disk; one that
 * returns false has set `why` (BACKUP_WHY_BYTES). */
#ifndef COORD_HOST_BACKUP_FOLDER_H
#define COORD_HOST_BACKUP_FOLDER_H

#include <time.h>

#include "coordd/daemon/settings.h"
#include "coordd/storage/backup_file.h"

enum {
    BACKUP_PREFIX_BYTES = REPLICA_CELL_NAME_BYTES_MAX + 80,
    BACKUP_PATH_BYTES = SETTING_TEXT_BYTES_MAX + BACKUP_PREFIX_BYTES + 64,
};

struct backup_feed;

/* One of this member's files. */
struct backup_known {
    time_t when;
    uint64_t nodes_hash; /* 0: not known */
};

struct backup_folder {
    const char *dir; /* borrowed */
    uint32_t seat;
    char prefix[BACKUP_PREFIX_BYTES];
    char partial[BACKUP_PATH_BYTES]; /* the path under which the next backup is written */
    struct backup_known *known;      /* owned; the files at the last pruning, the oldest first */
    size_t known_count;
    bool is_stopping;         /* a pruning was interrupted */
    struct backup_feed *feed; /* borrowed; hears of the progress of a pruning. May be NULL */
};

struct backup_name {
    uint64_t seat, epoch, time_ms;
};
/* Parses a file name into *ret. Returns false unless it names a scheduled backup of this cell, from
 * any seat and epoch. */
bool backup_name_parse(const char *name, const uint8_t cell[REPLICA_CELL_ID_BYTES],
                       struct backup_name *ret);

void backup_folder_init(struct backup_folder *f, const char *dir, const struct store_identity *own,
                        uint32_t seat, uint64_t epoch);
void backup_folder_release(struct backup_folder *f);
/* Creates the folder, but not its parents: a missing parent is often a missing mount. */
MUST_USE bool backup_folder_create(const struct backup_folder *f, char *why);
/* Removes the permissions of group and others from this seat's backups of all epochs, as far as it
 * can. */
void backup_folder_restrict(const struct backup_folder *f,
                            const uint8_t cell[REPLICA_CELL_ID_BYTES]);
/* Returns the Unix time in ms of the newest backup that is not later than now_ms, or 0. */
uint64_t backup_folder_newest(struct backup_folder *f, uint64_t now_ms);
/* Durably renames f->partial to the backup name for time_ms, and writes the new path to `path`. */
MUST_USE bool backup_folder_publish(const struct backup_folder *f, uint64_t time_ms,
                                    char path[BACKUP_PATH_BYTES], char *why);
/* Deletes backups until `keep` are left, but never the one of time_ms. First go those that have the
 * same nodes as the next one (backup_nodes.h), and then the oldest. */
MUST_USE bool backup_folder_prune(struct backup_folder *f, uint64_t time_ms, uint32_t keep,
                                  char *why);

#endif
