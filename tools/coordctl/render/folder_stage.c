/* folder_stage.c - prepares a version of a folder without changing a visible name; see folder.h. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "libcoord/files/durable.h"
#include "tools/common/disk.h"
#include "tools/coordctl/render/folder.h"

static const struct tree nothing;

/* One name in the folder. `path` is for messages. */
struct entry {
    struct place at;
    char *path; /* owned */
};

static struct entry entry_of(int directory, const char *parent, const struct tree *child)
{
    return (struct entry){{directory, child->name}, tree_path(parent, child->name)};
}

static bool open_stage(int directory, const char *path, int *stage, struct problem *why)
{
    if (*stage < 0 && mkdirat(directory, FOLDER_STAGE, S_IRWXU) == 0)
        *stage = disk_enter((struct place){directory, FOLDER_STAGE});
    return *stage >= 0 ||
           problem_errno(why, "create a draft in", path[0] != '\0' ? path : "the folder");
}

static bool write_children(const struct folder *f, const struct tree *wanted, int directory,
                           const char *path, int into, bool lasts, struct problem *why);

/* Writes a file or a whole directory into `into`. A file takes after the one that it replaces.
 * Only what `lasts` is synced. */
static bool write_new(const struct folder *f, const struct tree *wanted, struct entry old, int into,
                      bool lasts, struct problem *why)
{
    const struct place draft = {into, wanted->name};
    if (wanted->value != NULL)
        return (lasts ? disk_create : disk_create_scratch)(draft, old.at, f->rights, wanted->value,
                                                           wanted->length) ||
               problem_errno(why, errno == EPERM ? "set the owner and mode of" : "write", old.path);
    if (!disk_create_directory(draft, f->rights))
        return problem_errno(why, "create", old.path);
    int below = disk_enter(old.at), staged = disk_enter(draft);
    bool ok = write_children(f, wanted, below, old.path, staged, lasts, why) &&
              (!lasts || durable_sync(staged) || problem_errno(why, "sync", old.path));
    disk_close(below);
    disk_close(staged);
    return ok;
}

static bool write_children(const struct folder *f, const struct tree *wanted, int directory,
                           const char *path, int into, bool lasts, struct problem *why)
{
    bool ok = true;
    for (size_t i = 0; ok && i < wanted->count; i++) {
        struct entry e = entry_of(directory, path, &wanted->children[i]);
        ok = write_new(f, &wanted->children[i], e, into, lasts, why);
        free(e.path);
    }
    return ok;
}

bool folder_draft(const struct folder *f, struct problem *why)
{
    int stage = -1;
    bool ok = open_stage(f->directory, "", &stage, why) &&
              write_children(f, &f->wanted, f->directory, "", stage, false, why);
    disk_close(stage);
    return ok;
}

/* Whether the name and the listed names below it can be deleted. Unless it `must_go`, a directory
 * may stay because it is a mount point or has foreign files. */
static bool can_delete(const struct tree *listed, struct entry e, bool must_go, struct problem *why)
{
    unsigned type = disk_type(e.at);
    if (type == 0)
        return true;
    if ((must_go || type != S_IFDIR) && disk_is_mount_point(e.at))
        return problem_set(why, "cannot replace or delete %s: it is a mount point", e.path);
    if (faccessat(e.at.directory, ".", W_OK, AT_EACCESS) != 0)
        return problem_errno(why, "delete", e.path);
    if (type != S_IFDIR)
        return true;
    int below = disk_enter(e.at);
    bool ok = below >= 0 || problem_errno(why, "open", e.path);
    size_t present = 0;
    for (size_t i = 0; ok && i < listed->count; i++) {
        struct entry child = entry_of(below, e.path, &listed->children[i]);
        present += disk_type(child.at) != 0;
        ok = can_delete(&listed->children[i], child, must_go, why);
        free(child.path);
    }
    disk_close(below);
    return ok && (!must_go || disk_count_names(e.at) == present ||
                  problem_set(why, "cannot replace the directory %s: it has other files", e.path));
}

static bool stage_changes(const struct folder *f, const struct tree *wanted,
                          const struct tree *listed, int directory, const char *path,
                          struct problem *why)
{
    int stage = -1;
    bool ok = directory >= 0 || problem_errno(why, "open", path);
    for (size_t i = 0; ok && i < wanted->count; i++) {
        const struct tree *w = &wanted->children[i], *same = tree_find(listed, w->name);
        if (w->is_marked)
            continue;
        struct entry e = entry_of(directory, path, w);
        same = same != NULL ? same : &nothing;
        if (w->value == NULL && disk_type(e.at) == S_IFDIR) {
            int below = disk_enter(e.at);
            ok = stage_changes(f, w, same, below, e.path, why);
            disk_close(below);
        } else {
            ok = open_stage(directory, path, &stage, why) && can_delete(same, e, true, why) &&
                 write_new(f, w, e, stage, true, why);
        }
        free(e.path);
    }
    disk_close(stage);
    for (size_t i = 0; ok && i < listed->count; i++) {
        struct entry e = entry_of(directory, path, &listed->children[i]);
        ok =
            tree_find(wanted, e.at.name) != NULL || can_delete(&listed->children[i], e, false, why);
        free(e.path);
    }
    return ok;
}

bool folder_stage(const struct folder *f, struct problem *why)
{
    return stage_changes(f, &f->wanted, &f->listed, f->directory, "", why);
}

/* Visits the names of `wanted` and of `listed`, except those that need no change, unless `all`. A
 * file that is right is no directory, so it is never visited. */
static void sweep(const struct tree *wanted, const struct tree *listed, int directory, bool all);

static void sweep_below(const struct tree *wanted, const struct tree *listed, struct place at,
                        bool all)
{
    if (wanted->is_marked && (!all || wanted->value != NULL))
        return;
    int below = disk_enter(at);
    if (below >= 0)
        sweep(wanted, listed != NULL ? listed : &nothing, below, all);
    disk_close(below);
}

static void sweep(const struct tree *wanted, const struct tree *listed, int directory, bool all)
{
    disk_remove_all((struct place){directory, FOLDER_STAGE});
    for (size_t i = 0; i < wanted->count; i++) {
        const struct place at = {directory, wanted->children[i].name};
        sweep_below(&wanted->children[i], tree_find(listed, at.name), at, all);
    }
    for (size_t i = 0; i < listed->count; i++) {
        const struct place at = {directory, listed->children[i].name};
        if (tree_find(wanted, at.name) == NULL)
            sweep_below(&nothing, &listed->children[i], at, all);
    }
}

void folder_sweep(const struct folder *f, bool all)
{
    sweep(&f->wanted, &f->listed, f->directory, all);
}
