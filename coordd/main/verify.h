/* verify.h - checks a backup file or a data directory offline, and changes neither. */
#ifndef COORD_MAIN_VERIFY_H
#define COORD_MAIN_VERIFY_H

#include "coordd/state/state.h"
#include "coordd/storage/backup_file.h"

/* Opens a backup, loads its state and checks checksums, state hash and invariants. Reports progress
 * under the name `task`. Returns 0, and the caller owns both results; or prints the error and
 * returns coordd's exit status. */
int verify_load_backup(const char *path, const char *task, struct backup_file **ret_file,
                       struct state **ret_state);

/* `coordd verify`; returns the exit status. */
int verify_run(const char *path);

#endif
