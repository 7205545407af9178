/* new_file.c - see new_file.h. */
#define _GNU_SOURCE
#include "tools/coordctl/cli/new_file.h"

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

#include "libcoord/files/durable.h"
#include "libcoord/system/ending.h"
#include "tools/common/memory.h"
#include "tools/common/stream.h"
#include "tools/common/text.h"

static char temporary[PATH_MAX + 32]; /* for the signal handler */

static void delete_and_end(int number)
{
    (void)unlink(temporary);
    ending_by_signal(number);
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

bool new_file_check_name(const char *name)
{
    struct stat found;
    if (name[0] != '\0' && name[strlen(name) - 1] != '/' &&
        (strcmp(name, "-") == 0 || stat(name, &found) != 0 || !S_ISDIR(found.st_mode)))
        return true;
    text_message("'%s': FILE must be a file, a pipe or -, not a directory", name);
    return false;
}

static int create_temporary(struct new_file *f, const char *directory)
{
    (void)snprintf(temporary, sizeof temporary, "%s/.coordctl-XXXXXX", directory);
    handle_signals();
    f->fd = mkostemp(temporary, O_CLOEXEC);
    return f->fd < 0 ? errno : 0;
}

int new_file_begin(struct new_file *f, const char *name)
{
    struct stat found;
    *f = (struct new_file){.fd = -1, .stream = -1};
    if (stream_is_named(name)) {
        f->fd = stream_open_output(name);
        return f->fd < 0 ? errno : 0;
    }
    if (stat(name, &found) != 0 && errno != ENOENT)
        return errno;
    f->path = stream_follow_links(name);
    char *copy = memory_join(f->path, "", "");
    const char *directory = dirname(copy);
    /* The commit must be able to open the directory, in order to sync it. */
    int error = access(directory, R_OK) != 0 ? errno : create_temporary(f, directory);
    free(copy);
    return error;
}

int new_file_hold_back(struct new_file *f)
{
    if (f->path != NULL)
        return 0;
    const char *directory = getenv("TMPDIR");
    f->stream = f->fd;
    int error = create_temporary(f, directory != NULL && directory[0] != '\0' ? directory : "/tmp");
    return error != 0 || unlink(temporary) == 0 ? error : errno;
}

int new_file_rewind(struct new_file *f)
{
    return ftruncate(f->fd, 0) == 0 && lseek(f->fd, 0, SEEK_SET) == 0 ? 0 : errno;
}

int new_file_write(struct new_file *f, const void *data, size_t length)
{
    return stream_write(f->fd, data, length) ? 0 : errno;
}

static int pass_on(struct new_file *f)
{
    char piece[64 << 10];
    int held = f->fd, error = 0;
    f->fd = f->stream;
    f->stream = -1;
    ssize_t got = 1;
    for (off_t at = 0; error == 0 && got > 0; at += got) {
        got = pread(held, piece, sizeof piece, at);
        error = got < 0 ? errno : new_file_write(f, piece, (size_t)got);
    }
    (void)close(held);
    return error;
}

int new_file_commit(struct new_file *f)
{
    if (f->path == NULL) {
        int error = f->stream >= 0 ? pass_on(f) : 0;
        return error != 0 || durable_sync(f->fd) ? error : errno;
    }
    return fsync(f->fd) == 0 && durable_rename(AT_FDCWD, temporary, f->path) ? 0 : errno;
}

void new_file_release(struct new_file *f)
{
    const int fds[] = {f->fd, f->stream};
    if (f->path != NULL && f->fd >= 0)
        (void)unlink(temporary);
    for (size_t i = 0; i < sizeof fds / sizeof fds[0]; i++)
        if (fds[i] >= 0)
            (void)close(fds[i]);
    free(f->path);
}
