/* target.c - see target.h. */
#define _GNU_SOURCE
#include "tools/coordctl/render/target.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "libcoord/base/hash.h"
#include "libcoord/files/durable.h"
#include "tools/common/disk.h"
#include "tools/common/memory.h"
#include "tools/common/stream.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/event_run.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/render/folder.h"
#include "tools/coordctl/render/pidfile.h"

enum { LOCK_POLL_MS = 20, STEM_BYTES_MAX = NAME_MAX - 20 };

/* Where the target is now. It is looked up each time, because links and directories get replaced.
 */
struct site {
    char *directory_path, *name; /* owned; a folder has the name "" */
    int directory;
    char draft[NAME_MAX + 1], marker[NAME_MAX + 1];
};

/* site_close follows in any case. */
static bool site_open(struct site *s, const struct target *t, struct problem *why)
{
    bool is_folder = t->options->recursive;
    char *path = stream_follow_links(t->options->target);
    *s = (struct site){.name = memory_join(is_folder ? "" : basename(path), "", ""),
                       .directory = -1};
    path[strlen(path) - strlen(s->name)] = '\0';
    const char *dot = is_folder ? "" : ".";
    snprintf(s->draft, sizeof(s->draft), "%s%.*s" FOLDER_RESERVED "-new", dot, STEM_BYTES_MAX,
             s->name);
    snprintf(s->marker, sizeof(s->marker), "%s%.*s" FOLDER_RESERVED "-reload", dot, STEM_BYTES_MAX,
             s->name);
    if (!is_folder || disk_create_directory((struct place){AT_FDCWD, path}, &t->rights) ||
        errno == EEXIST)
        s->directory_path = realpath(path, NULL);
    if (s->directory_path != NULL)
        s->directory = disk_enter((struct place){AT_FDCWD, s->directory_path});
    bool ok = s->directory >= 0 || problem_errno(why, is_folder ? "create or open" : "open", path);
    free(path);
    if (!ok || is_folder)
        return ok;
    unsigned type = disk_type((struct place){s->directory, s->name});
    if (type == S_IFDIR || s->name[0] == '\0')
        return problem_set(why, "it is a directory; -r renders a subtree into it");
    return type == 0 || type == S_IFREG || problem_set(why, "it is not a regular file");
}

static void site_close(struct site *s)
{
    disk_close(s->directory);
    free(s->directory_path);
    free(s->name);
}

/* Locks until site_close, if the file system has locks, and removes a leftover draft.
 *
 * The lock is on one byte of the directory, which the draft's name selects. So it needs no file,
 * and meets neither flock nor other targets. A directory takes only read locks: each process sets
 * its own first, and withdraws it if there is another. */
static bool try_lock(const struct site *s)
{
    uint64_t hash = hash_bytes(0, (struct slice){(const uint8_t *)s->draft, strlen(s->draft)});
    struct flock own = {.l_type = F_RDLCK, .l_start = (off_t)(hash % INT32_MAX), .l_len = 1};
    struct flock other = own;
    other.l_type = F_WRLCK;
    if (fcntl(s->directory, F_OFD_SETLK, &own) == 0 &&
        fcntl(s->directory, F_OFD_GETLK, &other) == 0 && other.l_type != F_UNLCK &&
        other.l_len == own.l_len) {
        own.l_type = F_UNLCK;
        (void)fcntl(s->directory, F_OFD_SETLK, &own);
        return false;
    }
    disk_remove_all((struct place){s->directory, s->draft});
    return true;
}

static bool lock(struct target *t, const struct site *s, struct problem *why)
{
    int64_t end_ms = signals_now_ms() + t->options->timeout_ms;
    for (bool is_first = true; !try_lock(s); is_first = false) {
        if (is_first)
            text_message("%s: waiting for another coordctl that renders it", t->options->target);
        t->told = signals_is_end(signals_wait(LOCK_POLL_MS));
        if (t->told || signals_now_ms() > end_ms)
            return problem_set(why, "another coordctl is still rendering it");
    }
    return true;
}

/* Runs --check on a draft, or --exec if `draft` is NULL. A stream has no site. */
static bool run(struct target *t, const struct site *s, const struct tree *draft, uint64_t revision,
                struct problem *why)
{
    bool checks = draft != NULL;
    if (checks && t->options->check == NULL)
        return true;
    char *file = s != NULL ? tree_path(s->directory_path, checks ? s->draft : s->name)
                           : memory_join(checks ? "/dev/stdin" : t->options->target, "", "");
    struct event_words words = {.kind = checks ? "check" : "rendered",
                                .path = t->source,
                                .revision = revision,
                                .exists = true,
                                .file = file,
                                .timeout_ms = t->options->timeout_ms,
                                .strays = checks ? &t->stray_checks : &t->stray_reloads,
                                .prints_to_stderr = t->outlet.is_standard_output};
    if (checks && !t->options->recursive) {
        words.value = draft->value;
        words.value_length = draft->length;
    }
    int code = checks ? event_check(t->options->check, &words, &t->told)
                      : event_run(t->options->exec, &words, &t->told);
    free(file);
    if (code == 0 && !t->told)
        return true;
    if (!checks)
        return problem_set(why, "--exec exited with code %d", code);
    bool may_check_old_file = strchr(t->options->check, '$') == NULL;
    return problem_set(why, "the new version failed the check: --check exited with code %d%s", code,
                       may_check_old_file ? " (the new version is in \"$1\", not yet in place)"
                                          : "");
}

static bool reloads(const struct target *t)
{
    return t->options->exec != NULL || t->signal_number != 0;
}

static bool create_marker(const struct target *t, const struct site *s, struct problem *why)
{
    const struct place marker = {s->directory, s->marker};
    return !reloads(t) || disk_type(marker) != 0 ||
           (disk_create(marker, marker, NULL, "", 0) && durable_sync(s->directory)) ||
           problem_errno(why, "create", s->marker);
}

static bool explain_draft_failure(const struct site *s, struct problem *why)
{
    int error = errno;
    bool created = disk_type((struct place){s->directory, s->draft}) != 0;
    errno = error;
    if (!created)
        return problem_errno(why, "create a draft in the directory", s->directory_path);
    return problem_errno(
        why, error == EPERM || error == EACCES ? "set the owner and mode of" : "write", s->name);
}

static bool install_file(struct target *t, const struct site *s, const struct tree *node,
                         uint64_t revision, bool *changed, struct problem *why)
{
    const struct place file = {s->directory, s->name}, draft = {s->directory, s->draft};
    *changed = !disk_is_current(file, &t->rights, node->value, node->length);
    if (!*changed)
        return true;
    if (!disk_create(draft, file, &t->rights, node->value, node->length))
        return explain_draft_failure(s, why);
    const struct place marker = {s->directory, s->marker};
    bool owed_reload = disk_type(marker) != 0;
    if (!run(t, s, node, revision, why) || !create_marker(t, s, why))
        return false;
    if (renameat(s->directory, s->draft, s->directory, s->name) == 0)
        return durable_sync(s->directory) || problem_errno(why, "sync", s->directory_path);
    if (errno == EBUSY)
        problem_set(why, "cannot replace %s: it is a mount point; mount its directory instead",
                    s->name);
    else
        problem_errno(why, "replace", s->name);
    if (!owed_reload) /* otherwise every retry would reload the old version */
        disk_remove_all(marker);
    return false;
}

static bool check_folder(struct target *t, const struct site *s, struct folder *f,
                         const struct tree *node, uint64_t revision, struct problem *why)
{
    if (t->options->check == NULL)
        return true;
    bool ok = folder_draft(f, why) && run(t, s, node, revision, why);
    folder_sweep(f, false);
    (void)folder_plan(f, node);
    return ok;
}

static bool install_folder(struct target *t, const struct site *s, const struct tree *node,
                           uint64_t revision, bool *changed, struct problem *why)
{
    struct folder f;
    bool is_first = t->known_files.count == 0;
    bool ok = folder_open(&f, s->directory, t->source, &t->rights, &t->known_files, why);
    *changed = ok && folder_plan(&f, node);
    if (f.skipped_count > t->skipped_count)
        text_message("%s: names that start with " FOLDER_RESERVED
                     " are reserved; skipped %zu, with any that are too long for a file",
                     t->source, f.skipped_count);
    t->skipped_count = f.skipped_count;
    folder_sweep(&f, is_first);
    if (*changed)
        ok = check_folder(t, s, &f, node, revision, why) && folder_stage(&f, why) &&
             create_marker(t, s, why);
    if (ok) {
        ok = folder_commit(&f, *changed, revision, why);
        t->may_be_mixed = !ok;
    }
    if (*changed)
        folder_sweep(&f, false);
    folder_release(&f);
    return ok;
}

static bool install_stream(struct target *t, const struct tree *node, uint64_t revision,
                           bool *changed, struct problem *why)
{
    *changed = !outlet_has(&t->outlet, node->value, node->length);
    if (*changed && !(run(t, NULL, node, revision, why) &&
                      outlet_write(&t->outlet, node->value, node->length, why)))
        return false;
    t->owes_reload |= *changed;
    t->revision = revision;
    return true;
}

bool target_install(struct target *t, const struct tree *node, uint64_t revision, bool *changed,
                    struct problem *why)
{
    if (t->is_stream)
        return install_stream(t, node, revision, changed, why);
    struct site s;
    bool ok = site_open(&s, t, why) && lock(t, &s, why);
    if (ok) {
        ok = (t->options->recursive ? install_folder : install_file)(t, &s, node, revision, changed,
                                                                     why);
        disk_remove_all((struct place){s.directory, s.draft});
    }
    if (ok)
        t->revision = revision;
    site_close(&s);
    return ok;
}

bool target_prepare(struct target *t, struct tree *nodes, struct problem *why)
{
    if (t->is_stream)
        return outlet_prepare(&t->outlet, t->options, why);
    struct site s;
    struct folder f = {0};
    bool ok = site_open(&s, t, why);
    if (ok)
        (void)try_lock(&s);
    ok = ok && (!t->options->recursive ||
                folder_open(&f, s.directory, t->source, &t->rights, &t->known_files, why));
    folder_recall(&f, nodes);
    t->revision = f.listed_revision;
    t->may_be_mixed = t->options->recursive;
    folder_release(&f);
    site_close(&s);
    return ok;
}

static bool reload(struct target *t, const struct site *s, struct problem *why)
{
    return t->options->exec != NULL ? run(t, s, NULL, t->revision, why)
                                    : pidfile_signal(t->options->pidfile, t->signal_number, why);
}

bool target_reload(struct target *t, struct problem *why)
{
    if (!reloads(t) || t->may_be_mixed)
        return true;
    if (t->is_stream) {
        t->owes_reload = t->owes_reload && !reload(t, NULL, why);
        return !t->owes_reload;
    }
    struct site s;
    bool ok = site_open(&s, t, why);
    if (ok && disk_type((struct place){s.directory, s.marker}) != 0) {
        ok = reload(t, &s, why);
        if (ok)
            disk_remove_all((struct place){s.directory, s.marker});
    }
    site_close(&s);
    return ok;
}
