/* checkpoint_aside.c - what becomes of a damaged state.db: it is kept under another name, and a
 * new one is made, which gets its state from the other members.
 *
 * Until that has come, what was set aside may be the last that anybody has, if it happens to
 * all members, and for a reason that passes. So nothing takes its place before: the file
 * AWAITED tells that the present state.db was made beside one that was set aside, and has had no
 * state yet. If it is damaged in its turn, it is what goes. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "coordd/storage/checkpoint_internal.h"

#define AWAITED "state.db.awaited"

struct names {
    char database[STORE_PATH_BYTES], wal[STORE_PATH_BYTES];
    char aside[STORE_PATH_BYTES], aside_wal[STORE_PATH_BYTES];
    char awaited[STORE_PATH_BYTES];
};

static enum store_result name_all(const char *directory, struct names *n, char *why,
                                  size_t why_bytes)
{
    const struct directory_file all[] = {
        {"state.db", n->database},      {"state.db-wal", n->wal},
        {CHECKPOINT_DAMAGED, n->aside}, {CHECKPOINT_DAMAGED "-wal", n->aside_wal},
        {AWAITED, n->awaited},
    };

    return directory_paths(directory, all, sizeof all / sizeof all[0], why, why_bytes);
}

/* The -wal keeps its old name until the database has its new one: each is whole with it. */
static enum store_result keep(const struct names *n, char *why, size_t why_bytes)
{
    enum store_result r = directory_remove(n->aside_wal, why, why_bytes);

    if (r == STORE_OK && link(n->wal, n->aside_wal) != 0 && errno != ENOENT)
        r = store_say_errno(why, why_bytes, "keep the WAL as", n->aside_wal);
    return r == STORE_OK ? directory_rename(n->database, n->aside, why, why_bytes) : r;
}

enum store_result checkpoint_set_aside(const char *directory, char *why, size_t why_bytes)
{
    struct names n;
    enum store_result r = name_all(directory, &n, why, why_bytes);

    if (r == STORE_OK && directory_has(n.database))
        r = directory_has(n.awaited) ? directory_remove(n.database, why, why_bytes)
                                     : keep(&n, why, why_bytes);
    if (r == STORE_OK)
        r = directory_sync(directory, why, why_bytes);
    /* Without the database, nothing is made of a -wal that is left. */
    return r == STORE_OK ? directory_remove(n.wal, why, why_bytes) : r;
}

enum store_result aside_await(const char *directory, char *why, size_t why_bytes)
{
    struct names n;
    enum store_result r = name_all(directory, &n, why, why_bytes);
    int fd;

    if (r != STORE_OK || !directory_has(n.aside))
        return r;
    fd = open(n.awaited, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return store_say_errno(why, why_bytes, "create", n.awaited);
    close(fd);
    return directory_sync(directory, why, why_bytes);
}

/* If it stays all the same, what is damaged next is not kept; the other members have it. */
void aside_awaits_no_more(const struct checkpoint *c)
{
    char path[STORE_PATH_BYTES + sizeof ".awaited"];

    (void)snprintf(path, sizeof path, "%s.awaited", c->path);
    (void)unlink(path);
}
