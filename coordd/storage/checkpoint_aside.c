/* checkpoint_aside.c - keeps a damaged state.db under another name. A new state.db then gets its
 * state from the other members.
 *
 * If the same temporary fault hits all members, the file that was set aside may be the last copy of
 * the state. So it is not replaced until a state has arrived. The file AWAITED marks a state.db
 * that was created beside a damaged one and has had no state yet. If that state.db is damaged too,
 * it is deleted instead of being set aside. */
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

/* Renames the database and links its WAL to the matching name. The WAL keeps its old name too, so
 * the database has its WAL under either name after a crash. */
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
    /* A WAL that a crash leaves here is harmless, because its database is gone. */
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

/* Removes the file AWAITED. If that fails, a damaged state.db may be deleted instead of kept, which
 * is tolerable because the other members have the state. */
void aside_awaits_no_more(const struct checkpoint *c)
{
    char path[STORE_PATH_BYTES + sizeof ".awaited"];

    (void)snprintf(path, sizeof path, "%s.awaited", c->path);
    (void)unlink(path);
}
