/* stage.h - replaces a member's files at once, as in a restore or a forced recovery. Here, a
 * member's files are those in member_files (stage.c): mainly its databases and `positions`.
 *
 * The new files are built in a subdirectory, because the data directory may be a mount point. One
 * rename commits them. After a crash before that rename the old files stay in use; after a later
 * crash, the next store_open finishes the replacement. */
#ifndef COORD_STORAGE_STAGE_H
#define COORD_STORAGE_STAGE_H

#include "coordd/storage/store.h"

/* Replaced files are kept in a subdirectory with this name and the first free number. */
#define STAGE_KEPT "before-recovery."

/* Creates the directory `path` with the new files, and leaves none of them open. */
typedef enum store_result stage_fill(void *context, const char *path, char *why, size_t why_bytes);

/* STORE_EXISTS if the directory holds files of a member. Changes nothing. */
MUST_USE enum store_result stage_check_unused(const char *directory, char *why, size_t why_bytes);
/* Fills an unused directory, which is created if it is missing. */
MUST_USE enum store_result stage_create(const char *directory, stage_fill *fill, void *context,
                                        char *why, size_t why_bytes);
/* Replaces the files of a directory. The caller holds its lock, and has no database of it open. */
MUST_USE enum store_result stage_replace(const char *directory, stage_fill *fill, void *context,
                                         char *why, size_t why_bytes);
/* Moves a member's files to a STAGE_KEPT subdirectory, all or none. Takes the lock itself. */
MUST_USE enum store_result stage_set_aside(const char *directory, char *why, size_t why_bytes);
/* Makes the directory, if it is missing, and puts nothing into it. */
MUST_USE enum store_result stage_prepare(const char *directory, char *why, size_t why_bytes);
/* Finishes an interrupted replacement, which may leave no member. Takes the lock itself. */
void stage_resume(const char *directory);
/* Deletes a member's files, and then the file `last`. The caller holds the lock. */
MUST_USE enum store_result stage_delete(const char *directory, const char *last, char *why,
                                        size_t why_bytes);
/* Returns the number that the next replacement appends to STAGE_KEPT. */
uint32_t stage_kept_number(const char *directory);

/* Whether a replacement is committed but not finished. */
bool stage_pending(const char *directory);
/* True if the directory holds any of a member's files, or a pending replacement. */
bool stage_has_member(const char *directory);
/* Finishes a pending replacement, if there is one. The caller holds the lock. */
MUST_USE enum store_result stage_finish(const char *directory, char *why, size_t why_bytes);

#endif
