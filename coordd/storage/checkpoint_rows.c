/* checkpoint_rows.c - writes and reads the rows of the tables `about` and `later`, which hold a
 * checkpoint's metadata (coordd/contract/checkpoint_about.h). Invariants: internal.h. */
#include <string.h>

#include "coordd/contract/checkpoint_about.h"
#include "coordd/storage/checkpoint_internal.h"
#include "libcoord/base/hash.h"

/* The table for the metadata that the first format lacks. Writers of that format leave it as it is,
 * so `slot` shows whether the row belongs to the current checkpoint. */
static const char LATER_SCHEMA[] =
    "CREATE TABLE IF NOT EXISTS later (one INTEGER PRIMARY KEY CHECK (one = 1),"
    " slot INTEGER NOT NULL, about BLOB NOT NULL, checksum INTEGER NOT NULL);";

static sqlite3_int64 about_checksum(const struct store_identity *of, uint64_t slot,
                                    struct slice about)
{
    struct buffer b = BUFFER_INIT;
    uint64_t sum;

    buffer_put(&b, of->cell, sizeof of->cell);
    buffer_put_u32(&b, of->self);
    buffer_put_u64(&b, of->incarnation);
    buffer_put_u64(&b, slot);
    buffer_put_slice(&b, about);
    sum = hash_bytes(0, buffer_slice(&b));
    buffer_release(&b);
    return (sqlite3_int64)sum;
}

static int put_first(sqlite3 *db, const struct store_identity *of, uint64_t slot,
                     struct slice first)
{
    sqlite3_stmt *put;
    int rc = sqlite3_prepare_v2(db, "INSERT OR REPLACE INTO about VALUES (1, ?, ?, ?, ?, ?, ?)", -1,
                                &put, NULL);

    if (rc != SQLITE_OK)
        return rc;
    sqlite3_bind_blob(put, 1, of->cell, sizeof of->cell, SQLITE_STATIC);
    sqlite3_bind_int64(put, 2, of->self);
    sqlite3_bind_int64(put, 3, (sqlite3_int64)of->incarnation);
    sqlite3_bind_int64(put, 4, (sqlite3_int64)slot);
    sqlite3_bind_blob(put, 5, checkpoint_blob(first), (int)first.length, SQLITE_STATIC);
    sqlite3_bind_int64(put, 6, about_checksum(of, slot, first));
    rc = database_run(put);
    sqlite3_finalize(put);
    return rc;
}

static int put_later(sqlite3 *db, uint64_t slot, struct slice later)
{
    sqlite3_stmt *put;
    int rc = database_execute(db, LATER_SCHEMA);

    if (rc == SQLITE_OK)
        rc = sqlite3_prepare_v2(db, "INSERT OR REPLACE INTO later VALUES (1, ?, ?, ?)", -1, &put,
                                NULL);
    if (rc != SQLITE_OK)
        return rc;
    sqlite3_bind_int64(put, 1, (sqlite3_int64)slot);
    sqlite3_bind_blob(put, 2, checkpoint_blob(later), (int)later.length, SQLITE_STATIC);
    sqlite3_bind_int64(put, 3, (sqlite3_int64)hash_bytes(slot, later));
    rc = database_run(put);
    sqlite3_finalize(put);
    return rc;
}

int about_put(sqlite3 *db, const struct store_identity *of, uint64_t slot, struct slice about)
{
    size_t first = checkpoint_about_first(about);
    /* An empty slice may have no address, and NULL + 0 is undefined. */
    struct slice later = first == 0 ? about : slice_of(about.data + first, about.length - first);
    int rc = put_first(db, of, slot, slice_of(about.data, first));

    if (rc == SQLITE_OK)
        rc = put_later(db, slot, later);
    return rc;
}

/* ---- reading ---- */

static enum store_result say_about(struct checkpoint *c, enum store_result r, const char *what)
{
    struct database *d = &c->database;

    store_say(d->why, sizeof d->why, "%s: %s", d->kind->file, what);
    d->failed = true;
    return r;
}

/* Checks the current row of the table `about`, and copies its slot and its metadata. */
static enum store_result about_take(struct checkpoint *c, sqlite3_stmt *row, uint64_t *ret_slot,
                                    struct buffer *about)
{
    struct store_identity of = {.self = (uint32_t)sqlite3_column_int64(row, 1),
                                .incarnation = (uint64_t)sqlite3_column_int64(row, 2)};
    uint64_t slot = (uint64_t)sqlite3_column_int64(row, 3);
    const void *cell = sqlite3_column_blob(row, 0), *data = sqlite3_column_blob(row, 4);
    struct slice bytes = slice_of(data, (size_t)sqlite3_column_bytes(row, 4));

    if (sqlite3_column_bytes(row, 0) != sizeof of.cell || cell == NULL ||
        (data == NULL && bytes.length != 0))
        return say_about(c, STORE_CORRUPT, "the checkpoint metadata is damaged");
    memcpy(of.cell, cell, sizeof of.cell);
    if (sqlite3_column_int64(row, 5) != about_checksum(&of, slot, bytes))
        return say_about(c, STORE_CORRUPT, "the checksum of the checkpoint metadata is wrong");
    if (memcmp(of.cell, c->identity.cell, sizeof of.cell) != 0 || of.self != c->identity.self ||
        of.incarnation != c->identity.incarnation)
        return say_about(c, STORE_MISMATCH, "the checkpoint belongs to another member's directory");
    *ret_slot = slot;
    buffer_clear(about);
    buffer_put(about, bytes.data, bytes.length);
    return STORE_OK;
}

/* Checks the current row of the table `later`, and appends its metadata to *about if it belongs to
 * the checkpoint at `slot`. */
static enum store_result later_take(struct checkpoint *c, sqlite3_stmt *row, uint64_t slot,
                                    struct buffer *about)
{
    struct slice later =
        slice_of(sqlite3_column_blob(row, 1), (size_t)sqlite3_column_bytes(row, 1));
    uint64_t of = (uint64_t)sqlite3_column_int64(row, 0);

    if ((uint64_t)sqlite3_column_int64(row, 2) != hash_bytes(of, later))
        return say_about(c, STORE_CORRUPT, "the checksum of the checkpoint metadata is wrong");
    if (of == slot)
        buffer_put(about, later.data, later.length);
    return STORE_OK;
}

static enum store_result later_load(struct checkpoint *c, sqlite3 *db, uint64_t slot,
                                    struct buffer *about)
{
    enum store_result r = STORE_OK;
    sqlite3_stmt *row;
    int64_t there;
    int rc =
        database_ask_number(db, "SELECT count(*) FROM sqlite_schema WHERE name = 'later'", &there);

    if (rc != SQLITE_OK || there == 0)
        return database_judge(&c->database, rc, "read the schema");
    rc = sqlite3_prepare_v2(db, "SELECT slot, about, checksum FROM later WHERE one = 1", -1, &row,
                            NULL);
    if (rc == SQLITE_OK) {
        rc = sqlite3_step(row);
        if (rc == SQLITE_ROW)
            r = later_take(c, row, slot, about);
        sqlite3_finalize(row);
    }
    if (rc == SQLITE_ROW || rc == SQLITE_DONE)
        return r;
    return database_judge(&c->database, schema_error(rc), "read the checkpoint metadata");
}

static enum store_result first_load(struct checkpoint *c, sqlite3 *db, uint64_t *ret_slot,
                                    struct buffer *about)
{
    sqlite3_stmt *row;
    enum store_result r;
    int rc = sqlite3_prepare_v2(db,
                                "SELECT cell, self, incarnation, slot, about, checksum FROM about"
                                " WHERE one = 1",
                                -1, &row, NULL);

    if (rc != SQLITE_OK)
        return database_judge(&c->database, schema_error(rc), "read the checkpoint metadata");
    rc = sqlite3_step(row);
    if (rc == SQLITE_ROW)
        r = about_take(c, row, ret_slot, about);
    else if (rc == SQLITE_DONE)
        r = say_about(c, STORE_CORRUPT, "the checkpoint metadata is missing");
    else
        r = database_judge(&c->database, rc, "read the checkpoint metadata");
    sqlite3_finalize(row);
    return r;
}

enum store_result about_load(struct checkpoint *c, sqlite3 *db, uint64_t *ret_slot,
                             struct buffer *about)
{
    enum store_result r = first_load(c, db, ret_slot, about);

    return r == STORE_OK ? later_load(c, db, *ret_slot, about) : r;
}
