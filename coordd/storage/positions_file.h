/* positions_file.h - the file `positions`: the replica's table for rollback detection
 * (coordd/paxos/rollback.h), and a stamp that shows whether the file was copied.
 *
 * It is one sector, written in place, and separate from log.db. A missing or damaged file counts as
 * an empty table.
 *
 * The stamp is the file's own birth time, so a copy to a new file has a wrong one. A copy over the
 * existing file has a wrong one too, if the server has replaced that file meanwhile.
 *
 * Invariant: a file gets the name `positions` only once its own stamp is durable in it, so no crash
 * makes a directory look like a copy. */
#ifndef COORD_STORAGE_POSITIONS_FILE_H
#define COORD_STORAGE_POSITIONS_FILE_H

#include "coordd/storage/store.h"

#define POSITIONS_FILE  "positions"
#define POSITIONS_DRAFT "positions.new"
enum {
    POSITIONS_FILE_BYTES = 512,
    /* The file's size minus the checksum, stamp and length. */
    POSITIONS_TABLE_BYTES_MAX = POSITIONS_FILE_BYTES - 20,
};

struct positions_file {
    int fd;
    uint64_t incarnation, stamp;
};

/* Opens or creates the file in a locked directory, and appends the saved table to `table`.
 * *ret_copied is set if the file's birth time shows that it is a copy of the one to which the table
 * was written. Close `f` even after a failure. */
MUST_USE enum store_result positions_file_open(struct positions_file *f, const char *directory,
                                               uint64_t incarnation, struct buffer *table,
                                               bool *ret_copied, char *why, size_t why_bytes);
/* Reads the file as positions_file_open does, and returns whether it is a copy; false if it cannot
 * be read. It writes nothing, so it may run beside a server. */
bool positions_file_peek(const char *directory, uint64_t incarnation, struct buffer *table);
/* Durably replaces the file by a new one with this table. If that cannot be made, as on a full
 * disk, `f` stays as it is. So it does if an operator has deleted or replaced the file, because a
 * copy that has taken the directory's place would become an original. */
MUST_USE enum store_result positions_file_renew(struct positions_file *f, const char *directory,
                                                struct slice table, char *why, size_t why_bytes);
/* These two return 0 or an errno. */
int positions_file_write(const struct positions_file *f, struct slice table);
int positions_file_sync(const struct positions_file *f);
void positions_file_close(struct positions_file *f);

#endif
