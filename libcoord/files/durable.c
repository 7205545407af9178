/* durable.c - see durable.h. */
#define _GNU_SOURCE
#include "libcoord/files/durable.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* Writes the path of `name` in the directory that has `path`. */
static bool beside(const char *path, const char *name, char ret[PATH_MAX])
{
    char copy[PATH_MAX];
    if (snprintf(copy, sizeof copy, "%s", path) < PATH_MAX &&
        snprintf(ret, PATH_MAX, "%s/%s", dirname(copy), name) < PATH_MAX)
        return true;
    errno = ENAMETOOLONG;
    return false;
}

/* Returns `ok`, and keeps errno. */
static bool close_with(int fd, bool ok)
{
    const int error = errno;
    (void)close(fd);
    errno = error;
    return ok;
}

bool durable_sync(int fd)
{
    return fsync(fd) == 0 || errno == EINVAL;
}

bool durable_sync_name(int at, const char *path)
{
    char parent[PATH_MAX];
    const int fd =
        beside(path, ".", parent) ? openat(at, parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    return fd >= 0 && close_with(fd, durable_sync(fd));
}

bool durable_rename(int at, const char *draft, const char *path)
{
    return renameat(at, draft, at, path) == 0 && durable_sync_name(at, path);
}

bool durable_write(const char *path, mode_t mode, const char *text)
{
    char draft[PATH_MAX];
    const int fd = beside(path, ".draft-XXXXXX", draft) ? mkostemp(draft, O_CLOEXEC) : -1;
    if (fd < 0)
        return false;
    const bool ok = fchmod(fd, mode) == 0 && dprintf(fd, "%s", text) >= 0 && fsync(fd) == 0 &&
                    durable_rename(AT_FDCWD, draft, path);
    const int error = errno;
    if (!ok)
        (void)unlink(draft);
    errno = error;
    return close_with(fd, ok);
}
