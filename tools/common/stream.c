/* stream.c - see stream.h. */
#define _GNU_SOURCE
#include "tools/common/stream.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/common/memory.h"
#include "tools/common/units.h"

enum { LINKS_MAX = 40, NO_DESCRIPTOR = -1, FOREIGN_DESCRIPTOR = -2 };

static bool resolves_to(const char *link, const char *path)
{
    char real[PATH_MAX];
    return realpath(link, real) != NULL && strcmp(real, path) == 0;
}

/* N for /proc/PID/fd/N of this process. `path` contains a slash. */
static int descriptor_at(const char *path)
{
    const char *name = strrchr(path, '/') + 1;
    uint64_t number;
    if (!units_parse_u64(name, &number) || number > INT_MAX)
        return NO_DESCRIPTOR;
    char real[PATH_MAX], *directory = memory_copy(path, (size_t)(name - path));
    bool lists_descriptors = realpath(directory, real) != NULL &&
                             strncmp(real, "/proc/", strlen("/proc/")) == 0 &&
                             strcmp(strrchr(real, '/'), "/fd") == 0;
    free(directory);
    if (!lists_descriptors)
        return NO_DESCRIPTOR;
    return resolves_to("/proc/self/fd", real) || resolves_to("/proc/thread-self/fd", real)
               ? (int)number
               : FOREIGN_DESCRIPTOR;
}

char *stream_follow_links(const char *name)
{
    char *path = memory_join(name[0] == '/' ? "" : "./", name, ""), to[PATH_MAX];
    for (int i = 0; i < LINKS_MAX && descriptor_at(path) == NO_DESCRIPTOR; i++) {
        ssize_t length = readlink(path, to, sizeof(to) - 1);
        if (length <= 0)
            break;
        to[length] = '\0';
        strrchr(path, '/')[1] = '\0';
        char *next = memory_join(to[0] == '/' ? "" : path, to, "");
        free(path);
        path = next;
    }
    return path;
}

static int descriptor_of(const char *name, int standard)
{
    if (strcmp(name, "-") == 0)
        return standard;
    char *path = stream_follow_links(name);
    int fd = descriptor_at(path);
    free(path);
    return fd;
}

bool stream_is_named(const char *name)
{
    struct stat s;
    return descriptor_of(name, STDOUT_FILENO) != NO_DESCRIPTOR ||
           (stat(name, &s) == 0 && !S_ISREG(s.st_mode) && !S_ISDIR(s.st_mode));
}

bool stream_is_inherited(const char *name)
{
    return descriptor_of(name, STDOUT_FILENO) >= 0;
}

bool stream_is_standard_output(const char *name)
{
    struct stat s, out;
    return strcmp(name, "-") == 0 ||
           (stream_is_named(name) && stat(name, &s) == 0 && fstat(STDOUT_FILENO, &out) == 0 &&
            s.st_dev == out.st_dev && s.st_ino == out.st_ino);
}

/* A descriptor is duplicated: opening its name would lose the position, and fails for a socket. */
static int open_name(const char *name, int standard, int flags)
{
    int fd = descriptor_of(name, standard);
    if (fd < 0)
        return open(name, flags | O_NOCTTY | O_CLOEXEC);
    /* No inherited descriptor is close-on-exec. It would be our own, such as a connection. */
    int access = fcntl(fd, F_GETFL) & O_ACCMODE;
    if (fcntl(fd, F_GETFD) == 0 && (access == O_RDWR || access == (flags & O_ACCMODE)))
        return fcntl(fd, F_DUPFD_CLOEXEC, 0);
    errno = EBADF;
    return -1;
}

int stream_open_input(const char *name)
{
    return open_name(name, STDIN_FILENO, O_RDONLY);
}

int stream_open_output(const char *name)
{
    return open_name(name, STDOUT_FILENO, O_WRONLY | O_APPEND);
}

static bool becomes_ready(int fd, short events)
{
    return errno == EAGAIN && poll(&(struct pollfd){.fd = fd, .events = events}, 1, -1) > 0;
}

ptrdiff_t stream_read(int fd, void *data, size_t length)
{
    ssize_t got;
    do
        got = read(fd, data, length);
    while (got < 0 && becomes_ready(fd, POLLIN));
    return got;
}

bool stream_write(int fd, const void *data, size_t length)
{
    for (size_t done = 0; done < length;) {
        ssize_t wrote = write(fd, (const char *)data + done, length - done);
        if (wrote < 0 && !becomes_ready(fd, POLLOUT))
            return false;
        done += wrote > 0 ? (size_t)wrote : 0;
    }
    return true;
}
