/* directory_cut.c - see directory_cut.h. */
#define _GNU_SOURCE
#include "tests/unit/storage/directory_cut.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "libcoord/base/check.h"
#include "tests/support/powercut_undo.h"

enum { CHANGES_MAX = 64, NAME_BYTES = 512, SAVED_BYTES = NAME_BYTES + 16 };

enum change_kind { CHANGE_LINK, CHANGE_UNLINK, CHANGE_RENAME, CHANGE_MKDIR };

/* A name in an open directory, which may itself be renamed later. */
struct place {
    int directory;
    ino_t inode; /* of the directory */
    char name[NAME_BYTES];
    bool synced;
};

struct change {
    enum change_kind kind;
    struct place from, to;   /* the same, except for a rename */
    char saved[SAVED_BYTES]; /* beside `to`: a second name of what the change removed */
    bool has_saved;
};

static struct change changes[CHANGES_MAX]; /* not synced yet */
static uint32_t changes_count;
static uint64_t number, die_at;
static bool forgets_all;

static struct place place_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    char parent[NAME_BYTES];
    struct place p = {0};
    struct stat found;

    CHECK(slash != NULL && strlen(path) < NAME_BYTES);
    snprintf(parent, sizeof parent, "%.*s/", (int)(slash - path), path);
    snprintf(p.name, sizeof p.name, "%s", slash + 1);
    p.directory = open(parent, O_PATH | O_CLOEXEC);
    CHECK(p.directory >= 0 && fstat(p.directory, &found) == 0);
    p.inode = found.st_ino;
    return p;
}

/* What a file has not synced follows it into another directory. */
static void move_undo(const struct place *from, const struct place *to)
{
    char source[SAVED_BYTES], target[SAVED_BYTES];

    snprintf(source, sizeof source, "%s" UNDO_SUFFIX, from->name);
    snprintf(target, sizeof target, "%s" UNDO_SUFFIX, to->name);
    if (from->inode != to->inode)
        (void)renameat(from->directory, source, to->directory, target);
}

void directory_cut_now(void)
{
    while (forgets_all && changes_count > 0) {
        const struct change *c = &changes[--changes_count];
        const struct place *from = &c->from, *to = &c->to;

        if (c->kind == CHANGE_LINK)
            (void)unlinkat(to->directory, to->name, 0);
        if (c->kind == CHANGE_MKDIR)
            (void)renameat(to->directory, to->name, to->directory, c->saved);
        if (c->kind == CHANGE_RENAME &&
            renameat(to->directory, to->name, from->directory, from->name) == 0)
            move_undo(to, from);
        if (c->has_saved)
            (void)renameat(to->directory, c->saved, to->directory, to->name);
    }
}

/* Before each change and each sync. */
static void count(void)
{
    if (die_at == 0 || ++number != die_at)
        return;
    directory_cut_now();
    kill(getpid(), SIGKILL);
    for (;;)
        pause();
}

static bool is_counted(const char *name)
{
    const char *suffix = strstr(name, UNDO_SUFFIX);

    return die_at != 0 && (suffix == NULL || suffix[strlen(UNDO_SUFFIX)] != '\0');
}

static const struct change *note(enum change_kind kind, const char *from, const char *to)
{
    count();
    CHECK(changes_count < CHANGES_MAX);
    struct change *c = &changes[changes_count++];
    *c = (struct change){.kind = kind, .from = place_of(from), .to = place_of(to)};
    snprintf(c->saved, sizeof c->saved, "%s.saved%u", strrchr(to, '/') + 1, (unsigned)number);
    c->has_saved = linkat(c->to.directory, c->to.name, c->to.directory, c->saved, 0) == 0;
    return c;
}

static void note_sync(ino_t directory)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < changes_count; i++) {
        struct change *c = &changes[i];

        c->from.synced |= c->from.inode == directory;
        c->to.synced |= c->to.inode == directory;
        if (c->from.synced && c->to.synced) {
            close(c->from.directory);
            close(c->to.directory);
        } else {
            changes[kept++] = *c;
        }
    }
    changes_count = kept;
}

int mkdir(const char *name, mode_t mode)
{
    if (is_counted(name) && access(name, F_OK) != 0)
        (void)note(CHANGE_MKDIR, name, name);
    return mkdirat(AT_FDCWD, name, mode);
}

int link(const char *from, const char *to)
{
    if (is_counted(to) && access(to, F_OK) != 0)
        (void)note(CHANGE_LINK, to, to);
    return linkat(AT_FDCWD, from, AT_FDCWD, to, 0);
}

int unlink(const char *name)
{
    if (is_counted(name) && access(name, F_OK) == 0)
        (void)note(CHANGE_UNLINK, name, name);
    return unlinkat(AT_FDCWD, name, 0);
}

int rename(const char *from, const char *to)
{
    if (is_counted(from)) {
        const struct change *c = note(CHANGE_RENAME, from, to);

        move_undo(&c->from, &c->to);
    }
    return renameat(AT_FDCWD, from, AT_FDCWD, to);
}

int fsync(int fd)
{
    struct stat found;
    bool is_directory = fstat(fd, &found) == 0 && S_ISDIR(found.st_mode);
    int result;

    if (is_directory)
        count();
    result = (int)syscall(SYS_fsync, fd);
    if (is_directory && result == 0)
        note_sync(found.st_ino);
    return result;
}

void directory_cut_at(uint64_t at)
{
    number = 0;
    changes_count = 0;
    die_at = at;
}

void directory_cut_forgets(bool forgets)
{
    forgets_all = forgets;
}
