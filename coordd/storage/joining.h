/* joining.h - a data directory while `coordd join` waits for the cell's answer.
 *
 * The cell binds a token to one incarnation. The file `joining` makes the incarnation durable
 * before it is sent, so the same directory can ask again after a crash. store_open deletes the
 * file: a member that has voted and then loses log.db must not get its incarnation back. */
#ifndef COORD_STORAGE_JOINING_H
#define COORD_STORAGE_JOINING_H

#include "coordd/storage/store.h"

#define JOINING_FILE "joining"

struct joining {
    const char *directory; /* borrowed */
    uint64_t incarnation;
    int lock, file;  /* descriptors, or -1 */
    bool resumed;    /* an earlier run may have sent the incarnation */
    size_t existing; /* length of the part of `directory` that was there before */
};

/* Creates and locks the directory, and holds `space_bytes` of disk space (0: the default WAL size).
 * Uses `incarnation` unless one is stored. Returns STORE_EXISTS if the directory holds a member's
 * data. On any failure it calls joining_undo. */
MUST_USE enum store_result joining_begin(struct joining *j, const char *directory,
                                         uint64_t incarnation, uint64_t space_bytes, char *why,
                                         size_t why_bytes);
/* Releases the lock and the space, and keeps the incarnation. */
void joining_end(struct joining *j);
/* Like joining_end, but also removes the directories that this run created, if they are empty. If
 * `j` holds the lock and `resumed` is not set, it first removes the files `joining` and `lock`. */
void joining_undo(struct joining *j);

#endif
