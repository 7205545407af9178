/* audit_file.c - see audit_file.h. */
#define _GNU_SOURCE
#include "coordd/host/audit_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { NAME_BYTES = PATH_MAX + 64 };

static const char *name_of(const char *path, int age, char out[NAME_BYTES])
{
    if (age == 0)
        (void)snprintf(out, NAME_BYTES, "%s", path);
    else
        (void)snprintf(out, NAME_BYTES, "%s.%d", path, age);
    return out;
}

static int open_current(const char *path)
{
    return open(path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC | O_NONBLOCK, 0600);
}

int audit_file_sync(const char *path)
{
    int fd = open_current(path);
    if (fd < 0)
        return errno;
    int error = fdatasync(fd) == 0 ? 0 : errno;
    (void)close(fd);
    return error;
}

static int rotate(const char *path)
{
    char from[NAME_BYTES], to[NAME_BYTES];
    int error = audit_file_sync(path);
    for (int age = AUDIT_FILES - 1; age > 0 && error == 0; age--) {
        if (rename(name_of(path, age - 1, from), name_of(path, age, to)) != 0 && errno != ENOENT)
            error = errno;
    }
    return error;
}

/* Returns the length of the whole lines within the first `bytes`. */
static size_t whole_lines(const struct buffer *lines, size_t bytes)
{
    const uint8_t *last = memrchr(lines->data, '\n', bytes < lines->length ? bytes : lines->length);
    return last == NULL ? 0 : (size_t)(last - lines->data) + 1;
}

/* Writes the lines that fit into the file. */
static int fill(int fd, size_t file_bytes_max, struct buffer *lines)
{
    char last = '\n';
    off_t size = lseek(fd, 0, SEEK_END);
    if (size < 0 || (size > 0 && pread(fd, &last, 1, size - 1) < 0))
        return errno;
    /* A power failure or a full disk may have left half a line. */
    if (last != '\n' && write(fd, "\n", 1) < 0)
        return errno;
    size_t used = (size_t)size + (last != '\n');
    size_t length = used < file_bytes_max ? whole_lines(lines, file_bytes_max - used) : 0;
    ssize_t written = write(fd, lines->data, length);
    if (written < 0)
        return errno;
    size_t done = whole_lines(lines, (size_t)written);
    lines->length -= done;
    memmove(lines->data, lines->data + done, lines->length);
    return done == length ? 0 : ENOSPC;
}

int audit_file_append(const char *path, size_t file_bytes_max, struct buffer *lines)
{
    int error = 0;
    while (error == 0 && lines->length > 0) {
        int fd = open_current(path);
        if (fd < 0)
            return errno;
        error = fill(fd, file_bytes_max, lines);
        (void)close(fd);
        if (error == 0 && lines->length > 0)
            error = rotate(path);
    }
    return error;
}
