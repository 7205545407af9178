/* backup_file.c - reads a backup; see backup_file.h. SQLite sees a file only after its checksum has
 * matched. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coordd/storage/backup_internal.h"
#include "coordd/storage/sqlite_header.h"
#include "libcoord/base/check.h"
#include "libcoord/base/plain_backup.h"

enum { READ_BYTES = 64 * SEAL_PAGE_BYTES };

struct backup_file {
    sqlite3 *db; /* owned; NULL if the file is plain */
    int plain_fd;
    struct backup_info info;
    struct buffer about;
    bool has_info;
};

int backup_connect(const char *path, int flags, sqlite3 **ret)
{
    /* SQLite gives names like ":memory:" and "file:x" a meaning. */
    char *plain = sqlite3_mprintf("%s%s", path[0] == '/' ? "" : "./", path);

    CHECK(plain != NULL);
    int rc = sqlite3_open_v2(plain, ret, flags | SQLITE_OPEN_NOMUTEX, "unix-none");
    sqlite3_free(plain);
    if (rc != SQLITE_OK)
        return rc;
    return database_execute(*ret, "PRAGMA trusted_schema=OFF; PRAGMA mmap_size=0;"
                                  "PRAGMA cache_size=-512");
}

bool backup_compute_seal(int fd, struct seal *ret)
{
    uint8_t *part = check_malloc(READ_BYTES);
    ssize_t got;

    *ret = (struct seal){0};
    while ((got = pread(fd, part, READ_BYTES, (off_t)ret->bytes)) > 0)
        seal_add(ret, slice_of(part, (size_t)got));
    free(part);
    return got == 0;
}

static enum store_result damaged(const char *text, char *why, size_t why_bytes)
{
    store_say(why, why_bytes, "%s", text);
    return STORE_CORRUPT;
}

static enum store_result check_bytes(int fd, bool *ret_is_plain, char *why, size_t why_bytes)
{
    uint8_t header[HEADER_BYTES] = {0};
    struct stat found;
    struct seal seal;

    if (fstat(fd, &found) != 0 || !S_ISREG(found.st_mode)) {
        store_say(why, why_bytes, "not a regular file");
        return STORE_NOT_INITIALISED;
    }
    if (found.st_size == 0)
        return damaged("the file is empty", why, why_bytes);
    if (pread(fd, header, sizeof header, 0) < 0)
        return store_say_errno(why, why_bytes, "read", "the file");
    bool is_plain = memcmp(header, PLAIN_BACKUP_MAGIC, sizeof PLAIN_BACKUP_MAGIC) == 0;
    if (!is_plain && header_number(header + HEADER_APPLICATION_ID) != BACKUP_APPLICATION_ID)
        return damaged("not a Coord backup, or its header is damaged", why, why_bytes);
    uint64_t expected = (uint64_t)header_number(header + HEADER_PAGES) * SEAL_PAGE_BYTES;
    if (!is_plain && (uint64_t)found.st_size < expected) {
        store_say(why, why_bytes, "the backup is cut off: it has %" PRIu64 " of %" PRIu64 " bytes",
                  (uint64_t)found.st_size, expected);
        return STORE_CORRUPT;
    }
    if (!backup_compute_seal(fd, &seal))
        return store_say_errno(why, why_bytes, "read", "the file");
    if (!seal_matches(&seal))
        return damaged("the backup is damaged or was modified: its checksum is wrong", why,
                       why_bytes);
    *ret_is_plain = is_plain;
    if (is_plain || header_number(header + HEADER_VERSION) == BACKUP_FORMAT)
        return STORE_OK;
    store_say(why, why_bytes, "the backup has format %u; this version reads only format %d",
              header_number(header + HEADER_VERSION), BACKUP_FORMAT);
    return STORE_OTHER_FORMAT;
}

static struct slice column(sqlite3_stmt *row, int index)
{
    const void *data = sqlite3_column_blob(row, index);

    return slice_of(data, data == NULL ? 0 : (size_t)sqlite3_column_bytes(row, index));
}

static void take_info(sqlite3_stmt *row, void *context)
{
    struct backup_file *f = context;
    struct backup_info *info = &f->info;
    const char *cell = (const char *)sqlite3_column_text(row, 0);
    struct slice name = column(row, 1), about = column(row, 9);

    if (cell == NULL || !hex_decode(cell, info->cell, sizeof info->cell) || name.length == 0 ||
        name.length > REPLICA_CELL_NAME_BYTES_MAX)
        return;
    memcpy(info->name, name.data, name.length);
    info->member = (uint32_t)sqlite3_column_int64(row, 2);
    info->level = (uint32_t)sqlite3_column_int64(row, 3);
    info->epoch = (uint64_t)sqlite3_column_int64(row, 4);
    info->slot = (uint64_t)sqlite3_column_int64(row, 5);
    info->revision = (uint64_t)sqlite3_column_int64(row, 6);
    info->time_ms = (uint64_t)sqlite3_column_int64(row, 7);
    info->records_count = (uint64_t)sqlite3_column_int64(row, 8);
    buffer_put(&f->about, about.data, about.length);
    info->about = buffer_slice(&f->about);
    f->has_info = true;
}

static enum store_result unreadable(int rc, const char *table, char *why, size_t why_bytes)
{
    store_say(why, why_bytes, "cannot read the table `%s`: %s", table, sqlite3_errstr(rc));
    return rc == SQLITE_IOERR || rc == SQLITE_CANTOPEN || rc == SQLITE_NOMEM ? STORE_FAILED
                                                                             : STORE_CORRUPT;
}

/* Opens a plain backup, and takes ownership of `fd`. */
static enum store_result open_plain(int fd, struct backup_file **ret, char *why, size_t why_bytes)
{
    struct backup_file *f = check_calloc(1, sizeof *f);
    enum store_result r = backup_plain_read(fd, NULL, NULL, &f->info, why, why_bytes);

    f->plain_fd = fd;
    f->info.is_plain = true;
    if (r == STORE_OK)
        *ret = f;
    else
        backup_file_close(f);
    return r;
}

static void take_hold(sqlite3_stmt *row, void *context)
{
    ((struct backup_info *)context)->level_hold = sqlite3_column_int(row, 0) != 0;
}

enum store_result backup_file_open(const char *path, struct backup_file **ret, char *why,
                                   size_t why_bytes)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK); /* a FIFO must not block */

    if (fd < 0) {
        bool is_missing = errno == ENOENT || errno == ENOTDIR;
        enum store_result problem = store_say_errno(why, why_bytes, "open", "the file");

        return is_missing ? STORE_NOT_INITIALISED : problem;
    }
    bool is_plain = false;
    enum store_result r = check_bytes(fd, &is_plain, why, why_bytes);
    if (is_plain)
        return open_plain(fd, ret, why, why_bytes);
    close(fd);
    if (r != STORE_OK)
        return r;
    struct backup_file *f = check_calloc(1, sizeof *f);
    int rc = backup_connect(path, SQLITE_OPEN_READONLY, &f->db);
    if (rc == SQLITE_OK)
        rc = database_ask(f->db,
                          "SELECT cell, name, member, level, epoch, slot, revision, time_ms,"
                          " records, about FROM backup",
                          take_info, f);
    if (!f->has_info) {
        backup_file_close(f);
        return unreadable(rc == SQLITE_OK ? SQLITE_CORRUPT : rc, "backup", why, why_bytes);
    }
    /* Files up to 0.13.0 lack this column. */
    (void)!database_ask(f->db, "SELECT level_hold FROM backup", take_hold, &f->info);
    *ret = f;
    return STORE_OK;
}

void backup_file_close(struct backup_file *f)
{
    if (f == NULL)
        return;
    if (f->info.is_plain)
        close(f->plain_fd);
    CHECK(sqlite3_close(f->db) == SQLITE_OK);
    buffer_release(&f->about);
    free(f);
}

const struct backup_info *backup_file_info(const struct backup_file *f)
{
    return &f->info;
}

enum store_result backup_file_read(struct backup_file *f, checkpoint_take_record *take,
                                   void *context, char *why, size_t why_bytes)
{
    if (f->info.is_plain)
        return backup_plain_read(f->plain_fd, take, context, NULL, why, why_bytes);
    sqlite3_stmt *row;
    bool intact = true;
    int rc = sqlite3_prepare_v2(f->db, RECORDS_IN_ORDER, -1, &row, NULL);

    for (bool more = rc == SQLITE_OK; more && (rc = sqlite3_step(row)) == SQLITE_ROW;) {
        struct slice key = column(row, 0), value = column(row, 1);

        intact = sqlite3_column_int64(row, 2) == record_checksum(key, value);
        more = intact && take(context, key, value);
    }
    sqlite3_finalize(row);
    if (!intact)
        return damaged("a record has a wrong checksum", why, why_bytes);
    return rc == SQLITE_ROW || rc == SQLITE_DONE ? STORE_OK
                                                 : unreadable(rc, "record", why, why_bytes);
}
