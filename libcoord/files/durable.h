/* durable.h - changes of files that outlast a power cut. Each function sets errno if it fails.
 *
 * coordd/storage has its own calls, which the watchdog of the disk sees. */
#ifndef COORD_FILES_DURABLE_H
#define COORD_FILES_DURABLE_H

#include <stdbool.h>
#include <sys/types.h>

/* Syncs a descriptor. It succeeds for what cannot be synced: pipes, most devices, and the
 * directories of some network file systems. */
bool durable_sync(int fd);
/* Syncs the directory that has the name `path`, after that name was created or deleted. A relative
 * path starts at the directory `at`, which may be AT_FDCWD. */
bool durable_sync_name(int at, const char *path);
/* Gives a synced draft the name `path` in the same directory, and syncs that directory. */
bool durable_rename(int at, const char *draft, const char *path);
/* Creates or replaces a file atomically. The umask does not apply to `mode`. A crash can leave a
 * draft .draft-XXXXXX beside it. */
bool durable_write(const char *path, mode_t mode, const char *text);

#endif
