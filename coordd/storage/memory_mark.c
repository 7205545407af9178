/* memory_mark.c - see memory_mark.h. */
#define _GNU_SOURCE
#include "coordd/storage/memory_mark.h"

#include <fcntl.h>
#include <unistd.h>

#include "coordd/storage/internal.h"
#include "coordd/storage/stage.h"

#define MARK_FILE "memory"

static bool has(const char *directory, const char *name)
{
    char path[STORE_PATH_BYTES];

    return directory_path(directory, name, path, NULL, 0) == STORE_OK && access(path, F_OK) == 0;
}

bool memory_mark_exists(const char *directory)
{
    return has(directory, MARK_FILE);
}

bool memory_mark_has_member(const char *directory)
{
    return has(directory, "log.db") || stage_pending(directory);
}

enum store_result memory_mark_set(const char *directory, char *why, size_t why_bytes)
{
    char path[STORE_PATH_BYTES];
    enum store_result r = directory_path(directory, MARK_FILE, path, why, why_bytes);

    if (r == STORE_OK)
        r = stage_check_unused(directory, why, why_bytes);
    if (r == STORE_OK)
        r = directory_make(directory, why, why_bytes);
    if (r != STORE_OK)
        return r;
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0)
        return store_say_errno(why, why_bytes, "create", path);
    close(fd);
    return directory_sync(directory, why, why_bytes);
}

enum store_result memory_mark_clear(const char *directory, char *why, size_t why_bytes)
{
    int lock = -1;

    if (!memory_mark_exists(directory))
        return STORE_OK;
    enum store_result r = directory_lock(directory, &lock, why, why_bytes);

    if (r == STORE_OK)
        r = stage_delete(directory, MARK_FILE, why, why_bytes);
    if (lock >= 0)
        close(lock);
    return r;
}
