/* joining.c - see joining.h. The file holds the incarnation and its checksum. */
#define _GNU_SOURCE
#include "coordd/storage/joining.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "coordd/storage/access.h"
#include "coordd/storage/internal.h"
#include "coordd/storage/page_cache.h"
#include "coordd/storage/stage.h"
#include "libcoord/base/hash.h"

enum { CONTENT_BYTES = 16 };

static void cut_last_name(char *path)
{
    char *slash = strrchr(path, '/');

    *(slash == NULL ? path : slash) = '\0';
}

static size_t existing_length(const char *directory)
{
    char path[STORE_PATH_BYTES];

    snprintf(path, sizeof path, "%s", directory);
    while (path[0] != '\0' && !directory_has(path))
        cut_last_name(path);
    return strlen(path);
}

static enum store_result check_unused(const char *directory, char *why, size_t why_bytes)
{
    static const char *const names[] = {"log.db", STORE_LOG_REPAIRED, "state.db"};
    char path[STORE_PATH_BYTES];
    enum store_result r = STORE_OK;

    for (size_t i = 0; r == STORE_OK && i < sizeof names / sizeof names[0]; i++) {
        r = directory_path(directory, names[i], path, why, why_bytes);
        if (r == STORE_OK && access(path, F_OK) == 0) {
            store_say(why, why_bytes, "%s exists; a new member needs an empty directory", path);
            r = STORE_EXISTS;
        }
    }
    return r == STORE_OK && stage_pending(directory) ? stage_check_unused(directory, why, why_bytes)
                                                     : r;
}

static void read_incarnation(struct joining *j)
{
    uint8_t content[CONTENT_BYTES];
    struct reader r = reader_of(slice_of(content, sizeof content));

    if (pread(j->file, content, sizeof content, 0) != CONTENT_BYTES)
        return;
    uint64_t stored = reader_u64(&r);
    j->resumed = reader_u64(&r) == hash_bytes(0, slice_of(content, sizeof stored));
    if (j->resumed)
        j->incarnation = stored;
}

static bool write_incarnation(const struct joining *j)
{
    struct buffer b = BUFFER_INIT;

    buffer_put_u64(&b, j->incarnation);
    buffer_put_u64(&b, hash_bytes(0, buffer_slice(&b)));
    bool written = pwrite(j->file, b.data, b.length, 0) == CONTENT_BYTES && fsync(j->file) == 0;
    buffer_release(&b);
    return written;
}

static enum store_result prepare_file(struct joining *j, uint64_t space_bytes, char *why,
                                      size_t why_bytes)
{
    char path[STORE_PATH_BYTES];
    enum store_result r = directory_path(j->directory, JOINING_FILE, path, why, why_bytes);

    if (r == STORE_OK)
        r = page_cache_reload_path(path, why, why_bytes);
    if (r != STORE_OK)
        return r;
    j->resumed = directory_has(path);
    j->file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (j->file < 0)
        return store_say_errno(why, why_bytes, "open", path);
    read_incarnation(j);
    errno = posix_fallocate(j->file, 0, (off_t)space_bytes);
    if (errno != 0)
        return store_say_errno(why, why_bytes, "reserve space for the log in", j->directory);
    if (!write_incarnation(j))
        return store_say_errno(why, why_bytes, "write", path);
    return directory_sync(j->directory, why, why_bytes);
}

enum store_result joining_begin(struct joining *j, const char *directory, uint64_t incarnation,
                                uint64_t space_bytes, char *why, size_t why_bytes)
{
    enum store_result r = access_check(directory, why, why_bytes);

    *j = (struct joining){.directory = directory,
                          .incarnation = incarnation,
                          .lock = -1,
                          .file = -1,
                          .existing = existing_length(directory)};
    if (r == STORE_OK)
        r = check_unused(directory, why, why_bytes);
    if (r == STORE_OK)
        r = directory_make(directory, why, why_bytes);
    if (r == STORE_OK)
        r = directory_lock(directory, &j->lock, why, why_bytes);
    if (r == STORE_OK)
        r = prepare_file(j, space_bytes != 0 ? space_bytes : STORE_WAL_BYTES, why, why_bytes);
    if (r != STORE_OK)
        joining_undo(j);
    return r;
}

void joining_end(struct joining *j)
{
    if (j->file >= 0) {
        (void)!ftruncate(j->file, CONTENT_BYTES); /* a failure only costs space */
        close(j->file);
    }
    if (j->lock >= 0)
        close(j->lock);
    j->file = j->lock = -1;
}

static enum store_result remove_file(const char *directory, const char *name, char *why,
                                     size_t why_bytes)
{
    char path[STORE_PATH_BYTES];
    enum store_result r = directory_path(directory, name, path, why, why_bytes);

    return r == STORE_OK && directory_has(path) ? directory_remove(path, why, why_bytes) : r;
}

void joining_undo(struct joining *j)
{
    char path[STORE_PATH_BYTES];

    if (j->lock >= 0 && !j->resumed) {
        (void)remove_file(j->directory, JOINING_FILE, NULL, 0);
        (void)remove_file(j->directory, "lock", NULL, 0);
    }
    joining_end(j);
    snprintf(path, sizeof path, "%s", j->directory);
    for (; strlen(path) > j->existing; cut_last_name(path))
        (void)rmdir(path);
}

enum store_result joining_forget(const char *directory, char *why, size_t why_bytes)
{
    return remove_file(directory, JOINING_FILE, why, why_bytes);
}
