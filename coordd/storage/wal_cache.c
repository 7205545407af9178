/* wal_cache.c - see wal_cache.h. */
#define _GNU_SOURCE
#include "coordd/storage/wal_cache.h"

#include <fcntl.h>
#include <unistd.h>

#include "coordd/storage/internal.h"

enum { REQUEST_BYTES = 64 * 1024 }; /* the kernel shortens a request above its read-ahead limit */

void wal_cache_in_pages(const char *database, uint64_t bytes)
{
    char path[STORE_PATH_BYTES + sizeof "-wal"];

    store_say(path, sizeof path, "%s-wal", database);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    for (uint64_t at = 0; at < bytes; at += REQUEST_BYTES)
        (void)posix_fadvise(fd, (off_t)at, REQUEST_BYTES, POSIX_FADV_WILLNEED);
    (void)close(fd);
}
