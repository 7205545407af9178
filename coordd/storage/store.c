/* store.c - making, opening and closing a directory. Invariants: internal.h. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "coordd/storage/access.h"
#include "coordd/storage/internal.h"
#include "coordd/storage/reserve.h"
#include "coordd/storage/stage.h"
#include "libcoord/base/check.h"

static const struct store_options DEFAULTS;

const char *store_result_text(enum store_result r)
{
    switch (r) {
    case STORE_OK:
        return "ok";
    case STORE_FULL:
        return "no space on the disk";
    case STORE_FAILED:
        return "the disk failed";
    case STORE_CORRUPT:
        return "the data is damaged";
    case STORE_FOREIGN:
    case STORE_OTHER_FORMAT:
        return "the database has an unknown format";
    case STORE_NOT_INITIALISED:
        return "the directory is not initialised";
    case STORE_EXISTS:
        return "the directory is initialised already";
    case STORE_LOCKED:
        return "the directory is locked by another process";
    case STORE_MISMATCH:
        return "the directory belongs to another cell or member";
    case STORE_DENIED:
        return "permission denied";
    case STORE_NO_DESCRIPTORS:
        return "no file descriptor is left";
    }
    return "unknown result";
}

const struct database_kind log_database = {
    .file = "log.db",
    .settings = "PRAGMA locking_mode=EXCLUSIVE",
    .application_id = STORE_APPLICATION_ID,
    .other_id = STORE_BYZANTINE_ID,
    .version = STORE_VERSION,
    .version_max = LEVEL_LATEST,
    .cache_kib = 1024,
    .wal_bytes = STORE_WAL_BYTES,
    .joins_writes = true,
};

/* ---- initialise ---- */

static void keep_record(struct store *s, const struct member_record *record)
{
    struct blob *bytes = member_record_encode(record);

    record_keep(s, record->level, blob_slice(bytes));
    blob_unref(bytes);
}

static bool names_itself(const struct store *s)
{
    struct member_record record;

    store_record(s, &record);
    return cell_find(&record.list, s->identity.self) != NULL;
}

/* The directory is locked. */
static enum store_result initialise(const char *directory, const struct store *content,
                                    const char *vfs, char *why, size_t why_bytes)
{
    char path[STORE_PATH_BYTES];
    enum store_result r = directory_path(directory, log_database.file, path, why, why_bytes);

    if (r != STORE_OK)
        return r;
    if (stage_pending(directory))
        return stage_check_unused(directory, why, why_bytes);
    if (directory_has(path)) {
        store_say(why, why_bytes, "%s exists: the directory is initialised already", path);
        return STORE_EXISTS;
    }
    r = directory_path(directory, STORE_LOG_REPAIRED, path, why, why_bytes);
    if (r == STORE_OK && directory_has(path)) {
        store_say(why, why_bytes, "%s exists: the directory holds the data of an earlier member",
                  path);
        return STORE_EXISTS;
    }
    if (r != STORE_OK)
        return r;
    return database_create(&log_database, directory, vfs, schema_create_anew, content, why,
                           why_bytes);
}

enum store_result store_initialise(const char *directory, const struct store_identity *identity,
                                   const struct store_options *options, char *why, size_t why_bytes)
{
    return store_initialise_with(directory, identity, NULL, 0, options, why, why_bytes);
}

enum store_result store_initialise_with(const char *directory,
                                        const struct store_identity *identity,
                                        const struct member_record *record, uint64_t floor,
                                        const struct store_options *options, char *why,
                                        size_t why_bytes)
{
    struct store *s = check_calloc(1, sizeof *s);
    enum store_result r = STORE_MISMATCH;

    CHECK(identity->members_count <= REPLICA_MEMBERS_MAX && identity->incarnation != 0);
    s->lock = -1;
    s->identity = *identity;
    s->floor = floor;
    if (record != NULL)
        keep_record(s, record);
    if (names_itself(s))
        r = access_check(directory, why, why_bytes);
    else
        store_say(why, why_bytes, "member %u is not among the cell's members", identity->self);
    if (r == STORE_OK)
        r = directory_make(directory, why, why_bytes);
    if (r == STORE_OK)
        r = directory_lock(directory, &s->lock, why, why_bytes);
    if (r == STORE_OK)
        r = initialise(directory, s, options == NULL ? NULL : options->vfs, why, why_bytes);
    store_close(s);
    return r;
}

/* ---- open ---- */

/* Nothing is locked, or made, in a directory that is not ours. */
enum store_result store_lock(const char *directory, int *ret, char *why, size_t why_bytes)
{
    char path[STORE_PATH_BYTES];
    enum store_result r = directory_path(directory, log_database.file, path, why, why_bytes);

    if (r == STORE_OK)
        r = access_check(directory, why, why_bytes);
    if (r != STORE_OK)
        return r;
    if (!directory_has(path) && !stage_pending(directory)) {
        store_say(why, why_bytes,
                  "%s does not exist. Serve with the --config from `coordctl setup`; without "
                  "seats, run `coordd init` or `coordd join` first. If this member has served "
                  "before, check that its disk is mounted, and do not initialise it again; if its "
                  "data is lost, run `coordctl member replace`",
                  path);
        return STORE_NOT_INITIALISED;
    }
    r = directory_lock(directory, ret, why, why_bytes);
    return r == STORE_OK ? stage_finish(directory, why, why_bytes) : r;
}

static enum store_result open_checked(struct store *s, const char *directory,
                                      const struct store_options *options)
{
    enum store_result r = store_lock(directory, &s->lock, s->database.why, sizeof s->database.why);

    if (r == STORE_OK)
        r = joining_forget(directory, s->database.why, sizeof s->database.why);
    if (r == STORE_OK)
        r = repair_go_on(directory, options, s->database.why, sizeof s->database.why);
    if (r == STORE_OK)
        r = database_open(&s->database, &log_database, directory, options);
    if (r == STORE_OK)
        r = schema_load_numbers(s);
    if (r == STORE_OK)
        r = schema_check_pages(s);
    return r == STORE_OK ? schema_load_range(s) : r;
}

static enum store_result open_all(struct store *s, const char *directory,
                                  const struct store_options *options)
{
    enum store_result r = open_checked(s, directory, options);
    int rc;

    if (r != STORE_OK)
        return r;
    s->checkpoint_frames =
        options->checkpoint_frames != 0
            ? options->checkpoint_frames
            : STORE_CHECKPOINT_FRAMES +
                  STORE_CHECKPOINT_STEP * (s->identity.self % STORE_CHECKPOINT_STEPS);
    rc = log_prepare(s);
    if (rc != SQLITE_OK)
        return database_judge(&s->database, schema_error(rc), "prepare statements");
    r = log_check_end(s);
    if (r == STORE_OK)
        s->reserve = reserve_open(directory, options->reserve_bytes);
    if (r == STORE_OK)
        r = database_settle(&s->database);
    if (r == STORE_OK)
        r = log_note(s);
    return r == STORE_FULL ? STORE_OK : r;
}

enum store_result store_open(const char *directory, const struct store_options *options,
                             struct store **ret, char *why, size_t why_bytes)
{
    struct store *s = check_calloc(1, sizeof *s);
    enum store_result r;

    s->lock = -1;
    r = open_all(s, directory, options == NULL ? &DEFAULTS : options);
    if (r != STORE_OK) {
        store_say(why, why_bytes, "%s", s->database.why);
        store_close(s);
        return r;
    }
    s->database.why[0] = '\0';
    *ret = s;
    return STORE_OK;
}

void store_close(struct store *s)
{
    if (s == NULL)
        return;
    log_drop_statements(s);
    database_close(&s->database);
    reserve_close(s->reserve);
    buffer_release(&s->record);
    if (s->lock >= 0)
        close(s->lock);
    free(s);
}

/* An immutable database is read without its WAL, which cannot change what is asked here. */
enum store_result store_peek(const char *directory, struct store_identity *ret,
                             struct cell_config *ret_list)
{
    struct store *s = check_calloc(1, sizeof *s);
    struct member_record record;
    sqlite3_str *text = sqlite3_str_new(NULL);

    sqlite3_str_appendall(text, "file:");
    for (const char *c = directory; *c != '\0'; c++)
        sqlite3_str_appendf(text, "%%%02x", (unsigned char)*c);
    sqlite3_str_appendf(text, "/%s?immutable=1", log_database.file);
    char *uri = sqlite3_str_finish(text);
    int rc = sqlite3_open_v2(uri, &s->database.db, SQLITE_OPEN_READONLY | SQLITE_OPEN_URI, NULL);
    sqlite3_free(uri);
    s->lock = -1;
    s->database.kind = &log_database;
    enum store_result r = rc == SQLITE_OK ? schema_load_numbers(s) : STORE_NOT_INITIALISED;
    if (r == STORE_OK) {
        store_record(s, &record);
        *ret = s->identity;
        *ret_list = record.list;
    }
    store_close(s);
    return r;
}

/* ---- addresses ---- */

static enum store_result refuse_ids(struct database *d, const struct cell_config *list)
{
    char ids[CELL_MEMBERS_MAX * sizeof "65535,"] = "";

    for (uint32_t i = 0; i < CELL_MEMBERS_MAX; i++)
        if (cell_servers(list) >> i & 1)
            snprintf(ids + strlen(ids), sizeof ids - strlen(ids), "%s%u", ids[0] == '\0' ? "" : ",",
                     list->members[i].id);
    store_say(d->why, sizeof d->why,
              "the member ids differ from the stored ones, %s; only addresses can change here, "
              "and `coordctl member` changes the members",
              ids);
    return STORE_MISMATCH;
}

static enum store_result set_addresses(struct store *s, const struct replica_member *members,
                                       uint32_t count)
{
    struct database *d = &s->database;
    struct member_record record;
    uint32_t given = 0;
    int rc;

    store_record(s, &record);
    for (const struct replica_member *m = members; m < members + count; m++) {
        int place = cell_place(&record.list, m->id);

        if (place < 0)
            return refuse_ids(d, &record.list);
        given |= 1u << place;
        memcpy(record.list.members[place].address, m->address, sizeof m->address);
        for (uint32_t i = 0; i < s->identity.members_count; i++)
            if (s->identity.members[i].id == m->id)
                s->identity.members[i] = *m;
    }
    if (given != cell_servers(&record.list))
        return refuse_ids(d, &record.list);
    rc = database_run(d->begin);
    if (rc == SQLITE_OK)
        rc = schema_replace_identity(d->db, &s->identity);
    if (rc == SQLITE_OK && record.list.version != 0) {
        keep_record(s, &record);
        rc = record_put(d->db, s->level, buffer_slice(&s->record));
    }
    return database_finish(d, rc, "write the member addresses");
}

enum store_result store_set_addresses(const char *directory, const struct replica_member *members,
                                      uint32_t count, const struct store_options *options,
                                      char *why, size_t why_bytes)
{
    struct store *s = check_calloc(1, sizeof *s);
    enum store_result r;

    s->lock = -1;
    r = open_checked(s, directory, options == NULL ? &DEFAULTS : options);
    if (r == STORE_OK)
        r = set_addresses(s, members, count);
    store_say(why, why_bytes, "%s", s->database.why);
    store_close(s);
    return r;
}

/* ---- what it is ---- */

struct reserve *store_reserve(const struct store *s)
{
    return s->reserve;
}

const char *store_why(const struct store *s)
{
    return s->database.why;
}

const struct store_identity *store_identity(const struct store *s)
{
    return &s->identity;
}

void store_durable(const struct store *s, struct replica_durable *ret)
{
    *ret = (struct replica_durable){
        .promised = s->promised,
        .longest_lease_ms = (uint32_t)s->lease_ms,
        .used = s->used,
        .last_slot = s->last_slot,
        .log_damaged = s->unreadable > s->floor,
        .floor = s->floor,
        .record = buffer_slice(&s->record),
    };
}

enum store_result store_identity_expect(const struct store_identity *own, const uint8_t *cell,
                                        uint32_t self, char *why, size_t why_bytes)
{
    char is[2 * REPLICA_CELL_ID_BYTES + 1], wanted[2 * REPLICA_CELL_ID_BYTES + 1];

    hex_encode(own->cell, REPLICA_CELL_ID_BYTES, is);
    if (cell != NULL && memcmp(cell, own->cell, REPLICA_CELL_ID_BYTES) != 0) {
        hex_encode(cell, REPLICA_CELL_ID_BYTES, wanted);
        store_say(why, why_bytes, "the directory belongs to cell %s, not %s", is, wanted);
        return STORE_MISMATCH;
    }
    if (self != 0 && self != own->self) {
        store_say(why, why_bytes, "the directory belongs to member %u, not %u", own->self, self);
        return STORE_MISMATCH;
    }
    return STORE_OK;
}

enum store_result store_expect(struct store *s, const uint8_t *cell, uint32_t self)
{
    return store_identity_expect(&s->identity, cell, self, s->database.why, sizeof s->database.why);
}
