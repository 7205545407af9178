/* memory_mark.c - see memory_mark.h. */
#define _GNU_SOURCE
#include "coordd/storage/memory_mark.h"

#include <unistd.h>

#include "coordd/storage/internal.h"
#include "coordd/storage/mark.h"
#include "coordd/storage/stage.h"

bool memory_mark_exists(const char *directory)
{
    return mark_exists(directory, MARK_MEMORY);
}

bool memory_mark_has_member(const char *directory)
{
    return mark_exists(directory, "log.db") || stage_pending(directory);
}

enum store_result memory_mark_set(const char *directory, char *why, size_t why_bytes)
{
    enum store_result r = stage_check_unused(directory, why, why_bytes);

    if (r == STORE_OK)
        r = directory_make(directory, why, why_bytes);
    return r == STORE_OK ? mark_set(directory, MARK_MEMORY, why, why_bytes) : r;
}

enum store_result memory_mark_clear(const char *directory, char *why, size_t why_bytes)
{
    int lock = -1;

    if (!memory_mark_exists(directory))
        return STORE_OK;
    enum store_result r = directory_lock(directory, &lock, why, why_bytes);

    if (r == STORE_OK)
        r = stage_delete(directory, MARK_MEMORY, why, why_bytes);
    if (lock >= 0)
        close(lock);
    return r;
}
