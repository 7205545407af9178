/* spool.h - copies a backup that arrives through a pipe into $TMPDIR, because SQLite needs a file.
 *
 * The copy has mode 0600, and is also deleted if INT, TERM or HUP ends the program. A process can
 * make only one copy at a time. */
#ifndef COORD_ADMIN_SPOOL_H
#define COORD_ADMIN_SPOOL_H

#include <stddef.h>

#include "coordd/storage/backup_file.h"

/* Like backup_file_open, but `name` may also be a pipe, or "-" for standard input. */
MUST_USE enum store_result spool_open_backup(const char *name, struct backup_file **ret, char *why,
                                             size_t why_bytes);

#endif
