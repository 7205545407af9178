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
#include "coordd/storage/access.h"
#include "libcoord/files/durable.h"

#define SUFFIX_FORMAT "%Y%m%dT%H%M%SZ.backup"

/* Times are Unix seconds; 0: none. */
struct backup_times {
    uint32_t count;
    time_t oldest; /* other than the reference time */
    time_t newest; /* not later than the reference time */
    time_t next;   /* the first after the reference time */
};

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
    f->dir = dir;
    f->seat = seat;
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

static bool survey(const struct backup_folder *f, time_t reference, struct backup_times *s)
{
    DIR *listing = opendir(f->dir);

    *s = (struct backup_times){0};
    if (listing == NULL)
        return false;
    for (const struct dirent *entry; (entry = readdir(listing)) != NULL;) {
        time_t when = time_of(f, entry->d_name);

        if (when <= 0)
            continue;
        s->count++;
        if (when != reference && (s->oldest == 0 || when < s->oldest))
            s->oldest = when;
        if (when <= reference && when > s->newest)
            s->newest = when;
        if (when > reference && (s->next == 0 || when < s->next))
            s->next = when;
    }
    (void)closedir(listing);
    return true;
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

uint64_t backup_folder_newest(const struct backup_folder *f, uint64_t now_ms)
{
    struct backup_times s;

    return survey(f, (time_t)(now_ms / 1000), &s) ? (uint64_t)s.newest * 1000 : 0;
}

bool backup_folder_publish(const struct backup_folder *f, uint64_t time_ms,
                           char path[BACKUP_PATH_BYTES], char *why)
{
    path_of(f, (time_t)(time_ms / 1000), path);
    return durable_rename(AT_FDCWD, f->partial, path) || failed("create", path, why);
}

/* Returns the time of the backup to delete next. The first file dated in the future counts as being
 * as old as it is ahead. Otherwise the files of a clock that was once wrong would stay for good, in
 * place of newer backups. */
static time_t first_to_delete(const struct backup_times *s, time_t now)
{
    return s->next != 0 && s->next - now > now - s->oldest ? s->next : s->oldest;
}

bool backup_folder_prune(const struct backup_folder *f, uint64_t time_ms, uint32_t keep, char *why)
{
    char path[BACKUP_PATH_BYTES];
    time_t now = (time_t)(time_ms / 1000);

    for (struct backup_times s; survey(f, now, &s);) {
        if (s.count <= keep)
            return true;
        path_of(f, first_to_delete(&s, now), path);
        if (unlink(path) != 0)
            return failed("delete", path, why);
    }
    return failed("list", f->dir, why);
}
