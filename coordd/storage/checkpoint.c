/* checkpoint.c - see checkpoint.h. Invariants: internal.h.
 *
 * The connections share the index of the -wal in the memory of this process: the
 * VFS "unix-excl" does that, and needs no file that a full disk could refuse. */
#include "coordd/storage/checkpoint.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "coordd/contract/chunk.h"
#include "coordd/os/memory.h"
#include "coordd/storage/checkpoint_internal.h"
#include "coordd/storage/reserve.h"
#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"

enum {
    ABOUT_BYTES_MAX = 16 * 1024 * 1024,
    PENDING_BYTES_MAX = 64 * 1024 * 1024, /* of records that wait; then they are written */
    PENDING_MEMORY_SHARE = 8,             /* and of the limit of the state */
    PENDING_ROOM_FACTOR = 8,              /* they wait only if the disk has so many times that */
};

const struct database_kind state_database = {
    .file = "state.db",
    .vfs = "unix-excl",
    /* A -wal that one large checkpoint made long is cut when it begins anew. */
    .settings = "PRAGMA locking_mode=NORMAL; PRAGMA journal_size_limit=16777216",
    .gives_back = true,
    .application_id = 0x436f7273, /* "Cors" */
    .version = 1,
    .cache_kib = 8 * 1024,
    .has_readers = true,
};

static const char SCHEMA[] =
    "CREATE TABLE record (key BLOB PRIMARY KEY, value BLOB NOT NULL, checksum INTEGER NOT NULL)"
    " WITHOUT ROWID;"
    "CREATE TABLE about (one INTEGER PRIMARY KEY CHECK (one = 1), cell BLOB NOT NULL,"
    " self INTEGER NOT NULL, incarnation INTEGER NOT NULL, slot INTEGER NOT NULL,"
    " about BLOB NOT NULL, checksum INTEGER NOT NULL);";

/* ---- opening ---- */

static int fill(sqlite3 *db, const void *identity)
{
    int rc = database_execute(db, SCHEMA);

    return rc == SQLITE_OK ? about_put(db, identity, 0, slice_of("", 0)) : rc;
}

static int prepare(struct checkpoint *c)
{
    const struct database_statement all[] = {
        {&c->put, "INSERT OR REPLACE INTO record (key, value, checksum) VALUES (?, ?, ?)"},
        {&c->remove, "DELETE FROM record WHERE key = ?"},
        {&c->clear, "DELETE FROM record"}, /* without WHERE: page by page, not row by row */
    };

    return database_prepare(&c->database, all, sizeof all / sizeof all[0]);
}

static enum store_result open_all(struct checkpoint *c, const char *directory,
                                  const struct store_options *options)
{
    struct database *d = &c->database;
    enum store_result r = database_open(d, &state_database, directory, options);
    int rc;

    /* Its header is destroyed, or another program's: it has no business here. What a
     * later version of ours has written stays as it is. */
    if (r == STORE_FOREIGN)
        r = STORE_CORRUPT;
    if (r == STORE_OK)
        r = about_load(c, d->db, &c->slot, &c->about);
    if (r != STORE_OK)
        return r;
    rc = prepare(c);
    if (rc != SQLITE_OK)
        return database_judge(d, schema_error(rc), "prepare statements");
    r = database_settle(d);
    return r == STORE_OK ? checkpoint_keep_connections(c) : r;
}

static enum store_result make(const char *directory, const struct store_identity *identity,
                              const char *vfs, char *why, size_t why_bytes)
{
    enum store_result r = aside_await(directory, why, why_bytes);

    return r != STORE_OK
               ? r
               : database_create(&state_database, directory, vfs, fill, identity, why, why_bytes);
}

enum store_result checkpoint_open(const char *directory, const struct store_identity *identity,
                                  const struct store_options *options, struct checkpoint **ret,
                                  bool *ret_made, char *why, size_t why_bytes)
{
    static const struct store_options defaults;
    struct checkpoint *c = check_calloc(1, sizeof *c);
    enum store_result r;
    bool made = false;

    if (options == NULL)
        options = &defaults;
    c->identity = *identity;
    c->vfs = options->vfs;
    c->pending_bytes_max = PENDING_BYTES_MAX;
    checkpoint_fit_memory(c, memory_for_state(""));
    r = directory_path(directory, state_database.file, c->path, why, why_bytes);
    if (r == STORE_OK && !directory_has(c->path)) {
        made = true;
        r = make(directory, identity, options->vfs, why, why_bytes);
    }
    if (r == STORE_OK) {
        r = open_all(c, directory, options);
        if (r != STORE_OK)
            store_say(why, why_bytes, "%s", c->database.why);
    }
    if (r != STORE_OK) {
        checkpoint_close(c);
        return r;
    }
    if (c->slot != 0)
        aside_awaits_no_more(c);
    c->database.why[0] = '\0';
    if (ret_made != NULL)
        *ret_made = made;
    *ret = c;
    return STORE_OK;
}

void checkpoint_close(struct checkpoint *c)
{
    if (c == NULL)
        return;
    checkpoint_give_back(c);
    CHECK(c->readers == 0);
    checkpoint_drop_connections(c);
    sqlite3_finalize(c->put);
    sqlite3_finalize(c->remove);
    sqlite3_finalize(c->clear);
    database_close(&c->database);
    buffer_release(&c->about);
    record_sorter_release(&c->pending);
    free(c);
}

/* ---- what it is ---- */

const char *checkpoint_why(const struct checkpoint *c)
{
    return c->database.why;
}

uint64_t checkpoint_slot(const struct checkpoint *c)
{
    return c->slot;
}

struct slice checkpoint_about(const struct checkpoint *c)
{
    return buffer_slice(&c->about);
}

/* ---- writing ---- */

void checkpoint_fit_memory(struct checkpoint *c, uint64_t state_bytes_max)
{
    if (state_bytes_max != 0 && state_bytes_max / PENDING_MEMORY_SHARE < c->pending_bytes_max)
        c->pending_bytes_max = state_bytes_max / PENDING_MEMORY_SHARE;
}

/* It found no space: the next one has what it may have. */
static enum store_result lost(struct checkpoint *c, enum store_result r)
{
    checkpoint_give_back(c);
    c->hungry = r == STORE_FULL;
    return r;
}

/* Nothing is left of a transaction that found no space. */
static enum store_result judge_write(struct checkpoint *c, int rc, const char *doing)
{
    enum store_result r = database_judge(&c->database, rc, doing);

    if (r == STORE_OK)
        return r;
    c->writing = false;
    if (r == STORE_FULL && database_roll_back(&c->database) != STORE_OK)
        return STORE_FAILED;
    return lost(c, r);
}

enum store_result checkpoint_begin(struct checkpoint *c, bool whole)
{
    int rc;

    if (c->database.failed)
        return STORE_FAILED;
    CHECK(!c->writing);
    checkpoint_borrow(c);
    c->writing = true;
    rc = database_run(c->database.begin);
    if (rc == SQLITE_OK && whole)
        rc = database_run(c->clear);
    return judge_write(c, rc, "begin a checkpoint");
}

static int put_record(struct checkpoint *c, const struct chunk_record *record)
{
    sqlite3_stmt *statement = record->removed ? c->remove : c->put;
    int rc;

    CHECK(record->value.length <= STORE_VALUE_BYTES_MAX);
    sqlite3_bind_blob(statement, 1, checkpoint_blob(record->key), (int)record->key.length,
                      SQLITE_STATIC);
    if (!record->removed) {
        sqlite3_bind_blob(statement, 2, checkpoint_blob(record->value), (int)record->value.length,
                          SQLITE_STATIC);
        sqlite3_bind_int64(statement, 3, record_checksum(record->key, record->value));
    }
    rc = database_run(statement);
    sqlite3_clear_bindings(statement);
    return rc;
}

/* The reserve is consulted after each CHUNK_BYTES, as the disk may fill meanwhile. */
static enum store_result write_pending(struct checkpoint *c)
{
    size_t count = record_sorter_sort(&c->pending), bytes = 0;
    int rc = SQLITE_OK;

    for (size_t i = 0; rc == SQLITE_OK && i < count; i++) {
        struct chunk_record record = record_sorter_at(&c->pending, i);

        if (bytes == 0)
            checkpoint_borrow(c);
        rc = put_record(c, &record);
        bytes += record.key.length + record.value.length;
        if (bytes >= CHUNK_BYTES || i + 1 == count || rc != SQLITE_OK) {
            checkpoint_note_wal(c);
            bytes = 0;
        }
    }
    record_sorter_release(&c->pending);
    return judge_write(c, rc, "write a checkpoint");
}

/* In the order of the keys, SQLite writes each page once, and not once for each of its records.
 * So records wait to be sorted, unless they come in order, or the disk must show soon whether they
 * fit. */
enum store_result checkpoint_put(struct checkpoint *c, struct slice chunk)
{
    if (c->database.failed)
        return STORE_FAILED;
    CHECK(c->writing);
    record_sorter_add(&c->pending, chunk);
    size_t bytes = record_sorter_bytes(&c->pending);
    bool waits = c->pending.unordered && bytes < c->pending_bytes_max &&
                 reserve_has_room(c->reserve, PENDING_ROOM_FACTOR * c->pending_bytes_max);
    return waits ? STORE_OK : write_pending(c);
}

enum store_result checkpoint_commit(struct checkpoint *c, uint64_t slot, struct slice about)
{
    sqlite3_int64 before = -1;
    enum store_result r;
    int rc;

    if (c->database.failed)
        return STORE_FAILED;
    CHECK(c->writing && slot != 0 && about.length <= ABOUT_BYTES_MAX);
    if ((r = write_pending(c)) != STORE_OK)
        return r;
    c->writing = false;
    rc = about_put(c->database.db, &c->identity, slot, about);
    if (rc == SQLITE_OK)
        rc = checkpoint_make_room(c, &before);
    r = database_finish(&c->database, rc, "commit a checkpoint");
    if (r == STORE_FULL && before >= 0 && checkpoint_cut_back(c, before) != STORE_OK)
        return lost(c, STORE_FAILED);
    if (r != STORE_OK)
        return lost(c, r);
    if (c->slot == 0)
        aside_awaits_no_more(c);
    c->slot = slot;
    c->hungry = false;
    buffer_clear(&c->about);
    buffer_put(&c->about, about.data, about.length);
    return STORE_OK;
}

enum store_result checkpoint_abort(struct checkpoint *c)
{
    enum store_result r;

    if (c->database.failed)
        return STORE_FAILED;
    if (!c->writing)
        return STORE_OK;
    c->writing = false;
    record_sorter_release(&c->pending);
    r = database_roll_back(&c->database);
    checkpoint_give_back(c);
    return r;
}
