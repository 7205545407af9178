/* backup_internal.h - what the reader and the writer of backup files share. Neither goes through
 * disk_vfs.h: a backup disk that hangs must not end the server. */
#ifndef COORD_STORAGE_BACKUP_INTERNAL_H
#define COORD_STORAGE_BACKUP_INTERNAL_H

#include "coordd/storage/backup_file.h"
#include "coordd/storage/checkpoint_internal.h"
#include "libcoord/base/seal.h"

enum { BACKUP_APPLICATION_ID = 0x436f7262 /* "Corb" */, BACKUP_FORMAT = 1 };

/* Opens the database without file locks, which network file systems may lack. The caller closes
 * *ret even after a failure. */
int backup_connect(const char *path, int flags, sqlite3 **ret);
/* Computes the checksum of the whole file. Returns false, with errno set, if a read fails. */
bool backup_compute_seal(int fd, struct seal *ret);
/* Reads a plain backup, and passes each record to `take` until that returns false. `take` and
 * `ret_info` may be NULL. */
enum store_result backup_plain_read(int fd, checkpoint_take_record *take, void *context,
                                    struct backup_info *ret_info, char *why, size_t why_bytes);

#endif
