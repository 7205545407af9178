/* newest_backup.c - see newest_backup.h. */
#define _GNU_SOURCE
#include "coordd/memory/newest_backup.h"

#include <dirent.h>
#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "coordd/admin/verify.h"
#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "coordd/state/byzantine/links.h"
#include "libcoord/base/check.h"

struct candidate {
    struct backup_name parts;
    char name[sizeof((struct dirent *)NULL)->d_name];
};

struct candidates {
    struct candidate *list; /* owned */
    size_t count;
};

/* The latest epoch first. Within it the seats follow one another, each with its newest first. */
static int newest_first(const void *a, const void *b)
{
    const struct backup_name *x = a, *y = b;
    if (x->epoch != y->epoch)
        return x->epoch > y->epoch ? -1 : 1;
    if (x->seat != y->seat)
        return x->seat < y->seat ? -1 : 1;
    return (x->time_ms < y->time_ms) - (x->time_ms > y->time_ms);
}

/* A missing parent is often a missing mount, as in backup_folder_create. */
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
        struct candidate c;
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

static bool load(const struct serve_config *config, const char *name, struct newest_backup *ret)
{
    char why[BACKUP_WHY_BYTES] = "it belongs to another cell";
    *ret = (struct newest_backup){0};
    (void)snprintf(ret->path, sizeof ret->path, "%s/%.*s", config->backup.dir,
                   BACKUP_PREFIX_BYTES + 32, name);
    if (verify_open_backup(ret->path, "verify", &ret->file, &ret->state, why) == STORE_OK &&
        state_key_set(ret->state).length == 0 &&
        memcmp(backup_file_info(ret->file)->cell, config->cell, sizeof config->cell) == 0)
        return true;
    LOG_ERROR("backup", log_text("file", ret->path), log_text("text", why),
              log_text("so", "the cell is not founded from this file"));
    newest_backup_release(ret);
    return false;
}

/* Seats may share the folder, and their clocks differ, so revisions decide between the seats'
 * newest. A name with a time in the future comes from a wrong clock, and hides no other. */
static void choose(const struct serve_config *config, const struct candidates *all,
                   struct newest_backup *best)
{
    struct backup_name found = {0};
    for (const struct candidate *c = all->list;
         c < all->list + all->count && c->parts.epoch >= found.epoch; c++) {
        struct newest_backup next;
        if (c->parts.seat == found.seat || !load(config, c->name, &next))
            continue;
        if (newest_backup_rank(&next) > newest_backup_rank(best)) {
            newest_backup_release(best);
            *best = next;
        } else {
            newest_backup_release(&next);
        }
        if (c->parts.time_ms <= (uint64_t)clock_wall_ms())
            found = c->parts;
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
    if (listed && all.count > 0 && ret->file == NULL)
        (void)snprintf(why, SETTINGS_WHY_BYTES,
                       "no backup in %.300s is usable; move them away to found the cell without "
                       "them",
                       config->backup.dir);
    free(all.list);
    return listed && (all.count == 0 || ret->file != NULL);
}

uint64_t newest_backup_rank(const struct newest_backup *b)
{
    return b->file == NULL ? 0 : backup_file_info(b->file)->revision + 1;
}

void newest_backup_release(struct newest_backup *b)
{
    backup_file_close(b->file);
    state_free(b->state);
    b->file = NULL;
    b->state = NULL;
}
