/* page_cache.h - reads what the disk has, where Linux's page cache may have something else.
 *
 * After a failed write, Linux keeps the page in its cache and marks it clean. Writing that page
 * again is not enough. If the failed write went to a new block, ext4 leaves the block marked as
 * unwritten, so later writes and syncs succeed, and the block reads as zeros after the next mount.
 * Only removing the page from the cache ends that state. Design: docs/internals/storage-format.md.
 *
 * Invariant: a start removes a file's cached pages before it relies on the file's content. */
#ifndef COORD_STORAGE_PAGE_CACHE_H
#define COORD_STORAGE_PAGE_CACHE_H

#include "coordd/storage/store.h"

/* Syncs the file, and replaces its cached pages with those of the disk. `fd` is open for reading
 * and writing, and nobody else may write the file meanwhile. Returns 0 or an errno. */
MUST_USE int page_cache_reload(int fd);
/* Does the same for a path. A missing file is no error. Like any close of a file, this releases
 * the POSIX locks that the process has on it. */
MUST_USE enum store_result page_cache_reload_path(const char *path, char *why, size_t why_bytes);
/* Returns whether a reload in this process was refused mincore, which tells what is cached. Such a
 * reload rewrites the whole file, or nothing if the free space is less than the file's size. */
bool page_cache_was_mincore_refused(void);
/* Appends what the disk has of the file `from` to `to`. It needs no right to write `from`. Returns
 * 0 or an errno. */
MUST_USE int page_cache_copy_from_disk(int from, int to);

#endif
