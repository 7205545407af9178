/* new_file.c - see new_file.h. */
#define _GNU_SOURCE
#include "tools/coordctl/new_file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/coordctl/memory.h"
#include "tools/coordctl/text.h"

static char temporary[PATH_MAX + 32]; /* for the signal handler */

static void delete_and_end(int number)
{
    (void)unlink(temporary);
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

static void handle_signals(void)
{
    static const int ending[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE};
    struct sigaction now;
    for (size_t i = 0; i < sizeof ending / sizeof ending[0]; i++)
        if (sigaction(ending[i], NULL, &now) == 0 && now.sa_handler != SIG_IGN)
            (void)signal(ending[i], delete_and_end);
    (void)signal(SIGXFSZ, SIG_IGN); /* a file size limit makes the write fail instead */
}

/* The rename would replace a device or a pipe, not write to it. */
static bool names_regular_file(const char *path)
{
    struct stat found;
    if (path[0] == '\0' || strcmp(path, "-") == 0 || path[strlen(path) - 1] == '/')
        return false;
    return stat(path, &found) != 0 || S_ISREG(found.st_mode);
}

bool new_file_check_name(const char *path)
{
    if (names_regular_file(path))
        return true;
    text_message("'%s': FILE must be a regular file, not a directory, device or pipe", path);
    return false;
}

int new_file_begin(struct new_file *f, const char *path)
{
    *f = (struct new_file){.path = realpath(path, NULL), .fd = -1, .directory_fd = -1};
    if (f->path == NULL && errno != ENOENT)
        return errno;
    if (f->path == NULL)
        f->path = memory_join(path, "", "");
    char *copy = memory_join(f->path, "", "");
    const char *directory = dirname(copy);
    (void)snprintf(temporary, sizeof temporary, "%s/.coordctl-XXXXXX", directory);
    handle_signals();
    f->directory_fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (f->directory_fd >= 0)
        f->fd = mkostemp(temporary, O_CLOEXEC);
    int error = f->fd < 0 ? errno : 0;
    free(copy);
    return error;
}

int new_file_write(struct new_file *f, uint64_t offset, const void *data, size_t length)
{
    if (offset == 0 && ftruncate(f->fd, 0) != 0)
        return errno;
    for (size_t done = 0; done < length;) {
        ssize_t written =
            pwrite(f->fd, (const char *)data + done, length - done, (off_t)(offset + done));
        if (written < 0)
            return errno;
        done += (size_t)written;
    }
    return 0;
}

int new_file_commit(struct new_file *f)
{
    if (fsync(f->fd) != 0 || rename(temporary, f->path) != 0)
        return errno;
    /* Some network file systems cannot sync a directory. */
    return fsync(f->directory_fd) == 0 || errno == EINVAL ? 0 : errno;
}

void new_file_release(struct new_file *f)
{
    if (f->fd >= 0) {
        (void)unlink(temporary);
        (void)close(f->fd);
    }
    if (f->directory_fd >= 0)
        (void)close(f->directory_fd);
    free(f->path);
}
