/* failing_disk.c - a library to preload, under which a disk fails for a while.
 *
 * COORD_FAILING_DISK names a file. While it is there, what it says goes wrong:
 *   read    state.db cannot be read behind its first page: EIO
 *   hang    fsync and fdatasync do not return
 *   slow    fsync and fdatasync take 150 ms
 *   crawl   ... take 3 s, or until the fault ends
 *   backup  writes behind the first MiB of a file named *.partial do not return
 *   quota   no file gets another block: EDQUOT
 * If COORD_FAILING_ONLY is set, this holds only for files whose path contains it. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    PAGE_BYTES = 4096,
    BLOCK_BYTES = 512,
    HALFWAY_BYTES = 1024 * 1024,
    LINK_BYTES = 64,
    WISH_BYTES = 16,
    SLOW_US = 150000,
    CRAWL_US = 3000000,
    HANG_POLL_US = 20000
};

static bool path_of(int fd, char path[PATH_MAX])
{
    char link[LINK_BYTES];
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    ssize_t length = readlink(link, path, PATH_MAX - 1);
    path[length < 0 ? 0 : length] = '\0';
    return length >= 0;
}

static bool wants(int fd, const char *fault)
{
    char path[PATH_MAX];
    const char *only = getenv("COORD_FAILING_ONLY");
    if (only != NULL && (!path_of(fd, path) || strstr(path, only) == NULL))
        return false;
    const char *name = getenv("COORD_FAILING_DISK");
    char wish[WISH_BYTES];
    int file = name == NULL ? -1 : open(name, O_RDONLY | O_CLOEXEC);
    ssize_t got = file < 0 ? -1 : read(file, wish, sizeof wish - 1);
    if (file >= 0)
        close(file);
    if (got <= 0)
        return false;
    wish[got] = '\0';
    return strcmp(wish, fault) == 0;
}

static bool is_named(int fd, const char *suffix)
{
    char path[PATH_MAX];
    return path_of(fd, path) && strlen(path) >= strlen(suffix) &&
           strcmp(path + strlen(path) - strlen(suffix), suffix) == 0;
}

/* Has the file no block for it? */
static bool grows(int fd, size_t bytes, off_t offset)
{
    struct stat found;
    return fstat(fd, &found) == 0 && offset + (off_t)bytes > (off_t)found.st_blocks * BLOCK_BYTES;
}

__attribute__((visibility("default"))) ssize_t pread64(int fd, void *to, size_t bytes, off_t offset)
{
    if (offset >= PAGE_BYTES && is_named(fd, "/state.db") && wants(fd, "read")) {
        errno = EIO;
        return -1;
    }
    ssize_t (*real)(int, void *, size_t, off_t) =
        (ssize_t(*)(int, void *, size_t, off_t))dlsym(RTLD_NEXT, "pread64");
    return real(fd, to, bytes, offset);
}

__attribute__((visibility("default"))) ssize_t pwrite64(int fd, const void *from, size_t bytes,
                                                        off_t offset)
{
    while (offset >= HALFWAY_BYTES && wants(fd, "backup") && is_named(fd, ".partial"))
        usleep(HANG_POLL_US);
    if (wants(fd, "quota") && grows(fd, bytes, offset)) {
        errno = EDQUOT;
        return -1;
    }
    ssize_t (*real)(int, const void *, size_t, off_t) =
        (ssize_t(*)(int, const void *, size_t, off_t))dlsym(RTLD_NEXT, "pwrite64");
    return real(fd, from, bytes, offset);
}

__attribute__((visibility("default"))) int fallocate(int fd, int mode, off_t offset, off_t bytes)
{
    if (wants(fd, "quota")) {
        errno = EDQUOT;
        return -1;
    }
    int (*real)(int, int, off_t, off_t) =
        (int (*)(int, int, off_t, off_t))dlsym(RTLD_NEXT, "fallocate");
    return real(fd, mode, offset, bytes);
}

static int sync_after_hang(int fd, const char *function)
{
    while (wants(fd, "hang"))
        usleep(HANG_POLL_US);
    for (int us = 0; us < CRAWL_US && wants(fd, "crawl"); us += HANG_POLL_US)
        usleep(HANG_POLL_US);
    if (wants(fd, "slow"))
        usleep(SLOW_US);
    int (*real)(int) = (int (*)(int))dlsym(RTLD_NEXT, function);
    return real(fd);
}

__attribute__((visibility("default"))) int fsync(int fd)
{
    return sync_after_hang(fd, "fsync");
}

__attribute__((visibility("default"))) int fdatasync(int fd)
{
    return sync_after_hang(fd, "fdatasync");
}
