/* memory_mark.h - the empty file that marks the directory of a memory cell's member.
 *
 * The mark is created before the member's databases, and deleted after them. So it tells the two
 * kinds of directory apart before anything is opened. Its purpose is to keep a memory cell from
 * deleting the data of a cell on disk. */
#ifndef COORD_STORAGE_MEMORY_MARK_H
#define COORD_STORAGE_MEMORY_MARK_H

#include "coordd/storage/store.h"

bool memory_mark_exists(const char *directory);
/* True if a marked directory holds a member, and not only leftover files. */
bool memory_mark_has_member(const char *directory);
/* Creates the mark, and the directory if it is missing. Returns STORE_EXISTS if the directory holds
 * files of a member. */
MUST_USE enum store_result memory_mark_set(const char *directory, char *why, size_t why_bytes);
/* Deletes the member's files and the mark. Does nothing without a mark. */
MUST_USE enum store_result memory_mark_clear(const char *directory, char *why, size_t why_bytes);

#endif
