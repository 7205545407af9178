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
    return seat_backup_is_newer(y->holds, x->holds) - seat_backup_is_newer(x->holds, y->holds);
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

/* Finds the fullest backup of the latest FULLEST_EPOCHS_MAX epochs. The last file of each epoch
 * stands for that epoch. A file that cannot be opened is left out. */
static void find_fullest(const struct serve_config *config, const struct candidates *all,
                         struct fullest_backup *ret)
{
    const struct candidate *end = all->list + all->count, *next = all->list;
    for (int epochs = 0; next < end && epochs < FULLEST_EPOCHS_MAX; epochs++) {
        const struct candidate *last = next;
        char path[sizeof config->backup.dir + sizeof last->name], why[BACKUP_WHY_BYTES];
        struct backup_file *file;
        for (; next < end && next->parts.epoch == last->parts.epoch; next++)
            last = next->parts.time_ms > last->parts.time_ms ? next : last;
        (void)snprintf(path, sizeof path, "%s/%s", config->backup.dir, last->name);
        if (backup_file_open(path, &file, why, sizeof why) != STORE_OK)
            continue;
        const struct backup_info *info = backup_file_info(file);
        if (info->records_count > ret->records_count) {
            *ret = (struct fullest_backup){"", info->epoch, info->records_count, config->seat};
            (void)snprintf(ret->name, sizeof ret->name, "%s", last->name);
        }
        backup_file_close(file);
    }
}

bool newest_backup_hides(const struct newest_backup *b, const struct fullest_backup *other)
{
    if (b->file == NULL || other->epoch >= backup_file_info(b->file)->epoch)
        return false;
    uint64_t count = backup_file_info(b->file)->records_count;
    return other->records_count > (state_nodes_count(b->state) <= 1 ? count : 2 * count);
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
        find_fullest(config, &all, &ret->fullest);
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
