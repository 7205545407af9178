/* mark.h - empty files that record a fact about a member's directory. All calls block on the disk.
 */
#ifndef COORD_STORAGE_MARK_H
#define COORD_STORAGE_MARK_H

#include "coordd/storage/store.h"

#define MARK_MEMORY   "memory"   /* see memory_mark.h */
#define MARK_SECURED  "secured"  /* the directory is not served without the setting `tls` */
#define MARK_NEW_CELL "new-cell" /* this member has begun its cell; see replica_config.is_new */
#define MARK_ADMITTED "had-admitted-list" /* see coordd/net/tls_admitted.h */

bool mark_exists(const char *directory, const char *name);
/* Both are durable, and write nothing if the mark is as wanted. The directory must exist. `why` may
 * be NULL. */
MUST_USE enum store_result mark_set(const char *directory, const char *name, char *why,
                                    size_t why_bytes);
MUST_USE enum store_result mark_clear(const char *directory, const char *name, char *why,
                                      size_t why_bytes);

#endif
