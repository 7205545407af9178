/* positions_file.c - see positions_file.h. */
#define _GNU_SOURCE
#include "coordd/storage/positions_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coordd/os/pending_io.h"
#include "coordd/storage/internal.h"
#include "coordd/storage/page_cache.h"
#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"
#include "libcoord/base/units.h"

enum { CHECKED_BYTES = POSITIONS_FILE_BYTES - sizeof(uint64_t) };

/* Returns the file's birth time, or 0 if it is not known. That time survives renames and reboots,
 * and cp, tar and rsync cannot set it. Inode numbers would not do: they are reused, and some file
 * systems change them at a mount. */
static uint64_t stamp_of(int fd)
{
    struct statx s;

    if (statx(fd, "", AT_EMPTY_PATH, STATX_BTIME, &s) != 0 || (s.stx_mask & STATX_BTIME) == 0)
        return 0;
    return (uint64_t)s.stx_btime.tv_sec * NS_PER_S + s.stx_btime.tv_nsec;
}

static bool decode(const struct positions_file *f, struct slice sector, struct buffer *table,
                   bool *ret_copied)
{
    struct reader whole = reader_of(sector);
    struct slice checked = reader_bytes(&whole, CHECKED_BYTES);
    struct reader r = reader_of(checked);
    uint64_t checksum = reader_u64(&whole), stamp = reader_u64(&r);
    struct slice saved = reader_slice(&r);

    if (whole.failed || r.failed || checksum != hash_bytes(f->incarnation, checked))
        return false;
    buffer_put(table, saved.data, saved.length);
    *ret_copied = stamp != 0 && f->stamp != 0 && stamp != f->stamp;
    return true;
}

enum store_result positions_file_open(struct positions_file *f, const char *directory,
                                      uint64_t incarnation, struct buffer *table, bool *ret_copied,
                                      char *why, size_t why_bytes)
{
    char path[STORE_PATH_BYTES];
    uint8_t sector[POSITIONS_FILE_BYTES];
    ssize_t got;

    *f = (struct positions_file){.fd = -1, .incarnation = incarnation};
    if (directory_path(directory, POSITIONS_FILE, path, why, why_bytes) != STORE_OK)
        return STORE_FAILED;
    enum store_result r = page_cache_reload_path(path, why, why_bytes);
    if (r != STORE_OK)
        return r;
    f->fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (f->fd < 0)
        return store_say_errno(why, why_bytes, "open", path);
    f->stamp = stamp_of(f->fd);
    got = pread(f->fd, sector, sizeof sector, 0);
    if (got < 0)
        return store_say_errno(why, why_bytes, "read", path);
    if (decode(f, slice_of(sector, (size_t)got), table, ret_copied))
        return STORE_OK;
    *ret_copied = false;
    errno = positions_file_write(f, slice_of(NULL, 0));
    if (errno != 0)
        return store_say_errno(why, why_bytes, "write", path);
    return directory_sync(directory, why, why_bytes);
}

bool positions_file_peek(const char *directory, uint64_t incarnation, struct buffer *table)
{
    char path[STORE_PATH_BYTES], why[1];
    uint8_t sector[POSITIONS_FILE_BYTES];
    struct positions_file f = {.fd = -1, .incarnation = incarnation};
    bool is_copy = false;

    if (directory_path(directory, POSITIONS_FILE, path, why, sizeof why) == STORE_OK)
        f.fd = open(path, O_RDONLY | O_CLOEXEC);
    if (f.fd < 0)
        return false;
    f.stamp = stamp_of(f.fd);
    if (pread(f.fd, sector, sizeof sector, 0) == sizeof sector)
        (void)decode(&f, slice_of(sector, sizeof sector), table, &is_copy);
    positions_file_close(&f);
    return is_copy;
}

int positions_file_write(const struct positions_file *f, struct slice table)
{
    struct buffer b = BUFFER_INIT;
    ssize_t written;
    int error;

    CHECK(table.length <= POSITIONS_TABLE_BYTES_MAX);
    buffer_put_u64(&b, f->stamp);
    buffer_put_slice(&b, table);
    while (b.length < CHECKED_BYTES)
        buffer_put_u8(&b, 0);
    buffer_put_u64(&b, hash_bytes(f->incarnation, buffer_slice(&b)));
    uint32_t io = pending_io_begin(IO_WRITE, 0);
    written = pwrite(f->fd, b.data, b.length, 0);
    pending_io_end(io);
    error = written < 0 ? errno : ENOSPC;
    buffer_release(&b);
    return written == POSITIONS_FILE_BYTES ? 0 : error;
}

/* Drops the file's cached page after a failed sync, and writes its content again (page_cache.h).
 * The server keeps running after that failure, so this cannot wait for the next start. */
static void replace_cached_page(const struct positions_file *f)
{
    uint8_t sector[POSITIONS_FILE_BYTES];

    if (pread(f->fd, sector, sizeof sector, 0) == sizeof sector && page_cache_reload(f->fd) == 0)
        (void)!pwrite(f->fd, sector, sizeof sector, 0);
}

int positions_file_sync(const struct positions_file *f)
{
    uint32_t io = pending_io_begin(IO_SYNC, 0);
    int error = fdatasync(f->fd) == 0 ? 0 : errno;

    if (error != 0)
        replace_cached_page(f);
    pending_io_end(io);
    return error;
}

/* Fills and syncs a new file. It gets the owner of the old one, which matters if root runs a server
 * once. Returns 0 or an errno. */
static int fill(struct positions_file *draft, int old_fd, struct slice table)
{
    struct stat old;
    if (fstat(old_fd, &old) == 0)
        (void)!fchown(draft->fd, old.st_uid, old.st_gid);
    draft->stamp = stamp_of(draft->fd);
    int error = positions_file_write(draft, table);
    if (error != 0)
        return error;
    uint32_t io = pending_io_begin(IO_SYNC, 0);
    error = fsync(draft->fd) == 0 ? 0 : errno;
    pending_io_end(io);
    return error;
}

static bool is_at(int fd, const char *path)
{
    struct stat own, named;
    return fstat(fd, &own) == 0 && stat(path, &named) == 0 && own.st_dev == named.st_dev &&
           own.st_ino == named.st_ino;
}

enum store_result positions_file_renew(struct positions_file *f, const char *directory,
                                       struct slice table, char *why, size_t why_bytes)
{
    char path[STORE_PATH_BYTES], draft_path[STORE_PATH_BYTES];
    struct positions_file draft = {.incarnation = f->incarnation};
    if (directory_path(directory, POSITIONS_FILE, path, why, why_bytes) != STORE_OK ||
        directory_path(directory, POSITIONS_DRAFT, draft_path, why, why_bytes) != STORE_OK)
        return STORE_FAILED;
    if (!is_at(f->fd, path)) {
        store_say(why, why_bytes, "%.400s was deleted or replaced", path);
        return STORE_FAILED;
    }
    (void)unlink(draft_path);
    draft.fd = open(draft_path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    enum store_result r = draft.fd >= 0 && (errno = fill(&draft, f->fd, table)) == 0
                              ? directory_rename(draft_path, path, why, why_bytes)
                              : store_say_errno(why, why_bytes, "write", draft_path);
    if (r != STORE_OK) {
        positions_file_close(&draft);
        (void)unlink(draft_path);
        return r;
    }
    positions_file_close(f);
    *f = draft;
    return directory_sync(directory, why, why_bytes);
}

void positions_file_close(struct positions_file *f)
{
    if (f->fd >= 0)
        (void)close(f->fd);
    f->fd = -1;
}
