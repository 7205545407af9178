/* backup_writer.h - writes a backup file (backup_file.h). The calls may block on the disk. A call
 * that fails fills `why` (BACKUP_WHY_BYTES); the caller then frees the writer and deletes the
 * file. */
#ifndef COORD_STORAGE_BACKUP_WRITER_H
#define COORD_STORAGE_BACKUP_WRITER_H

#include "coordd/storage/backup_file.h"

struct backup_writer;

/* Creates the file with mode 0600; it must not exist. `path` is borrowed. NULL on failure. */
struct backup_writer *backup_writer_new(const char *path, char *why);
/* Like backup_writer_new, but for the format of libcoord/base/plain_backup.h. */
struct backup_writer *backup_writer_new_plain(const char *path, char *why);
void backup_writer_free(struct backup_writer *w); /* accepts NULL */
/* Adds records (coordd/contract/chunk.h). */
MUST_USE bool backup_writer_put(struct backup_writer *w, struct slice chunk, char *why);
/* Sets info->records_count, writes the metadata and the checksum, and syncs the file. */
MUST_USE bool backup_writer_finish(struct backup_writer *w, struct backup_info *info, char *why);

#endif
