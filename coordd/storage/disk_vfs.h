/* disk_vfs.h - an SQLite VFS that wraps another one, and distinguishes failures that SQLite's own
 * VFS reports wrongly:
 *
 * - a disk that cannot be read (EIO). SQLite's VFS reports it in a way that its callers see as
 *   SQLITE_CORRUPT: a sound database would be treated as damaged;
 * - an exceeded quota (EDQUOT). That is a full disk, and not a failed one;
 * - a file that cannot be opened for lack of a descriptor, or created for lack of space.
 *
 * database_vfs selects it for log.db and state.db. It also wraps the tests' own VFSs. */
#ifndef COORD_STORAGE_DISK_VFS_H
#define COORD_STORAGE_DISK_VFS_H

#include <stdbool.h>
#include <stdint.h>

/* Returns the name of a VFS that wraps the VFS `under`, where NULL means SQLite's default. The name
 * stays valid for ever. On failure it returns NULL, which selects the default VFS. Any thread may
 * call it. */
const char *disk_vfs(const char *under);

/* Returns the errno of this thread's last failed open, read, write, truncate, sync or size query
 * through this VFS, or 0 if none is known. */
int disk_error(void);
/* Returns the text of disk_error() if the SQLite code `rc` reports a file error, and otherwise
 * "". */
const char *disk_error_text(int rc);
/* Returns how many of the operations that disk_error covers have failed on this thread. If the
 * count rises during a call, a failure that SQLite reports only as text may be an I/O error. */
uint64_t disk_errors(void);

/* True if the errno means a full disk or an exceeded quota. */
bool disk_is_full(int error);
/* True if the errno means that no file descriptor is left. */
bool disk_lacks_descriptors(int error);

#endif
