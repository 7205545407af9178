/* folder.c - see folder.h. The manifest has the line "REVISION SOURCE", then one relative path per
 * line. Every walk descends by descriptor, so no symbolic link leads out of the directory. */
#define _GNU_SOURCE
#include "tools/coordctl/render/folder.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "libcoord/files/durable.h"
#include "tools/common/disk.h"
#include "tools/common/memory.h"
#include "tools/common/units.h"

#define MANIFEST     FOLDER_RESERVED "-files"
#define NEW_MANIFEST FOLDER_RESERVED "-files-new"
#define OWN_VALUE    FOLDER_OWN_VALUE

enum { MANIFEST_BYTES_MAX = 256 << 20 }; /* a larger one is refused */

static const struct tree nothing;

static bool stays_inside(const char *path)
{
    char *framed = memory_join("/", path, "/");
    bool inside = strstr(framed, "/../") == NULL && strstr(framed, "/./") == NULL &&
                  strstr(framed, "//") == NULL && strlen(path) < PATH_MAX;
    free(framed);
    return inside;
}

static bool is_writable_name(const char *path, const char *name)
{
    return strlen(name) <= NAME_MAX &&
           strlen(path) + strlen(name) + sizeof "//" OWN_VALUE < PATH_MAX && stays_inside(name) &&
           strncmp(name, FOLDER_RESERVED, strlen(FOLDER_RESERVED)) != 0;
}

/* ---- the manifest ---- */

bool folder_open(struct folder *f, int directory, const char *source, const struct rights *rights,
                 struct tree *known, struct problem *why)
{
    *f =
        (struct folder){.directory = directory, .source = source, .rights = rights, .known = known};
    size_t length;
    char *text = disk_read((struct place){directory, MANIFEST}, MANIFEST_BYTES_MAX, &length);
    if (text == NULL)
        return errno == ENOENT || problem_errno(why, "read", MANIFEST);
    char *rest = text, *line = strsep(&rest, "\n");
    const char *number = strsep(&line, " ");
    bool ok = line != NULL && units_parse_u64(number, &f->listed_revision);
    if (ok && strcmp(line, source) != 0)
        f->listed_revision = 0;
    while (ok && rest != NULL && *rest != '\0') {
        line = strsep(&rest, "\n");
        ok = stays_inside(line);
        if (ok)
            tree_set(&f->listed, line, NULL, 0);
    }
    free(text);
    return ok || problem_set(why, MANIFEST " is damaged; delete it");
}

void folder_release(struct folder *f)
{
    tree_release(&f->listed);
    tree_release(&f->wanted);
}

static void print_names(FILE *out, const struct tree *t, const char *path)
{
    for (size_t i = 0; i < t->count; i++) {
        char *child = tree_path(path, t->children[i].name);
        fprintf(out, "%s\n", child);
        print_names(out, &t->children[i], child);
        free(child);
    }
}

/* Lists the wanted names and those of `also`. */
static bool write_manifest(const struct folder *f, const struct tree *also, uint64_t revision,
                           struct problem *why)
{
    const struct place draft = {f->directory, NEW_MANIFEST}, old = {f->directory, MANIFEST};
    char *text = NULL;
    size_t length = 0;
    FILE *out = open_memstream(&text, &length);
    if (out == NULL)
        return problem_errno(why, "write", MANIFEST);
    fprintf(out, "%" PRIu64 " %s\n", revision, f->source);
    print_names(out, &f->wanted, "");
    print_names(out, also, "");
    bool ok = (fclose(out) == 0 && disk_create(draft, old, NULL, text, length) &&
               durable_rename(f->directory, NEW_MANIFEST, MANIFEST)) ||
              problem_errno(why, "write", MANIFEST);
    disk_remove_all(draft);
    free(text);
    return ok;
}

static void recall(const struct tree *listed, int directory, const char *path, struct tree *nodes)
{
    for (size_t i = 0; i < listed->count; i++) {
        const struct place at = {directory, listed->children[i].name};
        if (!is_writable_name(path, at.name) || disk_type(at) == 0)
            continue;
        char *child = tree_path(path, at.name);
        int below = disk_enter(at);
        tree_set(nodes, child, NULL, 0);
        recall(&listed->children[i], below, child, nodes);
        disk_close(below);
        free(child);
    }
}

void folder_recall(const struct folder *f, struct tree *nodes)
{
    if (f->listed_revision != 0)
        recall(&f->listed, f->directory, f->source, nodes);
}

/* ---- planning ---- */

static bool has_all_names(const struct tree *t, const struct tree *of)
{
    for (size_t i = 0; i < of->count; i++) {
        const struct tree *same = tree_find(t, of->children[i].name);
        if (same == NULL || !has_all_names(same, &of->children[i]))
            return false;
    }
    return true;
}

static void remember(struct tree *known, const char *path, struct disk_stamp stamp,
                     const struct tree *node)
{
    char *both = memory_resize(NULL, sizeof(stamp) + node->length, 1);
    memcpy(both, &stamp, sizeof(stamp));
    memcpy(both + sizeof(stamp), node->value, node->length);
    tree_set(known, path, both, sizeof(stamp) + node->length);
    free(both);
}

static bool is_known(const struct tree *known, struct disk_stamp stamp, const struct tree *node)
{
    return known != NULL && known->length == sizeof(stamp) + node->length && stamp.inode != 0 &&
           memcmp(known->value, &stamp, sizeof(stamp)) == 0 &&
           memcmp(known->value + sizeof(stamp), node->value, node->length) == 0;
}

/* `before` is f->known as it was before this plan. */
static bool plan_file(struct folder *f, const struct tree *before, const struct tree *node,
                      struct place at, const char *parent)
{
    char *path = tree_path(parent, at.name);
    const struct disk_stamp stamp = disk_stamp_of(at);
    bool is_current = is_known(tree_find(before, path), stamp, node) ||
                      disk_is_current(at, f->rights, node->value, node->length);
    tree_set(&f->wanted, path, node->value, node->length)->is_marked = is_current;
    if (is_current)
        remember(f->known, path, stamp, node);
    free(path);
    return !is_current;
}

static bool plan(struct folder *f, const struct tree *before, const struct tree *node,
                 int directory, const char *path)
{
    bool differs = directory < 0;
    tree_set(&f->wanted, path, NULL, 0);
    if (node->length > 0)
        differs |= plan_file(f, before, node, (struct place){directory, OWN_VALUE}, path);
    for (size_t i = 0; i < node->count; i++) {
        const struct tree *child = &node->children[i];
        const struct place at = {directory, child->name};
        if (!child->exists || !is_writable_name(path, child->name)) {
            f->skipped_count += child->exists;
        } else if (child->count > 0 || (child->length == 0 && disk_type(at) == S_IFDIR)) {
            char *child_path = tree_path(path, child->name);
            int below = disk_enter(at);
            differs |= plan(f, before, child, below, child_path);
            disk_close(below);
            free(child_path);
        } else {
            differs |= plan_file(f, before, child, at, path);
        }
    }
    struct tree *wanted = tree_set(&f->wanted, path, NULL, 0);
    const struct tree *listed = path[0] == '\0' ? &f->listed : tree_find(&f->listed, path);
    differs |= listed != NULL && !has_all_names(wanted, listed);
    wanted->is_marked = !differs;
    return differs;
}

bool folder_plan(struct folder *f, const struct tree *subtree)
{
    struct tree before = *f->known;
    *f->known = (struct tree){0};
    tree_release(&f->wanted);
    f->skipped_count = 0;
    bool differs = plan(f, &before, subtree, f->directory, "");
    tree_release(&before);
    return differs;
}

/* Remembers the files that have just been installed. */
static void remember_new(const struct folder *f, const struct tree *wanted, int directory,
                         const char *path)
{
    for (size_t i = 0; i < wanted->count; i++) {
        const struct tree *w = &wanted->children[i];
        const struct place at = {directory, w->name};
        if (w->is_marked)
            continue;
        char *child = tree_path(path, w->name);
        if (w->value != NULL) {
            remember(f->known, child, disk_stamp_of(at), w);
        } else {
            int below = disk_enter(at);
            remember_new(f, w, below, child);
            disk_close(below);
        }
        free(child);
    }
}

/* ---- committing ---- */

static bool commit(const struct tree *wanted, const struct tree *listed, int directory,
                   struct problem *why);

static bool commit_below(const struct tree *wanted, const struct tree *listed, struct place at,
                         struct problem *why)
{
    int below = disk_enter(at);
    if (below < 0)
        return problem_errno(why, "open", at.name);
    bool ok = commit(wanted, listed != NULL ? listed : &nothing, below, why);
    disk_close(below);
    return ok;
}

/* A directory stays if it has foreign files or is a mount point. */
static bool delete_listed(const struct tree *listed, struct place at, struct problem *why)
{
    bool is_directory = disk_type(at) == S_IFDIR;
    if (is_directory && !commit_below(&nothing, listed, at, why))
        return false;
    return unlinkat(at.directory, at.name, is_directory ? AT_REMOVEDIR : 0) == 0 ||
           errno == ENOENT || errno == ENOTEMPTY || (is_directory && errno == EBUSY) ||
           problem_errno(why, "delete", at.name);
}

static bool commit_one(const struct tree *w, const struct tree *listed, struct place at, int stage,
                       struct problem *why)
{
    bool wants_directory = w->value == NULL, is_directory = disk_type(at) == S_IFDIR;
    if (wants_directory && is_directory)
        return commit_below(w, listed, at, why);
    if (disk_type((struct place){stage, at.name}) == 0)
        return (!wants_directory && disk_equals(at, w->value, w->length)) ||
               problem_set(why, "another process changed %s", at.name);
    if (wants_directory != is_directory && !delete_listed(listed, at, why))
        return false;
    return renameat(stage, at.name, at.directory, at.name) == 0 ||
           problem_errno(why, "replace", at.name);
}

static bool commit(const struct tree *wanted, const struct tree *listed, int directory,
                   struct problem *why)
{
    bool ok = true;
    int stage = disk_enter((struct place){directory, FOLDER_STAGE});
    for (size_t i = 0; ok && i < wanted->count; i++) {
        const struct place at = {directory, wanted->children[i].name};
        ok = wanted->children[i].is_marked ||
             commit_one(&wanted->children[i], tree_find(listed, at.name), at, stage, why);
    }
    disk_close(stage);
    for (size_t i = 0; ok && i < listed->count; i++) {
        const struct place at = {directory, listed->children[i].name};
        ok = tree_find(wanted, at.name) != NULL || delete_listed(&listed->children[i], at, why);
    }
    return ok && (durable_sync(directory) || problem_errno(why, "sync", "the folder"));
}

bool folder_commit(struct folder *f, bool differs, uint64_t revision, struct problem *why)
{
    bool adds = !has_all_names(&f->listed, &f->wanted);
    bool deletes = !has_all_names(&f->wanted, &f->listed);
    disk_remove_all((struct place){f->directory, NEW_MANIFEST});
    if (adds && !write_manifest(f, &f->listed, f->listed_revision, why))
        return false;
    if (differs && !commit(&f->wanted, &f->listed, f->directory, why))
        return false;
    remember_new(f, &f->wanted, f->directory, "");
    bool same_history = f->listed_revision != 0 && f->listed_revision <= revision;
    return (!adds && !deletes && same_history) || write_manifest(f, &nothing, revision, why);
}
