/* backup_make.h - writes one backup file from a feed, and reads it back. On a backup thread. */
#ifndef COORD_HOST_BACKUP_MAKE_H
#define COORD_HOST_BACKUP_MAKE_H

#include "coordd/contract/checkpoint_about.h"
#include "coordd/host/backup/backup_feed.h"

/* Replaces the file at `path`, which is a temporary name. On success it is synced and verified, and
 * *info describes it, without `about`. Otherwise it is deleted, and `why` (BACKUP_WHY_BYTES) is
 * set. */
MUST_USE bool backup_make(struct backup_feed *f, const char *path, struct backup_minimum minimum,
                          struct backup_info *info, char *why);

/* Also true if the hash in `about` is of another state encoding, and cannot be compared. */
bool verify_hash_matches(const struct checkpoint_about *about, const uint64_t hash[2]);

#endif
