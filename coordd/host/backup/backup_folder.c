/* backup_folder.c - see backup_folder.h. */
#define _GNU_SOURCE
#include "coordd/host/backup/backup_folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "coordd/contract/cell_config.h"
#include "coordd/host/backup/backup_nodes.h"
#include "coordd/storage/access.h"
#include "libcoord/base/check.h"
#include "libcoord/files/durable.h"

#define SUFFIX_FORMAT "%Y%m%dT%H%M%SZ.backup"

static bool failed(const char *doing, const char *path, char *why)
{
    (void)snprintf(why, BACKUP_WHY_BYTES, "cannot %s %.400s: %s", doing, path, strerror(errno));
    return false;
}

void backup_folder_init(struct backup_folder *f, const char *dir, const struct store_identity *own,
                        uint32_t seat, uint64_t epoch)
{
    char cell[2 * sizeof own->cell + 1], later[24] = "";

    if (epoch > CELL_EPOCH_FIRST)
        (void)snprintf(later, sizeof later, "-e%" PRIu64, epoch);
    hex_encode(own->cell, sizeof own->cell, cell);
    *f = (struct backup_folder){.dir = dir, .seat = seat};
    (void)snprintf(f->prefix, sizeof f->prefix, "%s-%s-m%" PRIu32 "%s-", own->cell_name, cell, seat,
                   later);
    (void)snprintf(f->partial, sizeof f->partial, "%s/.%s-m%" PRIu32 "%s.partial", dir, cell, seat,
                   later);
}

bool backup_name_parse(const char *name, const uint8_t cell[REPLICA_CELL_ID_BYTES],
                       struct backup_name *ret)
{
    char id[2 * REPLICA_CELL_ID_BYTES + 1], middle[sizeof id + 3], *end;
    uint64_t epoch = CELL_EPOCH_FIRST;
    struct tm utc = {0};

    hex_encode(cell, REPLICA_CELL_ID_BYTES, id);
    (void)snprintf(middle, sizeof middle, "-%s-m", id);
    const char *at = strstr(name, middle);
    uint64_t seat = at == NULL ? 0 : strtoull(at + strlen(middle), &end, 10);
    if (seat == 0)
        return false;
    if (strncmp(end, "-e", 2) == 0)
        epoch = strtoull(end + 2, &end, 10);
    end = strptime(end, "-" SUFFIX_FORMAT, &utc);
    if (end == NULL || *end != '\0')
        return false;
    *ret = (struct backup_name){
        .seat = seat, .epoch = epoch, .time_ms = (uint64_t)timegm(&utc) * 1000};
    return true;
}

static void path_of(const struct backup_folder *f, time_t when, char path[BACKUP_PATH_BYTES])
{
    char suffix[48] = "";
    struct tm utc;

    if (gmtime_r(&when, &utc) != NULL)
        (void)strftime(suffix, sizeof suffix, SUFFIX_FORMAT, &utc);
    (void)snprintf(path, BACKUP_PATH_BYTES, "%s/%s%s", f->dir, f->prefix, suffix);
}

/* Returns the time in a file name, or 0 unless it is exactly the name of one of this member's
 * backups. */
static time_t time_of(const struct backup_folder *f, const char *name)
{
    size_t length = strlen(f->prefix);
    char path[BACKUP_PATH_BYTES];
    struct tm utc = {0};

    if (strncmp(name, f->prefix, length) != 0 ||
        strptime(name + length, SUFFIX_FORMAT, &utc) == NULL)
        return 0;
    time_t when = timegm(&utc);
    path_of(f, when, path);
    return strcmp(path + strlen(f->dir) + 1, name) == 0 ? when : 0;
}

static int compare_times(const void *a, const void *b)
{
    const struct backup_known *x = a, *y = b;
    return (x->when > y->when) - (x->when < y->when);
}

/* Brings f->known up to date. A file that stays keeps its hash. */
static bool survey(struct backup_folder *f)
{
    DIR *listing = opendir(f->dir);
    struct backup_known *all = NULL;
    size_t count = 0;

    if (listing == NULL)
        return false;
    for (const struct dirent *entry; (entry = readdir(listing)) != NULL;) {
        const struct backup_known file = {.when = time_of(f, entry->d_name)}, *before = NULL;
        if (file.when <= 0)
            continue;
        if (f->known_count > 0)
            before = bsearch(&file, f->known, f->known_count, sizeof file, compare_times);
        all = check_realloc(all, (count + 1) * sizeof *all);
        all[count++] = before != NULL ? *before : file;
    }
    (void)closedir(listing);
    if (count > 0)
        qsort(all, count, sizeof *all, compare_times);
    free(f->known);
    f->known = all;
    f->known_count = count;
    return true;
}

/* Returns the number of files that are not later than `now`. */
static size_t count_until(const struct backup_folder *f, time_t now)
{
    size_t count = 0;
    while (count < f->known_count && f->known[count].when <= now)
        count++;
    return count;
}

void backup_folder_release(struct backup_folder *f)
{
    free(f->known);
}

bool backup_folder_create(const struct backup_folder *f, char *why)
{
    if (mkdir(f->dir, 0700) != 0)
        return errno == EEXIST || failed("create", f->dir, why);
    return durable_sync_name(AT_FDCWD, f->dir) || failed("sync the parent of", f->dir, why);
}

void backup_folder_restrict(const struct backup_folder *f,
                            const uint8_t cell[REPLICA_CELL_ID_BYTES])
{
    char path[BACKUP_PATH_BYTES + NAME_MAX];
    struct backup_name name;
    DIR *listing = opendir(f->dir);

    if (listing == NULL)
        return;
    for (const struct dirent *entry; (entry = readdir(listing)) != NULL;) {
        (void)snprintf(path, sizeof path, "%s/%s", f->dir, entry->d_name);
        if (backup_name_parse(entry->d_name, cell, &name) && name.seat == f->seat)
            (void)access_restrict_file(path);
    }
    (void)closedir(listing);
}

uint64_t backup_folder_newest(struct backup_folder *f, uint64_t now_ms)
{
    size_t count = survey(f) ? count_until(f, (time_t)(now_ms / 1000)) : 0;
    return count > 0 ? (uint64_t)f->known[count - 1].when * 1000 : 0;
}

bool backup_folder_publish(const struct backup_folder *f, uint64_t time_ms,
                           char path[BACKUP_PATH_BYTES], char *why)
{
    path_of(f, (time_t)(time_ms / 1000), path);
    return durable_rename(AT_FDCWD, f->partial, path) || failed("create", path, why);
}

static uint64_t hash_at(struct backup_folder *f, size_t index)
{
    char path[BACKUP_PATH_BYTES];
    struct backup_known *file = &f->known[index];
    path_of(f, file->when, path);
    if (file->nodes_hash == 0 && !f->is_stopping)
        f->is_stopping = !backup_nodes_hash(f->feed, path, &file->nodes_hash);
    return file->nodes_hash;
}

/* Returns the index of the backup to delete next. The first file dated in the future counts as
 * being as old as it is ahead. Otherwise the files of a clock that was once wrong would stay for
 * good, in place of newer backups. */
static size_t first_to_delete(struct backup_folder *f, time_t now)
{
    const size_t past = count_until(f, now);
    const time_t oldest = f->known[0].when;
    for (size_t i = past; i > 1; i--)
        if (hash_at(f, i - 1) != 0 && hash_at(f, i - 2) == f->known[i - 1].nodes_hash)
            return i - 2;
    return past < f->known_count && f->known[past].when - now > now - oldest ? past : 0;
}

bool backup_folder_prune(struct backup_folder *f, uint64_t time_ms, uint32_t keep, char *why)
{
    char path[BACKUP_PATH_BYTES];
    while (survey(f)) {
        if (f->known_count <= keep)
            return true;
        path_of(f, f->known[first_to_delete(f, (time_t)(time_ms / 1000))].when, path);
        if (f->is_stopping)
            return true; /* the comparison is incomplete */
        if (unlink(path) != 0)
            return failed("delete", path, why);
    }
    return failed("list", f->dir, why);
}
