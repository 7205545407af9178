/* epoch_file.c - see epoch_file.h. The first byte is the mark, and is outside the checksum. */
#define _GNU_SOURCE
#include "coordd/storage/epoch_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "coordd/storage/internal.h"
#include "coordd/storage/page_cache.h"
#include "libcoord/base/hash.h"

#define PREFIX "epoch-"

static void name_file(const char *directory, uint64_t epoch, char ret[STORE_PATH_BYTES])
{
    store_say(ret, STORE_PATH_BYTES, "%s/" PREFIX "%" PRIu64, directory, epoch);
}

static enum store_result put(const char *path, int flags, struct slice bytes, char *why,
                             size_t why_bytes)
{
    enum store_result r = STORE_OK;
    int fd = open(path, O_WRONLY | O_CLOEXEC | flags, 0600);

    if (fd < 0)
        return store_say_errno(why, why_bytes, "open", path);
    errno = ENOSPC; /* the cause that is reported for a short write */
    if (write(fd, bytes.data, bytes.length) != (ssize_t)bytes.length || fdatasync(fd) != 0)
        r = store_say_errno(why, why_bytes, "write", path);
    close(fd);
    return r;
}

enum store_result epoch_file_write(const char *directory, uint64_t epoch,
                                   const struct epoch_facts *facts, char *why, size_t why_bytes)
{
    char path[STORE_PATH_BYTES];
    struct buffer checked = BUFFER_INIT, all = BUFFER_INIT;
    enum store_result r = directory_make(directory, why, why_bytes);

    name_file(directory, epoch, path);
    buffer_put_u8(&checked, facts->founded);
    buffer_put_u32(&checked, facts->wait_ms);
    buffer_put_u64(&checked, facts->follows);
    for (uint32_t i = 0; i < facts->former_count; i++)
        buffer_put_slice(&checked, slice_of_string(facts->former[i]));
    buffer_put_u8(&all, (uint8_t)facts->mark);
    buffer_put_u64(&all, hash_bytes(epoch, buffer_slice(&checked)));
    buffer_put_slice(&all, buffer_slice(&checked));
    if (r == STORE_OK)
        r = put(path, O_CREAT | O_TRUNC, buffer_slice(&all), why, why_bytes);
    if (r != STORE_OK)
        (void)unlink(path);
    buffer_release(&checked);
    buffer_release(&all);
    return r == STORE_OK ? directory_sync(directory, why, why_bytes) : r;
}

enum store_result epoch_file_reload(const char *directory, uint64_t epoch, char *why,
                                    size_t why_bytes)
{
    char path[STORE_PATH_BYTES];

    name_file(directory, epoch, path);
    return page_cache_reload_path(path, why, why_bytes);
}

void epoch_file_read(const char *directory, uint64_t epoch, struct epoch_facts *ret)
{
    char path[STORE_PATH_BYTES];
    uint8_t bytes[2 * sizeof *ret] = {0};

    *ret = (struct epoch_facts){.mark = MARK_SERVED};
    name_file(directory, epoch, path);
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return;
    ssize_t length = read(fd, bytes, sizeof bytes);
    struct reader r = reader_of(slice_of(bytes, length < 0 ? 0 : (size_t)length));
    uint8_t mark = reader_u8(&r);
    uint64_t checksum = reader_u64(&r);
    struct slice checked = reader_slice(&r);

    close(fd);
    if (r.failed || mark > MARK_SERVED || checksum != hash_bytes(epoch, checked))
        return;
    r = reader_of(checked);
    ret->mark = (enum epoch_mark)mark;
    ret->founded = reader_u8(&r) != 0;
    ret->wait_ms = reader_u32(&r);
    ret->follows = reader_u64(&r);
    while (r.left > 0 && ret->former_count < CELL_MEMBERS_MAX) {
        struct slice address = reader_slice(&r);

        if (r.failed || address.length > CELL_ADDRESS_BYTES_MAX)
            break;
        memcpy(ret->former[ret->former_count++], address.data, address.length);
    }
}

enum store_result epoch_file_mark(const char *directory, uint64_t epoch, enum epoch_mark mark,
                                  char *why, size_t why_bytes)
{
    char path[STORE_PATH_BYTES];

    name_file(directory, epoch, path);
    return put(path, O_CREAT, slice_of(&(uint8_t){(uint8_t)mark}, 1), why, why_bytes);
}

void epoch_file_keep_only(const char *directory, uint64_t epoch)
{
    DIR *entries = opendir(directory);
    char *end;

    if (entries == NULL)
        return;
    for (const struct dirent *e; (e = readdir(entries)) != NULL;)
        if (strncmp(e->d_name, PREFIX, strlen(PREFIX)) == 0 &&
            strtoull(e->d_name + strlen(PREFIX), &end, 10) != epoch && *end == '\0')
            (void)unlinkat(dirfd(entries), e->d_name, 0);
    closedir(entries);
}
