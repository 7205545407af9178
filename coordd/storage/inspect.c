/* inspect.c - see inspect.h. */
#define _GNU_SOURCE
#include "coordd/storage/inspect.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "coordd/storage/internal.h"
#include "coordd/storage/page_cache.h"
#include "coordd/storage/stage.h"

static enum store_result copy_file(int source, const char *name, const char *scratch, char *why,
                                   size_t why_bytes)
{
    char path[STORE_PATH_BYTES];
    enum store_result r = directory_path(scratch, name, path, why, why_bytes);

    if (r != STORE_OK)
        return r;
    int from = openat(source, name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (from < 0)
        return errno == ENOENT ? STORE_OK : store_say_errno(why, why_bytes, "open", name);
    int to = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (to >= 0)
        errno = page_cache_copy_from_disk(from, to);
    if (errno != 0)
        r = store_say_errno(why, why_bytes, "make the temporary copy", path);
    if (to >= 0)
        close(to);
    close(from);
    return r;
}

static enum store_result copy_files(const char *directory, bool locked, const char *scratch,
                                    char *why, size_t why_bytes)
{
    static const char *const names[] = {"log.db", "log.db-wal", STORE_LOG_REPAIRED, "state.db",
                                        "state.db-wal"};
    enum store_result r = STORE_OK;
    int source = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (source < 0)
        return store_say_errno(why, why_bytes, "open", "the directory");
    int lock = locked ? -1 : openat(source, "lock", O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (lock >= 0 && flock(lock, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        store_say(why, why_bytes, "a server is running in this directory; stop it first");
        r = STORE_LOCKED;
    } else if (stage_pending(directory)) {
        store_say(why, why_bytes,
                  "a restore or recovery was interrupted; `coordd serve` finishes it");
        r = STORE_LOCKED;
    }
    for (size_t i = 0; r == STORE_OK && i < sizeof names / sizeof names[0]; i++)
        r = copy_file(source, names[i], scratch, why, why_bytes);
    if (lock >= 0)
        close(lock);
    close(source);
    return r;
}

static enum store_result open_copy(const char *scratch, struct inspection *i, char *why,
                                   size_t why_bytes)
{
    enum store_result r = store_open(scratch, NULL, &i->store, why, why_bytes);
    size_t length = strlen(scratch);

    if (r == STORE_OK)
        r = checkpoint_open(scratch, store_identity(i->store), NULL, &i->checkpoint, NULL, why,
                            why_bytes);
    if (r == STORE_NOT_INITIALISED)
        store_say(why, why_bytes, "not a data directory: it has no log.db");
    /* Remove the temporary folder from the message, which is about the original file. */
    if (r != STORE_OK && strncmp(why, scratch, length) == 0 && why[length] == '/')
        memmove(why, why + length + 1, strlen(why + length));
    return r;
}

static void remove_copy(const char *scratch)
{
    DIR *listing = opendir(scratch);

    if (listing != NULL) {
        for (const struct dirent *entry; (entry = readdir(listing)) != NULL;)
            (void)unlinkat(dirfd(listing), entry->d_name, 0);
        (void)closedir(listing);
    }
    (void)rmdir(scratch);
}

enum store_result inspection_open(const char *directory, bool locked, struct inspection *ret,
                                  char *why, size_t why_bytes)
{
    const char *parent = getenv("TMPDIR");
    char scratch[STORE_PATH_BYTES];
    sigset_t all, before;

    *ret = (struct inspection){0};
    if (parent == NULL || parent[0] == '\0')
        parent = "/var/tmp";
    enum store_result r = directory_path(parent, "coord-verify-XXXXXX", scratch, why, why_bytes);
    if (r != STORE_OK)
        return r;
    /* Ctrl-C must not leave a copy of the data behind. */
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_BLOCK, &all, &before);
    if (mkdtemp(scratch) == NULL) {
        r = store_say_errno(why, why_bytes, "create a temporary directory in", parent);
        if (r != STORE_FULL)
            r = STORE_DENIED; /* the failure says nothing about the data */
    } else {
        r = copy_files(directory, locked, scratch, why, why_bytes);
        if (r == STORE_OK)
            r = open_copy(scratch, ret, why, why_bytes);
        remove_copy(scratch);
    }
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return r;
}

void inspection_close(struct inspection *i)
{
    checkpoint_close(i->checkpoint);
    store_close(i->store);
    *i = (struct inspection){0};
}
