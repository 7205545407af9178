/* memory_mark.h - the empty file that marks the directory of a memory cell's member.
 *
 * It is the first of the member's files to come and the last to go. So it tells the two kinds of
 * directory apart before anything is opened, and the data of a cell on disk is never deleted. */
#ifndef COORD_STORAGE_MEMORY_MARK_H
#define COORD_STORAGE_MEMORY_MARK_H

#include "coordd/storage/store.h"

bool memory_mark_exists(const char *directory);
/* Whether a marked directory holds a member, and not just the rest of one. */
bool memory_mark_has_member(const char *directory);
/* Creates the directory if need be. STORE_EXISTS if it holds files of a member. */
MUST_USE enum store_result memory_mark_set(const char *directory, char *why, size_t why_bytes);
/* Deletes the member's files and the mark. Does nothing without a mark. */
MUST_USE enum store_result memory_mark_clear(const char *directory, char *why, size_t why_bytes);

#endif
