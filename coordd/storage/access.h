/* access.h - ownership and modes of a member's directory. The databases hold node contents and
 * session secrets, so only their owner may read them. */
#ifndef COORD_STORAGE_ACCESS_H
#define COORD_STORAGE_ACCESS_H

#include "coordd/storage/store.h"

#define REMOVED_SERVERS_FILE "removed-servers" /* see coordd/seats/removed.h */

/* Returns STORE_DENIED, with the reason in `why`, if ownership or modes keep this process from
 * reading and writing the directory, the databases, or the lock or positions file. Missing files
 * are no error. */
MUST_USE enum store_result access_check(const char *directory, char *why, size_t why_bytes);

/* Removes all permissions of group and others from each file and folder that a server or an
 * operator's command makes in the directory. It tries the same on the directory unless that holds
 * an unknown file, which other users may need. Returns false, with `why`, if it could not list the
 * directory or change a file. */
MUST_USE bool access_restrict(const char *directory, char *why, size_t why_bytes);
/* The same for one file elsewhere. Sets errno if it fails. */
bool access_restrict_file(const char *path);

#endif
