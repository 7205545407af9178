/* inspect.h - opens the databases of a stopped member without changing its directory.
 *
 * Opening a database recovers its WAL, which writes. So the files are copied to $TMPDIR (default
 * /var/tmp), opened there and unlinked. */
#ifndef COORD_STORAGE_INSPECT_H
#define COORD_STORAGE_INSPECT_H

#include "coordd/storage/checkpoint.h"

/* The two opened databases. Both are owned and only for reading. Close them even after
 * inspection_open has failed. */
struct inspection {
    struct store *store;
    struct checkpoint *checkpoint;
};

/* Opens copies of the directory's databases. Returns STORE_LOCKED if a server runs in the
 * directory, or a replacement of its files is pending (stage.h). `locked` says that the caller
 * holds the directory's lock. */
MUST_USE enum store_result inspection_open(const char *directory, bool locked,
                                           struct inspection *ret, char *why, size_t why_bytes);
void inspection_close(struct inspection *i);

#endif
