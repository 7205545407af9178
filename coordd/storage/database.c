/* database.c - making, opening and closing one of the two databases.
 * Invariants: internal.h. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "coordd/storage/disk_vfs.h"
#include "coordd/storage/internal.h"
#include "coordd/storage/joined_writes.h"
#include "libcoord/base/check.h"

enum { NAME_BYTES = 64 };

int database_execute(sqlite3 *db, const char *sql)
{
    return sqlite3_exec(db, sql, NULL, NULL, NULL);
}

int database_ask(sqlite3 *db, const char *sql, database_row *take, void *context)
{
    sqlite3_stmt *row;
    int rc = sqlite3_prepare_v2(db, sql, -1, &row, NULL);

    if (rc != SQLITE_OK)
        return rc;
    rc = sqlite3_step(row);
    if (rc == SQLITE_ROW)
        take(row, context);
    sqlite3_finalize(row);
    return rc == SQLITE_ROW ? SQLITE_OK : rc;
}

static void take_number(sqlite3_stmt *row, void *number)
{
    *(int64_t *)number = sqlite3_column_int64(row, 0);
}

int database_ask_number(sqlite3 *db, const char *sql, int64_t *ret)
{
    *ret = 0;
    return database_ask(db, sql, take_number, ret);
}

static void take_is_wal(sqlite3_stmt *row, void *is_wal)
{
    *(bool *)is_wal = strcmp((const char *)sqlite3_column_text(row, 0), "wal") == 0;
}

/* SQLITE_ERROR if SQLite chose another journal than the -wal. */
static int enter_wal_mode(sqlite3 *db)
{
    bool is_wal = false;
    int rc = database_ask(db, "PRAGMA journal_mode=WAL", take_is_wal, &is_wal);

    return rc != SQLITE_OK || is_wal ? rc : SQLITE_ERROR;
}

const char *database_vfs(const struct database_kind *kind, const char *asked)
{
    const char *own = kind->joins_writes ? joined_writes_vfs() : kind->vfs;

    return disk_vfs(asked != NULL ? asked : own);
}

/* ---- making ---- */

/* Always synced, whatever the options say: it is the floor that a test of what is
 * not synced stands on. The journal may be in memory: a file that is not whole
 * never gets its name. */
static int create_file(const struct database_kind *kind, const char *path, const char *vfs,
                       database_fill *fill, const void *context)
{
    char mark[128];
    sqlite3 *db = NULL;
    int closed,
        rc = sqlite3_open_v2(path, &db,
                             SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX, vfs);

    snprintf(mark, sizeof mark, "BEGIN; PRAGMA application_id=%u; PRAGMA user_version=%u",
             kind->application_id, kind->version);
    if (rc == SQLITE_OK)
        rc = database_execute(db, "PRAGMA page_size=4096; PRAGMA locking_mode=EXCLUSIVE;"
                                  "PRAGMA journal_mode=MEMORY; PRAGMA synchronous=FULL");
    if (rc == SQLITE_OK && kind->gives_back)
        rc = database_execute(db, "PRAGMA auto_vacuum=INCREMENTAL");
    if (rc == SQLITE_OK)
        rc = database_execute(db, mark);
    if (rc == SQLITE_OK)
        rc = fill(db, context);
    if (rc == SQLITE_OK)
        rc = database_execute(db, "COMMIT");
    if (rc == SQLITE_OK)
        rc = enter_wal_mode(db);
    closed = sqlite3_close(db);
    return rc == SQLITE_OK ? closed : rc;
}

static enum store_result remove_leftovers(const struct database_kind *kind, const char *directory,
                                          char *why, size_t why_bytes)
{
    static const char *const suffixes[] = {".new", ".new-journal", ".new-wal", "-journal", "-wal"};
    char path[STORE_PATH_BYTES], name[NAME_BYTES];

    for (size_t i = 0; i < sizeof suffixes / sizeof suffixes[0]; i++) {
        enum store_result r;

        snprintf(name, sizeof name, "%s%s", kind->file, suffixes[i]);
        r = directory_path(directory, name, path, why, why_bytes);
        if (r == STORE_OK)
            r = directory_remove(path, why, why_bytes); /* an earlier try left it behind */
        if (r != STORE_OK)
            return r;
    }
    return STORE_OK;
}

enum store_result database_create(const struct database_kind *kind, const char *directory,
                                  const char *vfs, database_fill *fill, const void *context,
                                  char *why, size_t why_bytes)
{
    char path[STORE_PATH_BYTES], path_new[STORE_PATH_BYTES], name_new[NAME_BYTES];
    enum store_result r = directory_path(directory, kind->file, path, why, why_bytes);
    int rc;

    snprintf(name_new, sizeof name_new, "%s.new", kind->file);
    if (r == STORE_OK)
        r = directory_path(directory, name_new, path_new, why, why_bytes);
    if (r == STORE_OK)
        r = remove_leftovers(kind, directory, why, why_bytes);
    if (r != STORE_OK)
        return r;
    rc = create_file(kind, path_new, database_vfs(kind, vfs), fill, context);
    if (rc != SQLITE_OK) {
        store_say(why, why_bytes, "cannot create %s: %s", path_new, sqlite3_errstr(rc));
        unlink(path_new);
        r = store_result_of(rc);
        return r == STORE_CORRUPT ? STORE_FAILED : r; /* nobody else has written it */
    }
    r = directory_rename(path_new, path, why, why_bytes);
    return r == STORE_OK ? directory_sync(directory, why, why_bytes) : r;
}

/* ---- opening ---- */

static int after_commit(void *context, sqlite3 *db, const char *name, int frames)
{
    struct database *d = context;

    (void)db;
    (void)name;
    d->wal_frames = (uint32_t)frames;
    d->moved = false;
    return SQLITE_OK;
}

int database_prepare(struct database *d, const struct database_statement *all, size_t count)
{
    int rc = SQLITE_OK;

    for (size_t i = 0; rc == SQLITE_OK && i < count; i++)
        rc = sqlite3_prepare_v3(d->db, all[i].sql, -1, SQLITE_PREPARE_PERSISTENT, all[i].place,
                                NULL);
    return rc;
}

static int connect(struct database *d, const char *path, const char *vfs, bool synchronous_off)
{
    const struct database_statement own[] = {
        {&d->begin, "BEGIN IMMEDIATE"}, {&d->commit, "COMMIT"}, {&d->rollback, "ROLLBACK"}};
    char pragmas[384];
    int rc = sqlite3_open_v2(path, &d->db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, vfs);

    if (rc != SQLITE_OK)
        return rc;
    sqlite3_extended_result_codes(d->db, 1);
    /* The -wal stays when we close, and stays as long as it is: see presize. */
    sqlite3_db_config(d->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
    sqlite3_db_config(d->db, SQLITE_DBCONFIG_DEFENSIVE, 1, NULL);
    sqlite3_db_config(d->db, SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0, NULL);
    /* What is deleted need not be written over with zeros (Debian's default). */
    snprintf(pragmas, sizeof pragmas,
             "%s; PRAGMA synchronous=%s; PRAGMA mmap_size=0; PRAGMA secure_delete=OFF;"
             "PRAGMA cache_size=-%u; PRAGMA temp_store=MEMORY",
             d->kind->settings, synchronous_off ? "OFF" : "FULL", d->kind->cache_kib);
    rc = database_execute(d->db, pragmas);
    if (rc == SQLITE_OK)
        rc = enter_wal_mode(d->db);
    if (rc == SQLITE_OK)
        rc = database_prepare(d, own, sizeof own / sizeof own[0]);
    /* Takes the place of SQLite's own checkpoints, which come in the middle of a commit. */
    sqlite3_wal_hook(d->db, after_commit, d);
    return rc;
}

enum store_result database_open(struct database *d, const struct database_kind *kind,
                                const char *directory, const struct store_options *options)
{
    const char *vfs = database_vfs(kind, options->vfs);
    uint64_t wal_bytes = kind->wal_bytes;
    char path[STORE_PATH_BYTES];
    enum store_result r;
    int rc;

    *d = (struct database){.kind = kind};
    if (wal_bytes != 0 && options->wal_bytes != 0)
        wal_bytes = options->wal_bytes;
    r = directory_path(directory, kind->file, path, d->why, sizeof d->why);
    if (r != STORE_OK)
        return r;
    if (!directory_has(path)) {
        store_say(d->why, sizeof d->why, "%s does not exist", path);
        return STORE_NOT_INITIALISED;
    }
    r = database_prepare_files(d, path, vfs, wal_bytes);
    if (r == STORE_OK)
        r = directory_sync(directory, d->why, sizeof d->why);
    if (r != STORE_OK)
        return r;
    rc = connect(d, path, vfs, options->synchronous_off);
    return rc == SQLITE_OK ? STORE_OK : database_judge(d, rc, "open the database");
}

void database_close(struct database *d)
{
    sqlite3_finalize(d->begin);
    sqlite3_finalize(d->commit);
    sqlite3_finalize(d->rollback);
    CHECK(sqlite3_close(d->db) == SQLITE_OK);
    d->db = NULL;
}
