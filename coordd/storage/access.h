/* access.h - ownership and modes of a member's directory. The databases hold node contents and
 * session secrets, so only their owner may read them. */
#ifndef COORD_STORAGE_ACCESS_H
#define COORD_STORAGE_ACCESS_H

#include "coordd/storage/store.h"

/* Returns STORE_DENIED, with the reason in `why`, if this process may not read and write the
 * directory or a file that it needs. Missing files are no error. */
MUST_USE enum store_result access_check(const char *directory, char *why, size_t why_bytes);

/* Removes all permissions of group and others from the databases, including damaged copies, and
 * from the lock, reserve and positions files. The directory gets the same change unless it holds a
 * file that this function does not know, which other users may need. Returns false, with `why`, if
 * a file could not be changed. */
MUST_USE bool access_restrict(const char *directory, char *why, size_t why_bytes);

#endif
