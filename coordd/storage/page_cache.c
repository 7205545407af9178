/* page_cache.c - see page_cache.h. POSIX_FADV_DONTNEED silently skips a page that is dirty, that a
 * process has mapped, or that a pipe or socket refers to. A sync cleans the first kind. A direct
 * write removes the others, so each page that stays is read and written back with O_DIRECT. */
#define _GNU_SOURCE
#include "coordd/storage/page_cache.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coordd/os/pending_io.h"
#include "coordd/storage/disk_vfs.h"
#include "coordd/storage/internal.h"
#include "libcoord/base/check.h"

enum {
    PIECE_BYTES = 2 * 1024 * 1024,
    PAGE_BYTES_MIN = 4096,
    PREFETCH_BYTES = 128 * 1024, /* Linux may shorten a larger request */
};

static size_t page_bytes(void)
{
    return (size_t)sysconf(_SC_PAGESIZE);
}

/* Returns a buffer of PIECE_BYTES that is aligned for direct I/O. */
static uint8_t *piece_new(void)
{
    uint8_t *piece = aligned_alloc(page_bytes(), PIECE_BYTES);

    CHECK(piece != NULL);
    return piece;
}

/* Returns false if the file system has no direct I/O. */
static bool set_direct(int fd, bool is_direct)
{
    return fcntl(fd, F_SETFL, is_direct ? O_DIRECT : 0) == 0;
}

/* Syncs the file, and asks the kernel to drop its pages even if that fails. Returns the errno of
 * the sync, or 0. */
static int sync_and_drop(int fd, off_t size)
{
    uint32_t io = pending_io_begin(IO_SYNC, (uint64_t)size);
    int error = fdatasync(fd) == 0 ? 0 : errno;

    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    pending_io_end(io);
    return error;
}

/* ---- pages that stay in the cache ---- */

static bool has_no_disk(int fd)
{
    struct statfs about;

    return fstatfs(fd, &about) == 0 && (about.f_type == TMPFS_MAGIC || about.f_type == RAMFS_MAGIC);
}

static bool survives_mincore;

/* Finds out whether mincore kills its caller. The child is cloned without flags, so it runs no fork
 * handlers, and its end sends no SIGCHLD. */
static void try_mincore_in_child(void)
{
    int status = -1;
    pid_t child = (pid_t)syscall(SYS_clone, 0L, 0L, 0L, 0L, 0L);

    if (child == 0) {
        (void)syscall(SYS_prctl, (long)PR_SET_DUMPABLE, 0L, 0L, 0L, 0L);
        (void)syscall(SYS_mincore, 0L, 0L, 0L);
        (void)syscall(SYS_exit_group, 0L);
    }
    while (child > 0 && waitpid(child, &status, __WALL) < 0 && errno == EINTR)
        continue;
    survives_mincore = status == 0;
}

/* systemd's SystemCallFilter=@system-service lacks mincore, and by default it kills the caller. */
static bool may_call_mincore(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    if (prctl(PR_GET_SECCOMP) <= 0)
        return true;
    CHECK(pthread_once(&once, try_mincore_in_child) == 0);
    return survives_mincore;
}

static atomic_bool was_mincore_refused;

bool page_cache_was_mincore_refused(void)
{
    return was_mincore_refused;
}

/* Returns whether any page of the piece is cached, or `if_unknown` if the kernel does not tell. */
static bool is_cached(int fd, off_t at, bool if_unknown)
{
    unsigned char pages[PIECE_BYTES / PAGE_BYTES_MIN] = {0};
    void *mapped = mmap(NULL, PIECE_BYTES, PROT_NONE, MAP_SHARED, fd, at);
    bool found = false;

    if (mapped == MAP_FAILED)
        return if_unknown;
    if (!may_call_mincore() || mincore(mapped, PIECE_BYTES, pages) != 0) {
        was_mincore_refused = true;
        found = if_unknown;
    }
    (void)munmap(mapped, PIECE_BYTES);
    for (size_t i = 0; i < sizeof pages; i++)
        found |= (pages[i] & 1) != 0;
    return found;
}

/* True if the free space is at least `size`, or unknown. On a file system with snapshots, each
 * rewritten block takes new space. */
static bool has_space_for_a_copy(int fd, off_t size)
{
    struct statvfs about;

    return fstatvfs(fd, &about) != 0 || (uint64_t)about.f_bavail * about.f_frsize >= (uint64_t)size;
}

/* Writes the same bytes that the disk has, so a power cut does no harm. Direct I/O needs whole
 * pages, so the file may end with zeros for a moment, which the readers of all files accept. */
static int rewrite_piece(int fd, off_t at, off_t size, uint8_t *piece)
{
    size_t length = size - at < PIECE_BYTES ? (size_t)(size - at) : PIECE_BYTES;
    size_t padded = (length + page_bytes() - 1) / page_bytes() * page_bytes();

    errno = EIO; /* for a short read */
    if (pread(fd, piece, padded, at) != (ssize_t)length)
        return errno;
    memset(piece + length, 0, padded - length);
    int error = pwrite(fd, piece, padded, at) < 0 ? errno : 0;
    if (padded != length && ftruncate(fd, size) != 0)
        return errno;
    return error;
}

static int evict_rest(int fd, off_t size)
{
    if (has_no_disk(fd) || !set_direct(fd, true))
        return 0;
    const bool may_rewrite_blindly = has_space_for_a_copy(fd, size);
    uint8_t *piece = piece_new();
    int error = 0;

    for (off_t at = 0; error == 0 && at < size; at += PIECE_BYTES) {
        uint32_t io = pending_io_begin(IO_WRITE, 0);

        if (is_cached(fd, at, may_rewrite_blindly))
            error = rewrite_piece(fd, at, size, piece);
        pending_io_end(io);
        /* A server must also start on a full disk, and where direct I/O is refused this late. */
        if (disk_is_full(error) || error == EINVAL)
            error = 0;
    }
    free(piece);
    return set_direct(fd, false) ? error : errno;
}

/* ---- whole files ---- */

/* Asks the kernel to read the whole file. SQLite reads single pages in the order of its keys, which
 * is slow on a cold cache. */
static void prefetch(int fd, off_t size)
{
    for (off_t at = 0; at < size; at += PREFETCH_BYTES) {
        uint32_t io = pending_io_begin(IO_READ, 0);

        (void)posix_fadvise(fd, at, PREFETCH_BYTES, POSIX_FADV_WILLNEED);
        pending_io_end(io);
    }
}

int page_cache_reload(int fd)
{
    struct stat about;

    if (fstat(fd, &about) != 0)
        return errno;
    if (about.st_size == 0)
        return 0;
    int error = sync_and_drop(fd, about.st_size);
    if (error != 0) /* Linux reports the failed write of an earlier process once */
        error = sync_and_drop(fd, about.st_size);
    if (error == 0)
        error = evict_rest(fd, about.st_size);
    if (error == 0)
        prefetch(fd, about.st_size);
    return error;
}

enum store_result page_cache_reload_path(const char *path, char *why, size_t why_bytes)
{
    int fd = open(path, O_RDWR | O_CLOEXEC);

    if (fd < 0)
        return errno == ENOENT ? STORE_OK : store_say_errno(why, why_bytes, "open", path);
    int error = page_cache_reload(fd);
    close(fd);
    if (error == 0)
        return STORE_OK;
    store_say(why, why_bytes, "cannot sync %s: %s", path, strerror(error));
    return STORE_FAILED; /* also for ENOSPC, because the sync may have lost data */
}

static int write_all(int fd, const uint8_t *bytes, size_t length)
{
    for (size_t done = 0; done < length;) {
        ssize_t written = write(fd, bytes + done, length - done);

        if (written < 0)
            return errno;
        done += (size_t)written;
    }
    return 0;
}

int page_cache_copy_from_disk(int from, int to)
{
    uint8_t *piece = piece_new();
    int error = 0;

    (void)sync_and_drop(from, 0); /* a disk that takes no writes may still be read */
    (void)set_direct(from, true);
    for (ssize_t got = 1; error == 0 && got > 0;) {
        got = read(from, piece, PIECE_BYTES);
        if (got < 0 && errno == EINVAL && set_direct(from, false))
            got = read(from, piece, PIECE_BYTES);
        error = got < 0 ? errno : write_all(to, piece, (size_t)got);
    }
    free(piece);
    return error;
}
