/* backup_writer.c - see backup_writer.h. */
#define _GNU_SOURCE
#include "coordd/storage/backup_writer.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "coordd/contract/checkpoint_about.h"
#include "coordd/contract/chunk.h"
#include "coordd/storage/backup_internal.h"
#include "libcoord/base/check.h"
#include "libcoord/base/plain_backup.h"

/* The writer syncs after this many bytes. One large fsync at the end would delay the log's fsyncs
 * on the same disk. */
enum { SYNC_EVERY_BYTES = 8 * 1024 * 1024 };

/* `seal` is the first table, so its only value ends page 2: that is SEAL_OFFSET. The keys that the
 * view decodes are described in coordd/state/record.h. `record` has a rowid: without one, a value
 * of 1 KiB would take an overflow page of 4 KiB. */
static const char SCHEMA[] =
    "CREATE TABLE seal (checksum BLOB NOT NULL);"
    "INSERT INTO seal VALUES (zeroblob(8));"
    "CREATE TABLE backup (cell TEXT, name TEXT, member INTEGER, level INTEGER, epoch INTEGER,"
    " slot INTEGER, revision INTEGER, time_ms INTEGER, time TEXT, records INTEGER,"
    " encoding INTEGER, hash TEXT, list BLOB, about BLOB, level_hold INTEGER);"
    "CREATE TABLE record (key BLOB PRIMARY KEY, value BLOB NOT NULL, checksum INTEGER NOT NULL);"
    "CREATE VIEW node (path, content) AS"
    " SELECT '/' || replace(CAST(substr(n.key, 3) AS TEXT), char(1), '/'),"
    " CAST(coalesce(c.value, '') AS TEXT)"
    " FROM record n LEFT JOIN record c ON c.key = CAST(x'04' || substr(n.key, 2) AS BLOB)"
    " WHERE n.key >= x'03' AND n.key < x'04';";

struct backup_writer {
    const char *path; /* borrowed */
    int fd;
    off_t plain_bytes; /* the length of a plain file so far; 0: the file is a database */
    sqlite3 *db;       /* owned */
    sqlite3_stmt *put; /* owned */
    uint64_t records_count, unsynced_bytes;
};

static bool system_failed(const struct backup_writer *w, char *why)
{
    (void)store_say_errno(why, BACKUP_WHY_BYTES, "write", w->path);
    return false;
}

static bool succeeded(const struct backup_writer *w, int rc, char *why)
{
    if (rc == SQLITE_OK)
        return true;
    int error = rc == SQLITE_FULL ? ENOSPC : sqlite3_system_errno(w->db);
    store_say(why, BACKUP_WHY_BYTES, "cannot write %s: %s", w->path,
              error != 0 ? strerror(error) : sqlite3_errstr(rc));
    return false;
}

static int create_tables(struct backup_writer *w)
{
    char settings[256];
    int rc = backup_connect(w->path, SQLITE_OPEN_READWRITE, &w->db);

    sqlite3_snprintf(sizeof settings, settings,
                     "PRAGMA journal_mode=OFF; PRAGMA synchronous=OFF; PRAGMA page_size=%d;"
                     "PRAGMA auto_vacuum=NONE; PRAGMA application_id=%d; PRAGMA user_version=%d;"
                     "BEGIN",
                     SEAL_PAGE_BYTES, BACKUP_APPLICATION_ID, BACKUP_FORMAT);
    if (rc == SQLITE_OK)
        rc = database_execute(w->db, settings);
    if (rc == SQLITE_OK)
        rc = database_execute(w->db, SCHEMA);
    if (rc == SQLITE_OK)
        rc = sqlite3_prepare_v2(w->db, "INSERT INTO record VALUES (?, ?, ?)", -1, &w->put, NULL);
    return rc;
}

static struct backup_writer *create(const char *path, bool is_plain, char *why)
{
    struct backup_writer *w = check_calloc(1, sizeof *w);

    w->path = path;
    w->fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    w->plain_bytes = is_plain ? PLAIN_BACKUP_HEADER_BYTES : 0;
    if (w->fd < 0 ? system_failed(w, why) : is_plain || succeeded(w, create_tables(w), why))
        return w;
    backup_writer_free(w);
    return NULL;
}

struct backup_writer *backup_writer_new(const char *path, char *why)
{
    return create(path, false, why);
}

struct backup_writer *backup_writer_new_plain(const char *path, char *why)
{
    return create(path, true, why);
}

void backup_writer_free(struct backup_writer *w)
{
    if (w == NULL)
        return;
    sqlite3_finalize(w->put);
    CHECK(sqlite3_close(w->db) == SQLITE_OK);
    if (w->fd >= 0)
        close(w->fd);
    free(w);
}

static void bind_slice(sqlite3_stmt *statement, int index, struct slice s)
{
    sqlite3_bind_blob(statement, index, checkpoint_blob(s), (int)s.length, SQLITE_STATIC);
}

static bool write_at(const struct backup_writer *w, struct slice bytes, off_t at, char *why)
{
    for (ssize_t done = 0, wrote; (size_t)done < bytes.length; done += wrote)
        if ((wrote = pwrite(w->fd, bytes.data + done, bytes.length - (size_t)done, at + done)) < 0)
            return system_failed(w, why);
    return true;
}

bool backup_writer_put(struct backup_writer *w, struct slice chunk, char *why)
{
    struct reader r = reader_of(chunk);

    for (struct chunk_record record; chunk_next(&r, &record); w->records_count++) {
        if (w->plain_bytes > 0)
            continue;
        bind_slice(w->put, 1, record.key);
        bind_slice(w->put, 2, record.value);
        sqlite3_bind_int64(w->put, 3, record_checksum(record.key, record.value));
        if (!succeeded(w, database_run(w->put), why))
            return false;
    }
    if (w->plain_bytes > 0) {
        if (!write_at(w, chunk, w->plain_bytes, why))
            return false;
        w->plain_bytes += (off_t)chunk.length;
    }
    w->unsynced_bytes += chunk.length;
    if (w->unsynced_bytes < SYNC_EVERY_BYTES)
        return true;
    w->unsynced_bytes = 0;
    return fdatasync(w->fd) == 0 || system_failed(w, why);
}

static int put_info(sqlite3 *db, const struct backup_info *info)
{
    struct checkpoint_about about;
    struct buffer hash = BUFFER_INIT;
    sqlite3_stmt *put;
    int rc = sqlite3_prepare_v2(db,
                                "INSERT INTO backup VALUES (lower(hex(?1)), ?2, ?3, ?4, ?5, ?6, ?7,"
                                " ?8, strftime('%Y-%m-%dT%H:%M:%SZ', ?8 / 1000, 'unixepoch'), ?9,"
                                " ?10, lower(hex(?11)), ?12, ?13, ?14)",
                                -1, &put, NULL);

    if (rc != SQLITE_OK)
        return rc;
    CHECK(checkpoint_read_about(info->about, &about));
    const uint64_t numbers[] = {info->member,   info->level,   info->epoch,         info->slot,
                                info->revision, info->time_ms, info->records_count, about.encoding};
    buffer_put_u64(&hash, about.hash[0]);
    buffer_put_u64(&hash, about.hash[1]);
    bind_slice(put, 1, slice_of(info->cell, sizeof info->cell));
    sqlite3_bind_text(put, 2, info->name, -1, SQLITE_STATIC);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        sqlite3_bind_int64(put, 3 + (int)i, (sqlite3_int64)numbers[i]);
    bind_slice(put, 11, buffer_slice(&hash));
    bind_slice(put, 12, about.membership);
    bind_slice(put, 13, info->about);
    sqlite3_bind_int(put, 14, info->level_hold);
    rc = database_run(put);
    sqlite3_finalize(put);
    buffer_release(&hash);
    return rc;
}

static bool put_header(const struct backup_writer *w, const struct backup_info *info, char *why)
{
    struct plain_backup_header h = {PLAIN_BACKUP_FORMAT, info->member, info->epoch, info->slot, ""};
    struct buffer bytes = BUFFER_INIT;

    memcpy(h.name, info->name, sizeof h.name);
    plain_backup_put_header(&h, &bytes);
    bool written = write_at(w, buffer_slice(&bytes), 0, why);
    buffer_release(&bytes);
    return written;
}

static bool put_seal(int fd)
{
    struct buffer bytes = BUFFER_INIT;
    struct seal seal;

    if (!backup_compute_seal(fd, &seal))
        return false;
    buffer_put_u64(&bytes, seal.computed);
    bool written = pwrite(fd, bytes.data, SEAL_BYTES, SEAL_OFFSET) == SEAL_BYTES;
    buffer_release(&bytes);
    return written;
}

bool backup_writer_finish(struct backup_writer *w, struct backup_info *info, char *why)
{
    info->records_count = w->records_count;
    if (w->plain_bytes > 0 ? !put_header(w, info, why)
                           : !succeeded(w, put_info(w->db, info), why) ||
                                 !succeeded(w, database_execute(w->db, "COMMIT"), why))
        return false;
    return (put_seal(w->fd) && fsync(w->fd) == 0) || system_failed(w, why);
}
