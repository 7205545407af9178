/* test_torn_sector.c - a power cut that keeps one sector of the last commit from the disk leaves
 * a member that starts. The sector is one that ends between the salts and the checksum of a
 * frame's header: it has what the generation before left there, and that may say the same. */
#include <stdlib.h>
#include <string.h>

#include "coordd/contract/chunk.h"
#include "coordd/storage/internal.h"
#include "libcoord/base/check.h"
#include "tests/support/runner.h"
#include "tests/unit/storage/fixture.h"
#include "tests/unit/storage/state_fixture.h"

#define WAL       "log.db-wal"
#define STATE_WAL "state.db-wal"

enum { SECTOR = 512, SPLIT_AT = 16, PERIOD = 64, FRAMES_FIRST = 80 };

static enum store_result promise(struct store *s, uint64_t ballot)
{
    struct effect effect = {.kind = EFFECT_PERSIST_PROMISE, .ballot = ballot};

    return store_commit(s, &effect, 1);
}

/* So many frames lie before the first one whose salts end a sector. */
static uint32_t frames_before(void)
{
    uint32_t frames = 0;

    while (wal_bytes_of(frames) % SECTOR + SPLIT_AT != SECTOR)
        frames++;
    return frames;
}

static void test_torn_sector__one_of_the_log_is_no_damage(void)
{
    uint32_t frames = frames_before();
    uint64_t sector = wal_bytes_of(frames) / SECTOR * SECTOR, ballot = 65538;
    uint8_t before[SECTOR], after[SECTOR];
    struct fixture f;
    struct store *s;

    fixture_make(&f);
    f.options.wal_bytes = 1024 * 1024;
    s = fixture_start(&f);
    for (uint32_t i = 0; i < FRAMES_FIRST; i++) /* one generation */
        CU_ASSERT_EQUAL_FATAL(promise(s, ++ballot), STORE_OK);
    CU_ASSERT_EQUAL(database_move_wal(&s->database), STORE_OK); /* the next begins */
    for (uint32_t i = 0; i < frames; i++)
        CU_ASSERT_EQUAL_FATAL(promise(s, ++ballot), STORE_OK);
    CU_ASSERT_EQUAL_FATAL(s->database.wal_frames, frames);
    fixture_read_bytes(&f, WAL, sector, before, sizeof before);
    CU_ASSERT_EQUAL_FATAL(promise(s, ballot + 1), STORE_OK); /* say this sync never ended */
    store_close(s);
    fixture_read_bytes(&f, WAL, sector, after, sizeof after);
    CU_ASSERT_TRUE(memcmp(before, after, sizeof before) != 0);
    fixture_write_bytes(&f, WAL, sector, before, sizeof before);
    s = fixture_open(&f, NULL);
    CU_ASSERT_PTR_NOT_NULL_FATAL(s);
    CU_ASSERT_EQUAL(fixture_durable(s).promised, ballot);
    store_close(s);
    fixture_remove(&f);
}

/* ---- two checkpoints that change the same records ---- */

static void put_some(struct checkpoint *c, uint32_t n, uint32_t step)
{
    enum { RECORDS = 40000 };
    struct buffer chunk = BUFFER_INIT;
    uint8_t value[200];

    CU_ASSERT_EQUAL_FATAL(checkpoint_begin(c, n == 1), STORE_OK);
    for (uint32_t i = 0; i < RECORDS; i += step) {
        uint8_t key[] = {(uint8_t)(i >> 16), (uint8_t)(i >> 8), (uint8_t)i};

        memset(value, (int)(i + n), sizeof value);
        chunk_put(&chunk, slice_of(key, sizeof key), slice_of(value, sizeof value));
    }
    CU_ASSERT_EQUAL_FATAL(checkpoint_put(c, buffer_slice(&chunk)), STORE_OK);
    buffer_release(&chunk);
    CU_ASSERT_EQUAL_FATAL(checkpoint_commit(c, 10 * n, slice_of_string("about")), STORE_OK);
}

static enum wal_verdict scan_wal(const struct fixture *f)
{
    struct raw_file wal, database;
    struct wal_report report;
    char path[FIXTURE_PATH_BYTES];

    fixture_path(f, "state.db", path);
    CU_ASSERT_EQUAL_FATAL(raw_open(NULL, path, false, &database), SQLITE_OK);
    CU_ASSERT_EQUAL_FATAL(raw_open(NULL, path, true, &wal), SQLITE_OK);
    CU_ASSERT_EQUAL(wal_scan(&wal, &database, &report), SQLITE_OK);
    raw_close(&wal);
    raw_close(&database);
    return report.verdict;
}

static void test_torn_sector__one_of_a_checkpoint_is_no_damage(void)
{
    struct fixture f;
    struct checkpoint *c;
    uint8_t *before, *after;
    uint32_t sectors = 0;
    uint64_t size;

    fixture_make(&f);
    c = state_open(&f, NULL);
    for (uint32_t n = 1; n <= 4; n++) {
        put_some(c, n, n == 1 ? 1 : 37);
        CU_ASSERT_EQUAL_FATAL(checkpoint_maintain(c), STORE_OK);
    }
    size = fixture_size(&f, STATE_WAL);
    before = check_malloc(size);
    after = check_malloc(size);
    fixture_read_bytes(&f, STATE_WAL, 0, before, size);
    put_some(c, 5, 37);
    checkpoint_close(c);
    fixture_read_bytes(&f, STATE_WAL, 0, after, size);
    for (uint32_t frames = frames_before(); wal_bytes_of(frames + 1) < size; frames += PERIOD) {
        uint64_t at = wal_bytes_of(frames), sector = at / SECTOR * SECTOR;

        if (memcmp(after + at + 8, after + WAL_HEADER_BYTES + 8, WAL_SALT_BYTES) != 0)
            break; /* not written by the last one */
        sectors++;
        fixture_write_bytes(&f, STATE_WAL, sector, before + sector, SECTOR);
        CU_ASSERT_NOT_EQUAL(scan_wal(&f), WAL_CORRUPT);
        fixture_write_bytes(&f, STATE_WAL, sector, after + sector, SECTOR);
    }
    CU_ASSERT_TRUE(sectors > 5);
    free(before);
    free(after);
    fixture_remove(&f);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_torn_sector__one_of_the_log_is_no_damage),
        TEST(test_torn_sector__one_of_a_checkpoint_is_no_damage),
    };
    return run_suite("torn_sector", cases, sizeof cases / sizeof cases[0], argc, argv);
}
