/* inspect.h - opens the databases of a stopped member without changing its directory.
 *
 * Opening a database recovers its WAL, which writes. So the files are copied to $TMPDIR (default
 * /var/tmp), opened there and unlinked. */
#ifndef COORD_STORAGE_INSPECT_H
#define COORD_STORAGE_INSPECT_H

#include "coordd/storage/checkpoint.h"

/* Both are owned, only for reading, and to be closed after a failure too. */
struct inspection {
    struct store *store;
    struct checkpoint *checkpoint;
};

/* STORE_LOCKED if a server runs in the directory. `locked`: the caller holds its lock. */
MUST_USE enum store_result inspection_open(const char *directory, bool locked,
                                           struct inspection *ret, char *why, size_t why_bytes);
void inspection_close(struct inspection *i);

#endif
