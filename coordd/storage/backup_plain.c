/* backup_plain.c - reads a backup that was downloaded from a Byzantine cell
 * (libcoord/base/plain_backup.h). */
#define _GNU_SOURCE
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "coordd/contract/cell_config.h"
#include "coordd/storage/backup_internal.h"
#include "libcoord/base/check.h"
#include "libcoord/base/plain_backup.h"

enum { READ_BYTES = 64 * SEAL_PAGE_BYTES };

struct taking {
    checkpoint_take_record *take;
    void *context;
    bool stopped;
};

static bool pass_on(void *context, struct slice key, struct slice value)
{
    struct taking *t = context;

    t->stopped = t->take != NULL && !t->take(t->context, key, value);
    return !t->stopped;
}

static void describe(const struct plain_backup_reader *r, struct backup_info *info)
{
    *info = (struct backup_info){.member = r->header.member,
                                 .level = LEVEL_BOUNDS,
                                 .epoch = r->header.epoch,
                                 .slot = r->header.slot,
                                 .revision = r->revision,
                                 .time_ms = r->time_ms,
                                 .records_count = r->records_count,
                                 .is_plain = true};
    memcpy(info->cell, r->cell, sizeof info->cell);
    memcpy(info->name, r->header.name, REPLICA_CELL_NAME_BYTES_MAX);
}

enum store_result backup_plain_read(int fd, checkpoint_take_record *take, void *context,
                                    struct backup_info *ret_info, char *why, size_t why_bytes)
{
    struct taking t = {take, context, false};
    struct plain_backup_reader r = {0};
    uint8_t *part = check_malloc(READ_BYTES);
    enum store_result result = STORE_OK;
    bool good = true;
    ssize_t got = 0;

    for (off_t at = 0; good && (got = pread(fd, part, READ_BYTES, at)) > 0; at += got)
        good = plain_backup_read(&r, slice_of(part, (size_t)got), pass_on, &t);
    if (got < 0) {
        result = store_say_errno(why, why_bytes, "read", "the file");
    } else if (r.header.format > PLAIN_BACKUP_FORMAT) {
        store_say(why, why_bytes, "the backup has format %u; this version reads only format %d",
                  r.header.format, PLAIN_BACKUP_FORMAT);
        result = STORE_OTHER_FORMAT;
    } else if (!t.stopped && !(good && plain_backup_is_whole(&r))) {
        store_say(why, why_bytes, "the backup's header or a record is malformed");
        result = STORE_CORRUPT;
    } else if (ret_info != NULL) {
        describe(&r, ret_info);
    }
    plain_backup_release(&r);
    free(part);
    return result;
}
