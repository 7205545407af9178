/* backup_nodes.h - tells whether two backups have the same nodes. Blocks on the disk.
 *
 * The permanent nodes count, with their contents, access lists and quotas. Sessions, locks, times
 * and generations do not, because they change while the data stays the same. */
#ifndef COORD_HOST_BACKUP_NODES_H
#define COORD_HOST_BACKUP_NODES_H

#include "coordd/host/backup/backup_feed.h"

/* Sets *ret to a hash of the file's nodes, or to 0 if it cannot be read. Returns false if it gave
 * up because the feed's thread must stop. `feed` may be NULL. */
bool backup_nodes_hash(struct backup_feed *feed, const char *path, uint64_t *ret);

#endif
