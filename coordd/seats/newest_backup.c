/* newest_backup.c - see newest_backup.h. */
#define _GNU_SOURCE
#include "coordd/seats/newest_backup.h"

#include <dirent.h>
#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "coordd/admin/verify.h"
#include "coordd/os/log.h"
#include "coordd/state/byzantine/links.h"
#include "coordd/state/epoch.h"
#include "libcoord/base/check.h"

enum { FULLEST_EPOCHS_MAX = 4 }; /* a limit, as backups of earlier epochs are never deleted */

struct candidate {
    struct backup_name parts;
    struct seat_backup holds; /* zero until the file has been opened */
    char name[sizeof((struct dirent *)NULL)->d_name];
};

struct candidates {
    struct candidate *list; /* owned */
    size_t count;
};

static int newest_first(const void *a, const void *b)
{
    const struct candidate *x = a, *y = b;
    if (x->parts.epoch != y->parts.epoch)
        return x->parts.epoch > y->parts.epoch ? -1 : 1;
    int order = seat_backup_is_newer(y->holds, x->holds) - seat_backup_is_newer(x->holds, y->holds);
    return order != 0
               ? order
               : (x->parts.time_ms < y->parts.time_ms) - (x->parts.time_ms > y->parts.time_ms);
}

/* Returns whether the folder is missing although its parent exists. A missing parent is often a
 * missing mount, as in backup_folder_create. */
static bool is_new_folder(const char *dir)
{
    char copy[SETTING_TEXT_BYTES_MAX];
    (void)snprintf(copy, sizeof copy, "%s", dir);
    return errno == ENOENT && access(dirname(copy), X_OK) == 0;
}

static bool list_candidates(const struct serve_config *config, struct candidates *ret)
{
    DIR *listing = opendir(config->backup.dir);
    const struct dirent *entry;
    if (listing == NULL)
        return is_new_folder(config->backup.dir);
    while (errno = 0, (entry = readdir(listing)) != NULL) {
        struct candidate c = {0};
        if (!backup_name_parse(entry->d_name, config->cell, &c.parts))
            continue;
        (void)snprintf(c.name, sizeof c.name, "%s", entry->d_name);
        ret->list = check_realloc(ret->list, (ret->count + 1) * sizeof c);
        ret->list[ret->count++] = c;
    }
    int error = errno;
    (void)closedir(listing);
    if (ret->count > 0)
        qsort(ret->list, ret->count, sizeof *ret->list, newest_first);
    errno = error;
    return error == 0;
}

/* Opens a backup of this cell, and with `whole` also loads and verifies its state. Logs a failure
 * and returns false. */
static bool load(const struct serve_config *config, const char *name, bool whole,
                 struct newest_backup *ret)
{
    char why[BACKUP_WHY_BYTES] = "it belongs to another cell";
    *ret = (struct newest_backup){0};
    (void)snprintf(ret->path, sizeof ret->path, "%s/%.*s", config->backup.dir,
                   BACKUP_PREFIX_BYTES + 32, name);
    enum store_result result =
        whole ? verify_open_backup(ret->path, "verify", &ret->file, &ret->state, why)
              : backup_file_open(ret->path, &ret->file, why, sizeof why);
    if (result == STORE_OK && (!whole || state_key_set(ret->state).length == 0) &&
        memcmp(backup_file_info(ret->file)->cell, config->cell, sizeof config->cell) == 0)
        return true;
    LOG_ERROR("backup", log_text("file", ret->path), log_text("text", why),
              log_text("so", "the cell is not founded from this file"));
    newest_backup_release(ret);
    return false;
}

/* Loads the newest intact backup into `best`. Within an epoch the contents decide, because the
 * times in the names come from clocks that differ and step. */
static void choose(const struct serve_config *config, const struct candidates *all,
                   struct newest_backup *best)
{
    struct candidate *end = all->list + all->count, *next = all->list;
    while (next < end) {
        struct candidate *first = next;
        for (; next < end && next->parts.epoch == first->parts.epoch; next++) {
            if (load(config, next->name, false, best))
                next->holds = newest_backup_rank(best);
            newest_backup_release(best);
        }
        qsort(first, (size_t)(next - first), sizeof *first, newest_first);
        for (const struct candidate *c = first; c < next && c->holds.rank != 0; c++)
            if (load(config, c->name, true, best))
                return;
    }
}

static void weigh(const struct newest_backup *b, struct newest_backup *newest)
{
    uint64_t size = state_lasting_count(b->state);
    if (size <= newest->contents.fullest_size)
        return;
    newest->contents.fullest_size = size;
    newest->contents.fullest_revision = backup_file_info(b->file)->revision;
    (void)snprintf(newest->names.fullest, sizeof newest->names.fullest, "%s",
                   strrchr(b->path, '/') + 1);
}

/* Describes the newest backup, and finds the fullest of the latest FULLEST_EPOCHS_MAX epochs. The
 * last intact file of an earlier epoch stands for that epoch. */
static void describe(const struct serve_config *config, const struct candidates *all,
                     struct newest_backup *newest)
{
    uint64_t epoch = backup_file_info(newest->file)->epoch;
    int epochs = 1;
    newest->contents.size = state_lasting_count(newest->state);
    newest->contents.begun = state_begun_revision(newest->state);
    (void)snprintf(newest->names.newest, sizeof newest->names.newest, "%s",
                   strrchr(newest->path, '/') + 1);
    weigh(newest, newest);
    for (size_t i = 0; i < all->count && epochs < FULLEST_EPOCHS_MAX; i++) {
        struct newest_backup earlier;
        if (all->list[i].parts.epoch >= epoch || !load(config, all->list[i].name, true, &earlier))
            continue;
        epoch = all->list[i].parts.epoch;
        epochs++;
        weigh(&earlier, newest);
        newest_backup_release(&earlier);
    }
}

bool newest_backup_load(const struct serve_config *config, struct newest_backup *ret, char *why)
{
    struct candidates all = {0};
    bool listed = config->backup.dir[0] == '\0' || list_candidates(config, &all);
    *ret = (struct newest_backup){0};
    if (!listed)
        (void)snprintf(why, SETTINGS_WHY_BYTES, "cannot list the backups in %.300s: %s",
                       config->backup.dir, strerror(errno));
    else if (all.count > 0)
        choose(config, &all, ret);
    if (ret->file != NULL)
        describe(config, &all, ret);
    if (listed && all.count > 0 && ret->file == NULL)
        (void)snprintf(why, SETTINGS_WHY_BYTES,
                       "no backup in %.300s is usable; move them away to found the cell without "
                       "them",
                       config->backup.dir);
    free(all.list);
    return listed && (all.count == 0 || ret->file != NULL);
}

struct seat_backup newest_backup_rank(const struct newest_backup *b)
{
    if (b->file == NULL)
        return (struct seat_backup){0};
    const struct backup_info *info = backup_file_info(b->file);
    return (struct seat_backup){.rank = info->revision + 1, .slot = info->slot};
}

void newest_backup_release(struct newest_backup *b)
{
    backup_file_close(b->file);
    state_free(b->state);
    b->file = NULL;
    b->state = NULL;
}
