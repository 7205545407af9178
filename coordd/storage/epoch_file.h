/* epoch_file.h - the file `epoch-NUMBER`: how a member's epoch began, and whether it has served.
 *
 * It is separate from log.db, so that earlier releases still open the directory. The number in its
 * name lets a recovery write it beside the previous epoch's file. */
#ifndef COORD_STORAGE_EPOCH_FILE_H
#define COORD_STORAGE_EPOCH_FILE_H

#include "coordd/storage/store.h"

/* An epoch's mark only rises. The numbers are stored. */
enum epoch_mark {
    MARK_UNUSED = 0,
    /* A rival epoch ran after this one began, so each start waits for the rival's leases. */
    MARK_CONTESTED = 1,
    MARK_OVERTAKEN = 2, /* a rival epoch has served in its place, so it must not serve */
    MARK_SERVED = 3,
};

struct epoch_facts {
    enum epoch_mark mark;
    bool founded; /* this member knows that empty seats or `coordd init` founded the epoch */
    uint32_t wait_ms;
    uint64_t follows;      /* the last epoch that the operator knew of; 0: not known */
    uint32_t former_count; /* servers that had the data from which the epoch began; 0: none known */
    char former[CELL_MEMBERS_MAX][CELL_ADDRESS_BYTES_MAX + 1];
};

/* Writes and syncs the epoch's file. Creates the directory if it is missing. */
MUST_USE enum store_result epoch_file_write(const char *directory, uint64_t epoch,
                                            const struct epoch_facts *facts, char *why,
                                            size_t why_bytes);
/* Makes the next read come from the disk (page_cache.h). The caller holds the lock. */
MUST_USE enum store_result epoch_file_reload(const char *directory, uint64_t epoch, char *why,
                                             size_t why_bytes);
/* Reads the epoch's file. If it is missing or damaged, *ret describes an epoch that an operator
 * began and that has served. */
void epoch_file_read(const char *directory, uint64_t epoch, struct epoch_facts *ret);
/* Overwrites and syncs the mark. It writes in place, because the disk may be full. */
MUST_USE enum store_result epoch_file_mark(const char *directory, uint64_t epoch,
                                           enum epoch_mark mark, char *why, size_t why_bytes);
/* Deletes the files of all epochs but this one. The caller holds the lock. */
void epoch_file_keep_only(const char *directory, uint64_t epoch);

#endif
