/* spool.c - see spool.h. */
#define _GNU_SOURCE
#include "coordd/admin/spool.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "libcoord/base/plain_backup.h"
#include "libcoord/system/ending.h"

static const int endings[] = {SIGINT, SIGTERM, SIGHUP};
enum { ENDINGS_COUNT = sizeof endings / sizeof endings[0], PIECE_BYTES = 64 << 10 };

static char copy_path[PATH_MAX]; /* for the signal handler */

static void on_ending(int number)
{
    (void)unlink(copy_path);
    ending_by_signal(number);
}

/* Copies the input. It stops after the first piece if that has a wrong magic number, because that
 * piece suffices to refuse the file. */
static bool copy(int from, int to)
{
    static const char magic[] = "SQLite format 3";
    char piece[PIECE_BYTES];
    for (bool is_first = true;; is_first = false) {
        (void)poll(&(struct pollfd){.fd = from, .events = POLLIN}, 1, -1);
        ssize_t got = read(from, piece, sizeof piece);
        if (got <= 0)
            return got == 0;
        for (ssize_t done = 0, wrote; done < got; done += wrote)
            if ((wrote = write(to, piece + done, (size_t)(got - done))) < 0)
                return false;
        if (is_first && (size_t)got >= sizeof magic && memcmp(piece, magic, sizeof magic) != 0 &&
            memcmp(piece, PLAIN_BACKUP_MAGIC, sizeof magic) != 0)
            return true;
    }
}

static enum store_result open_copy(int from, struct backup_file **ret, char *why, size_t why_bytes)
{
    const char *directory = getenv("TMPDIR");
    if (directory == NULL || directory[0] == '\0')
        directory = "/tmp";
    (void)snprintf(copy_path, sizeof copy_path, "%s/.coordd-XXXXXX", directory);
    const struct sigaction deleting = {.sa_handler = on_ending};
    struct sigaction before[ENDINGS_COUNT];
    for (size_t i = 0; i < ENDINGS_COUNT; i++)
        if (sigaction(endings[i], NULL, &before[i]) == 0 && before[i].sa_handler != SIG_IGN)
            (void)sigaction(endings[i], &deleting, NULL);
    enum store_result r;
    int to = mkostemp(copy_path, O_CLOEXEC);
    if (to >= 0 && copy(from, to)) {
        r = backup_file_open(copy_path, ret, why, why_bytes);
    } else {
        r = errno == ENOSPC || errno == EDQUOT ? STORE_FULL : to < 0 ? STORE_DENIED : STORE_FAILED;
        (void)snprintf(why, why_bytes, "cannot copy it to %.100s ($TMPDIR): %s", directory,
                       strerror(errno));
    }
    if (to >= 0) {
        (void)unlink(copy_path);
        (void)close(to);
    }
    for (size_t i = 0; i < ENDINGS_COUNT; i++)
        (void)sigaction(endings[i], &before[i], NULL);
    return r;
}

enum store_result spool_open_backup(const char *name, struct backup_file **ret, char *why,
                                    size_t why_bytes)
{
    struct stat found, input;
    if (strcmp(name, "-") == 0)
        return open_copy(STDIN_FILENO, ret, why, why_bytes);
    /* A path such as /dev/fd/3 can lead to a file that has no name any more. */
    if (stat(name, &found) != 0 || !(S_ISFIFO(found.st_mode) || S_ISSOCK(found.st_mode) ||
                                     (S_ISREG(found.st_mode) && found.st_nlink == 0)))
        return backup_file_open(name, ret, why, why_bytes);
    if (fstat(STDIN_FILENO, &input) == 0 && input.st_dev == found.st_dev &&
        input.st_ino == found.st_ino)
        return open_copy(STDIN_FILENO, ret, why, why_bytes);
    int from = open(name, O_RDONLY | O_CLOEXEC);
    if (from < 0) {
        (void)snprintf(why, why_bytes, "cannot open the pipe: %s", strerror(errno));
        return STORE_FAILED;
    }
    enum store_result r = open_copy(from, ret, why, why_bytes);
    (void)close(from);
    return r;
}
