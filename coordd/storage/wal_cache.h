/* wal_cache.h - has Linux cache a WAL in single pages.
 *
 * Linux caches a file that was read or written in sequence in large folios. A commit then dirties a
 * whole folio, and iotop counts all of it, although the disk gets only the changed blocks. Pages
 * that are requested in advance are cached one by one. */
#ifndef COORD_STORAGE_WAL_CACHE_H
#define COORD_STORAGE_WAL_CACHE_H

#include <stdint.h>

/* Reads the first `bytes` of the database's WAL again in the background. The WAL must be synced.
 * This is only advice to the kernel, so it cannot fail. */
void wal_cache_in_pages(const char *database, uint64_t bytes);

#endif
