/* backup_file.h - reads a backup: one SQLite file, or a plain one of a Byzantine cell, with all
 * records of the state at one slot (docs/internals/storage-format.md). Blocks on the disk. */
#ifndef COORD_STORAGE_BACKUP_FILE_H
#define COORD_STORAGE_BACKUP_FILE_H

#include "coordd/storage/checkpoint.h"

enum { BACKUP_NAME_BYTES = 256, BACKUP_WHY_BYTES = 512 };

/* A backup's metadata. An SQLite backup has it in the table `backup`. */
struct backup_info {
    uint8_t cell[16];
    char name[BACKUP_NAME_BYTES]; /* the cell's name */
    uint32_t member;              /* the member that made the backup */
    uint32_t level;
    uint64_t epoch, slot, revision;
    uint64_t time_ms; /* Unix time: that member's clock, or the state's own time */
    uint64_t records_count;
    bool level_hold;    /* the feature level was on hold */
    bool is_plain;      /* downloaded from a Byzantine cell; `about` is empty */
    struct slice about; /* checkpoint_about.h; borrowed until the file is closed */
};

struct backup_file;

/* Opens the file read-only, and checks its length and checksum. Returns STORE_CORRUPT if it is
 * damaged or not a backup, STORE_MISMATCH if it has a later format, and another error if it cannot
 * be read. */
MUST_USE enum store_result backup_file_open(const char *path, struct backup_file **ret, char *why,
                                            size_t why_bytes);
void backup_file_close(struct backup_file *f); /* accepts NULL */
const struct backup_info *backup_file_info(const struct backup_file *f);
/* Passes each record to `take` in key order, until `take` returns false. May be called
 * repeatedly. */
MUST_USE enum store_result backup_file_read(struct backup_file *f, checkpoint_take_record *take,
                                            void *context, char *why, size_t why_bytes);

#endif
