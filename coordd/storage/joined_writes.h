/* joined_writes.h - an SQLite VFS that stands before another and makes one write of
 * those that follow each other in a file: SQLite writes each frame of a -wal in two
 * pieces, and a system call costs more than what it writes.
 *
 * What was written is passed on before a sync begins, so a sync means what it always
 * meant. A write that fails late fails the next write or sync of its file instead, with
 * its own result: SQLite then takes the transaction for failed, as it would have before.
 *
 * A file's writes are seen by others only once they were passed on. So it is only for
 * databases with one connection, in exclusive locking mode. */
#ifndef COORD_STORAGE_JOINED_WRITES_H
#define COORD_STORAGE_JOINED_WRITES_H

/* More are not joined. SQLite's own VFS cannot write 128 KiB at once: it takes the disk
 * for full. */
enum { JOINED_WRITES_BYTES = 120 * 1024 };

/* Registers it as `name` before `under` (NULL: SQLite's default).
 * Returns an SQLite result code. */
int joined_writes_register(const char *name, const char *under);

/* The name of one before SQLite's default VFS; NULL, which is that itself, if SQLite
 * refuses. */
const char *joined_writes_vfs(void);

#endif
