/* record.c - the member record in log.db: feature level and member list (struct member_record).
 *
 * Its table exists from level 2 on. The only row has key 0, because repair.c reads the keys on WAL
 * pages as slots. */
#include <stdio.h>
#include <string.h>

#include "coordd/storage/internal.h"
#include "libcoord/base/hash.h"

int record_set_version(sqlite3 *db, uint32_t level)
{
    char sql[48];

    snprintf(sql, sizeof sql, "PRAGMA user_version=%u", level);
    return database_execute(db, sql);
}

int record_put(sqlite3 *db, uint32_t level, struct slice bytes)
{
    sqlite3_stmt *insert;
    int rc = database_execute(db, "CREATE TABLE IF NOT EXISTS " RECORD_TABLE);

    if (rc == SQLITE_OK)
        rc = sqlite3_prepare_v2(db, "INSERT OR REPLACE INTO membership VALUES (0, ?, ?, ?)", -1,
                                &insert, NULL);
    if (rc != SQLITE_OK)
        return rc;
    sqlite3_bind_int64(insert, 1, level);
    sqlite3_bind_int64(insert, 2, (sqlite3_int64)hash_bytes(level, bytes));
    sqlite3_bind_blob(insert, 3, bytes.data, (int)bytes.length, SQLITE_STATIC);
    rc = database_run(insert);
    sqlite3_finalize(insert);
    return rc;
}

void record_keep(struct store *s, uint32_t level, struct slice bytes)
{
    s->level = level;
    buffer_clear(&s->record);
    buffer_put(&s->record, bytes.data, bytes.length);
}

static void take_row(sqlite3_stmt *row, void *store)
{
    uint32_t level = (uint32_t)sqlite3_column_int64(row, 0);
    const void *data = sqlite3_column_blob(row, 2);
    struct slice bytes = slice_of(data, data == NULL ? 0 : (size_t)sqlite3_column_bytes(row, 2));

    if (sqlite3_column_int64(row, 1) == (sqlite3_int64)hash_bytes(level, bytes))
        record_keep(store, level, bytes);
}

/* Loads the record. The tables are counted instead of looked up by name, so a damaged name is not
 * mistaken for level 1. */
int record_load(struct store *s, bool *sound)
{
    enum { LEVEL_FIRST_TABLES = 4 };
    sqlite3 *db = s->database.db;
    int64_t tables;
    int rc = database_ask_number(db, "SELECT count(*) FROM sqlite_schema", &tables);

    if (rc != SQLITE_OK || tables <= LEVEL_FIRST_TABLES + log_layout_of(&s->identity)->tables_count)
        return rc;
    rc = database_ask(db, "SELECT level, checksum, value FROM membership WHERE zero = 0", take_row,
                      s);
    *sound = s->level != 0;
    return rc == SQLITE_DONE ? SQLITE_OK : rc;
}

void store_record(const struct store *s, struct member_record *ret)
{
    if (!member_record_decode(buffer_slice(&s->record), ret))
        *ret = (struct member_record){.level = LEVEL_FIRST};
    if (ret->list.version != 0)
        return;
    ret->list.epoch = CELL_EPOCH_FIRST;
    ret->list.level = LEVEL_FIRST;
    for (uint32_t i = 0; i < s->identity.members_count; i++) {
        struct cell_member *m = &ret->list.members[i];

        m->id = s->identity.members[i].id;
        m->role = MEMBER_VOTER;
        memcpy(m->address, s->identity.members[i].address, sizeof m->address);
        if (m->id >= ret->list.next_id)
            ret->list.next_id = m->id + 1;
    }
}

bool store_is_alone(const struct store *s)
{
    struct member_record record;

    store_record(s, &record);
    return mask_count(cell_servers(&record.list)) == 1;
}
