/* test_joined_writes.c - fewer writes reach the file, and nobody can tell otherwise. */
#include "coordd/storage/joined_writes.h"

#include <stdlib.h>
#include <string.h>

#include "coordd/storage/internal.h"
#include "libcoord/base/check.h"
#include "libcoord/base/prng.h"
#include "tests/support/fault_vfs.h"
#include "tests/support/runner.h"
#include "tests/support/vfs_shim.h"
#include "tests/unit/storage/fixture.h"

#define WATCHED "watched"
#define JOINED  "joined-watched"

enum { PAGE = STORE_PAGE_BYTES, FRAME = WAL_FRAME_HEADER_BYTES + PAGE };

/* What reaches the VFS below. */
static struct {
    unsigned writes, syncs;
    int bytes; /* of the last write */
    sqlite3_int64 offset;
    int result; /* of the next write */
} seen;

static int on_write(struct shim_file *f, const void *data, int bytes, sqlite3_int64 offset)
{
    int rc = seen.result;

    (void)f;
    (void)data;
    seen.writes++;
    seen.bytes = bytes;
    seen.offset = offset;
    seen.result = SQLITE_OK;
    return rc;
}

static int on_sync(struct shim_file *f, bool *skip)
{
    (void)f;
    (void)skip;
    seen.syncs++;
    return SQLITE_OK;
}

static void register_all(void)
{
    static const struct shim_hooks hooks = {.write = on_write, .sync = on_sync};
    static struct vfs_shim watched;

    if (watched.real == NULL) {
        CU_ASSERT_EQUAL_FATAL(vfs_shim_register(&watched, WATCHED, &hooks), SQLITE_OK);
        CU_ASSERT_EQUAL_FATAL(joined_writes_register(JOINED, WATCHED), SQLITE_OK);
    }
    memset(&seen, 0, sizeof seen);
}

/* An empty file, NAME-wal in the directory; SQLite wants to see the database beside it. */
static struct raw_file start(const struct fixture *f, const char *name, const char *vfs)
{
    char path[FIXTURE_PATH_BYTES];
    struct raw_file raw;

    fixture_write_bytes(f, name, 0, "", 1);
    fixture_path(f, name, path);
    CU_ASSERT_EQUAL_FATAL(raw_open(vfs, path, true, &raw), SQLITE_OK);
    return raw;
}

static int put(const struct raw_file *raw, uint8_t byte, int bytes, sqlite3_int64 offset)
{
    uint8_t *data = check_malloc((size_t)bytes);
    int rc;

    memset(data, byte, (size_t)bytes);
    rc = raw->file->pMethods->xWrite(raw->file, data, bytes, offset);
    free(data);
    return rc;
}

static int sync_file(const struct raw_file *raw)
{
    return raw->file->pMethods->xSync(raw->file, SQLITE_SYNC_NORMAL);
}

static void test_joined_writes__what_follows_each_other_arrives_as_one(void)
{
    struct fixture f;
    struct raw_file raw;

    register_all();
    fixture_make(&f);
    raw = start(&f, "a", JOINED);
    for (int frame = 0; frame < 3; frame++) {
        CU_ASSERT_EQUAL(put(&raw, 1, FRAME - PAGE, 32 + frame * FRAME), SQLITE_OK);
        CU_ASSERT_EQUAL(put(&raw, 2, PAGE, 32 + frame * FRAME + FRAME - PAGE), SQLITE_OK);
    }
    CU_ASSERT_EQUAL(seen.writes, 0);
    CU_ASSERT_EQUAL(sync_file(&raw), SQLITE_OK);
    CU_ASSERT_EQUAL(seen.writes, 1);
    CU_ASSERT_EQUAL(seen.syncs, 1);
    CU_ASSERT_EQUAL(seen.offset, 32);
    CU_ASSERT_EQUAL(seen.bytes, 3 * FRAME);
    CU_ASSERT_EQUAL(put(&raw, 3, 32, 0), SQLITE_OK);
    CU_ASSERT_EQUAL(put(&raw, 3, PAGE, PAGE), SQLITE_OK); /* does not follow */
    CU_ASSERT_EQUAL(seen.writes, 2);
    CU_ASSERT_EQUAL(seen.bytes, 32);
    raw_close(&raw);
    CU_ASSERT_EQUAL(seen.writes, 3);
    fixture_remove(&f);
}

/* Through SQLite's own VFS, which does not take writes of any length. */
static void test_joined_writes__more_than_fits_arrives_whole(void)
{
    enum { PAGES = 3 * JOINED_WRITES_BYTES / PAGE + 1 };
    struct fixture f;
    struct raw_file raw;
    sqlite3_int64 size;
    uint8_t byte;

    fixture_make(&f);
    raw = start(&f, "a", joined_writes_vfs());
    CU_ASSERT_PTR_NOT_NULL(joined_writes_vfs());
    for (int i = 0; i < PAGES; i++)
        CU_ASSERT_EQUAL(put(&raw, (uint8_t)i, PAGE, (sqlite3_int64)i * PAGE), SQLITE_OK);
    CU_ASSERT_EQUAL(raw.file->pMethods->xFileSize(raw.file, &size), SQLITE_OK);
    CU_ASSERT_EQUAL(size, (sqlite3_int64)PAGES * PAGE);
    CU_ASSERT_EQUAL(sync_file(&raw), SQLITE_OK);
    CU_ASSERT_EQUAL(fixture_size(&f, "a-wal"), (uint64_t)PAGES * PAGE);
    for (int i = 0; i < PAGES; i++) {
        fixture_read_bytes(&f, "a-wal", (uint64_t)i * PAGE + PAGE - 1, &byte, 1);
        CU_ASSERT_EQUAL(byte, (uint8_t)i);
    }
    raw_close(&raw);
    fixture_remove(&f);
}

static void test_joined_writes__a_write_that_fails_late_fails_the_next_write_or_sync(void)
{
    struct fixture f;
    struct raw_file raw;
    uint8_t page[PAGE];

    register_all();
    fixture_make(&f);
    raw = start(&f, "a", JOINED);
    CU_ASSERT_EQUAL(put(&raw, 1, PAGE, 0), SQLITE_OK);
    seen.result = SQLITE_FULL;
    CU_ASSERT_EQUAL(sync_file(&raw), SQLITE_FULL);
    CU_ASSERT_EQUAL(seen.syncs, 0);
    CU_ASSERT_EQUAL(put(&raw, 1, PAGE, 0), SQLITE_OK);
    seen.result = SQLITE_IOERR_WRITE;
    CU_ASSERT_EQUAL(put(&raw, 2, PAGE, 5 * PAGE), SQLITE_IOERR_WRITE);
    CU_ASSERT_EQUAL(sync_file(&raw), SQLITE_OK); /* SQLite was told: it is not written later */
    CU_ASSERT_EQUAL(fixture_size(&f, "a-wal"), 0);
    /* A failed read or truncation does not count as having told it. */
    CU_ASSERT_EQUAL(put(&raw, 1, PAGE, 0), SQLITE_OK);
    seen.result = SQLITE_FULL;
    CU_ASSERT_EQUAL(raw.file->pMethods->xRead(raw.file, page, PAGE, 1), SQLITE_FULL);
    seen.result = SQLITE_FULL;
    CU_ASSERT_EQUAL(raw.file->pMethods->xTruncate(raw.file, PAGE), SQLITE_FULL);
    seen.result = SQLITE_FULL;
    CU_ASSERT_EQUAL(sync_file(&raw), SQLITE_FULL);
    raw_close(&raw);
    fixture_remove(&f);
}

/* ---- the same as without ---- */

static void step(struct prng *prng, const struct raw_file *both)
{
    static sqlite3_int64 end; /* of the last write */
    static uint8_t read[2][3 * PAGE];
    sqlite3_int64 sizes[2];
    int rc[2], bytes = (int)prng_between(prng, 1, sizeof read[0]);
    sqlite3_int64 offset = (sqlite3_int64)prng_below(prng, 40 * PAGE);
    uint64_t what = prng_below(prng, 20);
    uint8_t byte = (uint8_t)prng_between(prng, 1, 255);

    if (what < 12)
        offset = end;
    memset(read, 0, sizeof read);
    for (int i = 0; i < 2; i++) {
        sqlite3_file *file = both[i].file;

        if (what < 14)
            rc[i] = put(&both[i], byte, bytes, offset);
        else if (what < 18)
            rc[i] = file->pMethods->xRead(file, read[i], bytes, offset);
        else if (what == 18)
            rc[i] = file->pMethods->xTruncate(file, offset);
        else
            rc[i] = sync_file(&both[i]);
        CU_ASSERT_EQUAL(file->pMethods->xFileSize(file, &sizes[i]), SQLITE_OK);
    }
    if (what < 14)
        end = offset + bytes < 60 * PAGE ? offset + bytes : 0;
    CU_ASSERT_EQUAL(rc[0], rc[1]);
    CU_ASSERT_EQUAL(sizes[0], sizes[1]);
    CU_ASSERT_EQUAL(memcmp(read[0], read[1], sizeof read[0]), 0);
}

static void test_joined_writes__the_file_is_the_same_as_without(void)
{
    enum { ROUNDS = 60 / RUNNER_ONE_IN, STEPS = 200, BYTES = 80 * PAGE };
    static uint8_t bytes[2][BYTES];
    unsigned joined = 0, plain = 0;
    struct prng prng;

    prng_init(&prng, 1);
    for (int round = 0; round < ROUNDS; round++) {
        struct fixture f;
        struct raw_file both[2];
        uint64_t size;

        register_all();
        fixture_make(&f);
        both[0] = start(&f, "joined", JOINED);
        both[1] = start(&f, "plain", NULL);
        for (int i = 0; i < STEPS; i++)
            step(&prng, both);
        raw_close(&both[0]);
        raw_close(&both[1]);
        joined += seen.writes;
        plain += STEPS * 14 / 20;
        size = fixture_size(&f, "joined-wal");
        CU_ASSERT_EQUAL_FATAL(size, fixture_size(&f, "plain-wal"));
        CU_ASSERT_TRUE_FATAL(size <= BYTES);
        fixture_read_bytes(&f, "joined-wal", 0, bytes[0], size);
        fixture_read_bytes(&f, "plain-wal", 0, bytes[1], size);
        CU_ASSERT_EQUAL(memcmp(bytes[0], bytes[1], size), 0);
        fixture_remove(&f);
    }
    CU_ASSERT_TRUE(joined < plain * 3 / 4);
}

/* ---- under a store ---- */

/* Also where the transaction is longer than what is held, and than SQLite's cache. */
static void test_joined_writes__a_full_disk_at_any_write_changes_nothing(void)
{
    static const uint32_t sizes[] = {200, 9 * PAGE, 100 * PAGE, 400 * PAGE, 200};
    struct fault_plan *plan = fault_vfs_register("joined-fault-under");
    unsigned refused = 0;
    uint64_t found, size;
    struct fixture f;
    struct store *s;

    CU_ASSERT_PTR_NOT_NULL_FATAL(plan);
    CU_ASSERT_EQUAL(joined_writes_register("joined-fault", "joined-fault-under"), SQLITE_OK);
    fixture_make(&f);
    f.options.vfs = "joined-fault";
    s = fixture_start(&f);
    for (uint32_t slot = 1; slot <= sizeof sizes / sizeof sizes[0]; slot++) {
        enum store_result r = STORE_FULL;

        for (uint64_t write = 1; r == STORE_FULL; write++) {
            plan->full_in = write;
            r = fixture_commit(s, slot, sizes[slot - 1]);
            plan->full_in = 0;
            refused += r == STORE_FULL;
            CU_ASSERT_EQUAL(fixture_read(s, 1, &found), STORE_OK);
            CU_ASSERT_EQUAL(found, r == STORE_OK ? slot : slot - 1);
            if (write % 3 == 0)
                s = fixture_reopen(&f, s);
        }
        CU_ASSERT_EQUAL_FATAL(r, STORE_OK);
    }
    CU_ASSERT_TRUE(refused > 15);
    store_close(s);
    /* It opens without the longer -wal that it is asked for. */
    size = fixture_size(&f, "log.db-wal");
    f.options.wal_bytes = size + 1000;
    plan->hits = 0;
    plan->no_space = true;
    s = fixture_open(&f, NULL);
    CU_ASSERT_PTR_NOT_NULL_FATAL(s);
    CU_ASSERT_TRUE(plan->hits > 0);
    CU_ASSERT_EQUAL(fixture_size(&f, "log.db-wal"), size);
    store_close(s);
    fixture_remove(&f);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_joined_writes__what_follows_each_other_arrives_as_one),
        TEST(test_joined_writes__more_than_fits_arrives_whole),
        TEST(test_joined_writes__a_write_that_fails_late_fails_the_next_write_or_sync),
        TEST(test_joined_writes__the_file_is_the_same_as_without),
        TEST(test_joined_writes__a_full_disk_at_any_write_changes_nothing),
    };

    return run_suite("joined writes", cases, sizeof cases / sizeof cases[0], argc, argv);
}
