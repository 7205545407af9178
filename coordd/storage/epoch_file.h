/* epoch_file.h - the file `epoch-NUMBER`: how a member's epoch began, and whether it has served.
 *
 * It is separate from log.db, so that earlier releases still open the directory. It is written
 * before the member's other files, and its name keeps it apart from that of the epoch before. */
#ifndef COORD_STORAGE_EPOCH_FILE_H
#define COORD_STORAGE_EPOCH_FILE_H

#include "coordd/storage/store.h"

/* It only rises. The numbers are stored. */
enum epoch_mark {
    MARK_UNUSED = 0,
    MARK_CONTESTED = 1, /* a rival ran after it began, so each start waits for that one's leases */
    MARK_OVERTAKEN = 2, /* a rival has served in its place, so it may not serve */
    MARK_SERVED = 3,
};

struct epoch_facts {
    enum epoch_mark mark;
    bool founded; /* by empty seats */
    uint32_t wait_ms;
    uint64_t follows;      /* the last epoch that the operator knew of; 0: not known */
    uint32_t former_count; /* the servers of the data that it began from */
    char former[CELL_MEMBERS_MAX][CELL_ADDRESS_BYTES_MAX + 1];
};

/* Durably. Creates the directory if it is missing. */
MUST_USE enum store_result epoch_file_write(const char *directory, uint64_t epoch,
                                            const struct epoch_facts *facts, char *why,
                                            size_t why_bytes);
/* Makes the next read come from the disk (page_cache.h). The caller holds the lock. */
MUST_USE enum store_result epoch_file_reload(const char *directory, uint64_t epoch, char *why,
                                             size_t why_bytes);
/* Without an intact file, it is an operator's epoch that has served. */
void epoch_file_read(const char *directory, uint64_t epoch, struct epoch_facts *ret);
/* Durably, and in place, so that it works on a full disk. */
MUST_USE enum store_result epoch_file_mark(const char *directory, uint64_t epoch,
                                           enum epoch_mark mark, char *why, size_t why_bytes);
/* Deletes the files of all epochs but this one. The caller holds the lock. */
void epoch_file_keep_only(const char *directory, uint64_t epoch);

#endif
