/* access.c - see access.h. No file is opened here: closing a descriptor of a database would
 * release SQLite's POSIX locks on it. */
#define _GNU_SOURCE
#include "coordd/storage/access.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coordd/os/pending_io.h"
#include "coordd/storage/internal.h"
#include "coordd/storage/joining.h"
#include "coordd/storage/mark.h"
#include "coordd/storage/positions_file.h"
#include "coordd/storage/reserve.h"

static enum store_result check_path(const char *path, int mode, char *why, size_t why_bytes)
{
    struct stat found;

    if (faccessat(AT_FDCWD, path, mode, AT_EACCESS) == 0 || errno != EACCES)
        return STORE_OK;
    if (stat(path, &found) != 0)
        store_say(why, why_bytes, "uid %u may not enter a parent directory of %s", geteuid(), path);
    else if ((mode & X_OK) != 0 && !S_ISDIR(found.st_mode))
        return STORE_OK; /* the caller fails with ENOTDIR, which is the better message */
    else
        store_say(why, why_bytes, "uid %u may not read and write %s (owner uid %u, mode %04o): %s",
                  geteuid(), path, found.st_uid, found.st_mode & ALLPERMS,
                  found.st_uid == geteuid() ? "change the mode with chmod"
                                            : "run coordd as the owner, or chown -R the directory");
    return STORE_DENIED;
}

enum store_result access_check(const char *directory, char *why, size_t why_bytes)
{
    static const char *const needed[] = {"log.db",       "log.db-wal", "state.db",
                                         "state.db-wal", "lock",       POSITIONS_FILE};
    char path[STORE_PATH_BYTES];
    uint32_t io = pending_io_begin(IO_METADATA, 0);
    enum store_result r = check_path(directory, R_OK | W_OK | X_OK, why, why_bytes);

    for (size_t i = 0; r == STORE_OK && i < sizeof needed / sizeof needed[0]; i++) {
        r = directory_path(directory, needed[i], path, why, why_bytes);
        if (r == STORE_OK)
            r = check_path(path, R_OK | W_OK, why, why_bytes);
    }
    pending_io_end(io);
    return r;
}

static bool matches_any(const char *name, const char *const *patterns)
{
    for (; *patterns != NULL; patterns++)
        if (fnmatch(*patterns, name, 0) == 0)
            return true;
    return false;
}

/* Removes the permissions of group and others from a file or a directory. Symbolic links are not
 * followed. An empty file shows nothing, and may be one that root has written for the server. */
static bool restrict_entry(int directory, const char *name, bool *ret_is_directory)
{
    const mode_t others = S_IRWXG | S_IRWXO;
    struct stat found;

    if (fstatat(directory, name, &found, AT_SYMLINK_NOFOLLOW) != 0)
        return errno == ENOENT;
    *ret_is_directory = S_ISDIR(found.st_mode);
    return (!S_ISREG(found.st_mode) && !*ret_is_directory) || (found.st_mode & others) == 0 ||
           fchmodat(directory, name, found.st_mode & ALLPERMS & ~others, 0) == 0 ||
           (!*ret_is_directory && found.st_size == 0);
}

/* Restricts an entry, and what it contains down to `depth` further levels. */
/* NOLINTNEXTLINE(misc-no-recursion): `depth` bounds it */
static bool restrict_tree(int directory, const char *name, int depth)
{
    bool is_directory = false, done = restrict_entry(directory, name, &is_directory);

    if (!done || !is_directory || depth == 0)
        return done;
    int fd = openat(directory, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *listing = fd < 0 ? NULL : fdopendir(fd);

    if (listing == NULL)
        return true; /* others cannot enter it any more */
    for (const struct dirent *entry; (entry = readdir(listing)) != NULL;)
        if (entry->d_name[0] != '.')
            (void)restrict_tree(fd, entry->d_name, depth - 1);
    (void)closedir(listing);
    return true;
}

bool access_restrict_file(const char *path)
{
    bool is_directory;

    return restrict_entry(AT_FDCWD, path, &is_directory);
}

bool access_restrict(const char *directory, char *why, size_t why_bytes)
{
    enum { DEPTH_MAX = 2 }; /* as in epoch.ready/old/log.db */
    /* The table of files in docs/internals/storage-format.md. */
    static const char *const own[] = {"log.db*",
                                      "state.db*",
                                      "lock",
                                      RESERVE_FILE,
                                      POSITIONS_FILE,
                                      POSITIONS_DRAFT,
                                      REMOVED_SERVERS_FILE,
                                      JOINING_FILE,
                                      "audit.log*",
                                      "audit-admin.log*",
                                      "epoch-[0-9]*",
                                      "epoch.new",
                                      "epoch.ready",
                                      "epoch.moving",
                                      "before-recovery.*",
                                      "before-removal.*",
                                      "backup.partial",
                                      "recovered.backup*",
                                      MARK_MEMORY,
                                      MARK_SECURED,
                                      MARK_NEW_CELL,
                                      MARK_ADMITTED,
                                      "recovering",
                                      "seated",
                                      "large-state",
                                      "stopped",
                                      "removed",
                                      "request",
                                      "default-cell",
                                      ".draft-*",
                                      NULL};
    static const char *const expected[] = {".", "..", "lost+found", "log", "tls", NULL};
    DIR *listing = opendir(directory);
    bool done = true, shared = false;

    if (listing == NULL) {
        (void)store_say_errno(why, why_bytes, "list", directory);
        return false;
    }
    for (const struct dirent *entry; (entry = readdir(listing)) != NULL;) {
        if (!matches_any(entry->d_name, own)) {
            shared |= !matches_any(entry->d_name, expected);
        } else if (!restrict_tree(dirfd(listing), entry->d_name, DEPTH_MAX)) {
            (void)store_say_errno(why, why_bytes, "change the mode of", entry->d_name);
            done = false;
        }
    }
    /* A mounted volume often has another owner. The modes of the files are sufficient then. */
    if (!shared)
        (void)restrict_tree(dirfd(listing), ".", 0);
    (void)closedir(listing);
    return done;
}
