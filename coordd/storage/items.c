/* items.c - the table `item` in the log.db of a Byzantine cell: numbered values that the replica
 * replaces and deletes. Storage does not know what they mean. */
#include <stdio.h>
#include <stdlib.h>

#include "coordd/storage/internal.h"
#include "libcoord/base/check.h"
#include "libcoord/base/hash.h"

/* Creates the table, and marks the new log.db as Byzantine. */
static int create(sqlite3 *db)
{
    char sql[48];
    int rc = database_execute(db, ITEMS_SCHEMA);

    snprintf(sql, sizeof sql, "PRAGMA application_id=%u", STORE_BYZANTINE_ID);
    return rc == SQLITE_OK ? database_execute(db, sql) : rc;
}

static int prepare(struct store *s)
{
    const struct database_statement all[] = {
        {&s->put_item, "INSERT OR REPLACE INTO item (key, checksum, value) VALUES (?, ?, ?)"},
        {&s->drop_item, "DELETE FROM item WHERE key = ?"},
    };

    return database_prepare(&s->database, all, sizeof all / sizeof all[0]);
}

const struct log_layout *log_layout_of(const struct store_identity *identity)
{
    static const struct log_layout plain = {.schema = ""};
    static const struct log_layout with_items = {
        .schema = ITEMS_SCHEMA,
        .tables_count = 1,
        .why_no_repair = "a member of a Byzantine cell must not forget its votes",
        .create = create,
        .prepare = prepare,
    };

    return identity->byzantine ? &with_items : &plain;
}

int items_put(struct store *s, uint64_t key, const struct blob *bytes)
{
    CHECK(s->identity.byzantine);
    sqlite3_stmt *statement = bytes == NULL ? s->drop_item : s->put_item;

    sqlite3_bind_int64(statement, 1, (sqlite3_int64)key);
    if (bytes != NULL) {
        CHECK(bytes->length <= STORE_VALUE_BYTES_MAX);
        sqlite3_bind_int64(statement, 2, (sqlite3_int64)hash_bytes(key, blob_slice(bytes)));
        sqlite3_bind_blob(statement, 3, bytes->data, (int)bytes->length, SQLITE_STATIC);
    }
    int rc = database_run(statement);
    sqlite3_clear_bindings(statement); /* the value is only borrowed */
    return rc;
}

static enum store_result take_row(struct store *s, sqlite3_stmt *row, struct store_items *to)
{
    uint64_t key = (uint64_t)sqlite3_column_int64(row, 0);
    const void *data = sqlite3_column_blob(row, 2);
    struct slice value = slice_of(data, data == NULL ? 0 : (size_t)sqlite3_column_bytes(row, 2));

    if (sqlite3_column_int64(row, 1) != (sqlite3_int64)hash_bytes(key, value)) {
        store_say(s->database.why, sizeof s->database.why, "%s: item %llu has a wrong checksum",
                  s->database.kind->file, (unsigned long long)key);
        return STORE_CORRUPT;
    }
    to->list = check_realloc(to->list, (to->count + 1) * sizeof *to->list);
    to->list[to->count++] = (struct stored_item){key, blob_copy(value)};
    return STORE_OK;
}

enum store_result store_read_items(struct store *s, struct store_items *ret)
{
    struct store_items items = {0};
    enum store_result r = STORE_OK;
    sqlite3_stmt *row = NULL;
    int rc = SQLITE_DONE;

    if (s->identity.byzantine)
        rc = sqlite3_prepare_v2(
            s->database.db, "SELECT key, checksum, value FROM item ORDER BY key", -1, &row, NULL);
    while (row != NULL && r == STORE_OK && (rc = sqlite3_step(row)) == SQLITE_ROW)
        r = take_row(s, row, &items);
    sqlite3_finalize(row);
    if (r == STORE_OK && rc != SQLITE_DONE)
        r = database_judge(&s->database, schema_error(rc), "read the items");
    if (r == STORE_OK)
        *ret = items;
    else
        store_items_release(&items);
    return r;
}

void store_items_release(struct store_items *items)
{
    while (items->count > 0)
        blob_unref(items->list[--items->count].bytes);
    free(items->list);
    items->list = NULL;
}
