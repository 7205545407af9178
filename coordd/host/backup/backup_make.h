/* backup_make.h - writes one backup file from a feed, and reads it back. On a backup thread. */
#ifndef COORD_HOST_BACKUP_MAKE_H
#define COORD_HOST_BACKUP_MAKE_H

#include "coordd/contract/checkpoint_about.h"
#include "coordd/host/backup/backup_feed.h"

/* Writes a backup to the temporary name `path`, replacing any file there. On success the file is
 * synced and, unless f->is_plain, verified; *info describes it, without `about`. On failure the
 * file is deleted, and `why` (BACKUP_WHY_BYTES) is set. */
MUST_USE bool backup_make(struct backup_feed *f, const char *path, struct backup_minimum minimum,
                          struct backup_info *info, char *why);

/* True if `hash` equals the state hash in `about`, or if that hash is of another state encoding and
 * cannot be compared. */
bool verify_hash_matches(const struct checkpoint_about *about, const uint64_t hash[2]);

#endif
