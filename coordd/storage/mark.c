/* mark.c - see mark.h. */
#define _GNU_SOURCE
#include "coordd/storage/mark.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "coordd/storage/internal.h"

bool mark_exists(const char *directory, const char *name)
{
    char path[STORE_PATH_BYTES];

    return directory_path(directory, name, path, NULL, 0) == STORE_OK && access(path, F_OK) == 0;
}

enum store_result mark_set(const char *directory, const char *name, char *why, size_t why_bytes)
{
    char path[STORE_PATH_BYTES];
    enum store_result r = directory_path(directory, name, path, why, why_bytes);

    if (r != STORE_OK)
        return r;
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (fd < 0)
        return errno == EEXIST ? STORE_OK : store_say_errno(why, why_bytes, "create", path);
    close(fd);
    return directory_sync(directory, why, why_bytes);
}

enum store_result mark_clear(const char *directory, const char *name, char *why, size_t why_bytes)
{
    char path[STORE_PATH_BYTES];
    enum store_result r = directory_path(directory, name, path, why, why_bytes);

    if (r != STORE_OK)
        return r;
    if (unlink(path) != 0)
        return errno == ENOENT ? STORE_OK : store_say_errno(why, why_bytes, "delete", path);
    return directory_sync(directory, why, why_bytes);
}
