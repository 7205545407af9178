/* prepare.c - checks a database's files and prepares its WAL, before SQLite opens them. Invariants:
 * internal.h. */
#include <stdlib.h>
#include <string.h>

#include "coordd/storage/internal.h"
#include "coordd/storage/page_cache.h"
#include "coordd/storage/sqlite_header.h"
#include "coordd/storage/wal_scan.h"
#include "libcoord/base/check.h"

enum { PIECE_BYTES = 64 * 1024 };

/* Checks header fields whose damage would make SQLite fail, or misread the file. */
static bool header_is_sound(const uint8_t *header)
{
    static const uint8_t fixed[] = {0, 64, 32, 32};
    uint8_t journal = header[HEADER_JOURNAL];

    return header[HEADER_PAGE_SIZE] << 8 == STORE_PAGE_BYTES && (journal == 1 || journal == 2) &&
           header[HEADER_JOURNAL + 1] == journal &&
           memcmp(header + HEADER_FIXED, fixed, sizeof fixed) == 0 &&
           header_number(header + HEADER_SCHEMA_FORMAT) == 4 &&
           header_number(header + HEADER_ENCODING) == 1;
}

/* Checks the header before SQLite opens the file, to keep another program's database intact. */
static enum store_result check_header(struct database *d, sqlite3_file *file, const char *path)
{
    uint8_t header[HEADER_BYTES];
    int rc = file->pMethods->xRead(file, header, sizeof header, 0);

    if (rc != SQLITE_OK && rc != SQLITE_IOERR_SHORT_READ) {
        store_say(d->why, sizeof d->why, "cannot read %s: %s", path, sqlite3_errstr(rc));
        return STORE_FAILED;
    }
    if (rc != SQLITE_OK || memcmp(header, "SQLite format 3", 16) != 0) {
        store_say(d->why, sizeof d->why,
                  "%s is not an SQLite database: it belongs to another program, or its header is "
                  "destroyed",
                  path);
        return STORE_FOREIGN;
    }
    uint32_t id = header_number(header + HEADER_APPLICATION_ID);
    if (id != d->kind->application_id && (id != d->kind->other_id || id == 0)) {
        store_say(d->why, sizeof d->why,
                  "%s is an SQLite database of another program (application_id %u)", path, id);
        return STORE_FOREIGN;
    }
    uint32_t version = header_number(header + HEADER_VERSION);
    uint32_t latest = d->kind->version_max != 0 ? d->kind->version_max : d->kind->version;
    if (version < d->kind->version || version > latest) {
        store_say(d->why, sizeof d->why, "%s has format %u; this version supports formats up to %u",
                  path, version, latest);
        return STORE_OTHER_FORMAT;
    }
    if (!header_is_sound(header)) {
        store_say(d->why, sizeof d->why, "%s: its header is damaged", path);
        return STORE_CORRUPT;
    }
    return STORE_OK;
}

/* ---- the -wal ---- */

/* Rewrites and syncs a range of the file. A cache that page_cache.h cannot reach, such as a
 * device's, may still show data whose sync has failed. No later sync writes that data unless it is
 * written again. */
static int write_again(sqlite3_file *file, uint64_t from, uint64_t to)
{
    uint8_t *piece = check_malloc(PIECE_BYTES);
    int rc = SQLITE_OK;

    while (rc == SQLITE_OK && from < to) {
        int length = (int)(to - from < PIECE_BYTES ? to - from : PIECE_BYTES);

        rc = file->pMethods->xRead(file, piece, length, (sqlite3_int64)from);
        if (rc == SQLITE_OK)
            rc = file->pMethods->xWrite(file, piece, length, (sqlite3_int64)from);
        from += (uint64_t)length;
    }
    free(piece);
    return rc != SQLITE_OK ? rc : file->pMethods->xSync(file, SQLITE_SYNC_NORMAL);
}

static int cut(sqlite3_file *file, uint64_t to)
{
    int rc = file->pMethods->xTruncate(file, (sqlite3_int64)to);

    return rc != SQLITE_OK ? rc : file->pMethods->xSync(file, SQLITE_SYNC_NORMAL);
}

/* Extends the WAL with zeros to `bytes`, so that commits overwrite blocks, which is faster than
 * allocating them. A full disk is no error here. */
static int presize(const struct raw_file *wal, uint64_t bytes)
{
    int rc;

    if (wal->size_bytes >= bytes)
        return SQLITE_OK;
    rc = raw_zero(wal->file, wal->size_bytes, bytes);
    if (rc == SQLITE_OK)
        rc = wal->file->pMethods->xSync(wal->file, SQLITE_SYNC_NORMAL);
    return (rc & 0xff) == SQLITE_FULL ? cut(wal->file, wal->size_bytes) : rc;
}

/* Keeps the part of the WAL after the last commit, which later commits overwrite. A partial frame
 * that a full disk left at the end is zeroed. Otherwise the zeros that extend the file would
 * complete it to a frame of the current generation. */
static int keep_rest(const struct raw_file *wal, uint64_t committed, uint64_t bytes)
{
    uint64_t whole = wal_whole_bytes(wal->size_bytes);
    int rc = raw_zero(wal->file, whole, wal->size_bytes);

    if (rc == SQLITE_OK)
        rc = write_again(wal->file, committed, whole);
    if ((rc & 0xff) == SQLITE_FULL) /* on some file systems, even overwriting needs space */
        return cut(wal->file, committed);
    return rc == SQLITE_OK ? presize(wal, bytes) : rc;
}

/* Makes the committed frames durable. The WAL is then extended to `bytes`, or cut after the last
 * commit if `bytes` is 0. */
static int renew(const struct raw_file *wal, const struct wal_report *report, uint64_t bytes)
{
    uint64_t committed = report->committed == 0 ? 0 : wal_bytes_of(report->committed);
    int rc = SQLITE_OK;

    if (report->verdict == WAL_TORN && bytes != 0)
        rc = wal_wipe(wal->file, report);
    if (rc == SQLITE_OK && committed > 0)
        rc = write_again(wal->file, 0, committed);
    if (rc == SQLITE_OK && bytes != 0)
        return keep_rest(wal, committed, bytes);
    return rc == SQLITE_OK && wal->size_bytes > committed ? cut(wal->file, committed) : rc;
}

static enum store_result prepare_wal(struct database *d, const char *path, const char *vfs,
                                     const struct raw_file *database, uint64_t wal_bytes)
{
    struct raw_file wal;
    struct wal_report report = {.verdict = WAL_CLEAN};
    int rc = raw_open(vfs, path, true, &wal);

    if (rc != SQLITE_OK)
        return database_judge(d, rc, "open the WAL");
    rc = wal_scan(&wal, database, &report);
    if (rc == SQLITE_OK && report.verdict != WAL_CORRUPT)
        rc = renew(&wal, &report, wal_bytes);
    raw_close(&wal);
    d->wal_frames = report.committed;
    if (rc != SQLITE_OK)
        return database_judge(d, rc, "prepare the WAL");
    if (report.verdict != WAL_CORRUPT)
        return STORE_OK;
    if (report.bad == 0)
        store_say(d->why, sizeof d->why, "%s-wal: %s", path, report.because);
    else
        store_say(d->why, sizeof d->why, "%s-wal: frame %u is damaged: %s", path, report.bad,
                  report.because);
    return STORE_CORRUPT;
}

/* Takes SQLite's own exclusive lock until the file is closed. It stops a second server even if
 * somebody has deleted the file `lock`. */
static int lock(sqlite3_file *database)
{
    int rc = database->pMethods->xLock(database, SQLITE_LOCK_SHARED);

    return rc != SQLITE_OK ? rc : database->pMethods->xLock(database, SQLITE_LOCK_EXCLUSIVE);
}

/* Opens and locks the database, and checks that it is ours. Close `ret` after any result. */
static enum store_result open_own(struct database *d, const char *path, const char *vfs,
                                  struct raw_file *ret)
{
    int rc = raw_open(vfs, path, false, ret);

    if (rc != SQLITE_OK)
        return database_judge(d, rc, "open the database");
    rc = lock(ret->file);
    if (rc != SQLITE_OK)
        return database_judge(d, rc, "lock the database");
    return check_header(d, ret->file, path);
}

/* Replaces the cached pages of the WAL and the database with those of the disk. The database comes
 * last, because reloading it releases SQLite's lock. */
static enum store_result reload_files(struct database *d, const char *path, const char *vfs)
{
    struct raw_file database;
    enum store_result r = open_own(d, path, vfs, &database);

    if (r == STORE_OK)
        r = page_cache_reload_path(sqlite3_filename_wal(database.name), d->why, sizeof d->why);
    if (r == STORE_OK)
        r = page_cache_reload_path(path, d->why, sizeof d->why);
    raw_close(&database);
    return r;
}

enum store_result database_prepare_files(struct database *d, const char *path, const char *vfs,
                                         uint64_t wal_bytes)
{
    struct raw_file database = {0};
    enum store_result r = reload_files(d, path, vfs);

    if (r == STORE_OK)
        r = open_own(d, path, vfs, &database);
    if (r == STORE_OK)
        r = prepare_wal(d, path, vfs, &database, wal_bytes);
    raw_close(&database);
    return r;
}
