/* verify.h - checks a backup file or a data directory offline, and changes neither. */
#ifndef COORD_ADMIN_VERIFY_H
#define COORD_ADMIN_VERIFY_H

#include "coordd/contract/checkpoint_about.h"
#include "coordd/state/state.h"
#include "coordd/storage/backup_file.h"
#include "coordd/storage/inspect.h"

/* Opens a backup or pipe, loads its state and checks it. The state hash is not checked in a plain
 * backup, or in one of another state encoding. Reports progress under the name `task`. Returns 0,
 * and the caller owns both results; or prints the error and returns coordd's exit status. */
int verify_load_backup(const char *path, const char *task, struct backup_file **ret_file,
                       struct state **ret_state);
/* Like verify_load_backup, but returns the error instead of printing it. */
MUST_USE enum store_result verify_open_backup(const char *path, const char *task,
                                              struct backup_file **ret_file,
                                              struct state **ret_state, char why[BACKUP_WHY_BYTES]);

/* Loads and checks the checkpoint of a directory; without one, the state is new. The caller owns
 * it. */
MUST_USE enum store_result verify_load_checkpoint(const struct inspection *i, struct state **ret,
                                                  char *why, size_t why_bytes);

/* `coordd verify`; returns the exit status. `with_path` puts the path before the result. */
int verify_run(const char *path, bool with_path);

#endif
