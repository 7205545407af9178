/* test_page_cache.c - what can be read is not always on the disk. A sync fails, the process
 * ends, and is started again: the kernel has marked as written what it could not write, and no
 * later sync writes it. On a full disk the -wal stays, and so would the hole in it. */
#include <stdio.h>
#include <string.h>

#include "coordd/storage/inspect.h"
#include "coordd/storage/internal.h"
#include "coordd/storage/joined_writes.h"
#include "tests/support/runner.h"
#include "tests/unit/storage/fixture.h"
#include "tests/unit/storage/harsh_disk.h"

#define HARSH  "harsh"
#define JOINED "harsh-joined"
#define WAL    "log.db-wal"

enum { LAST = 40, BIG_BYTES = 30000 };

static struct harsh_plan *plan;

static void make(struct fixture *f)
{
    if (plan == NULL) {
        plan = harsh_register(HARSH);
        CU_ASSERT_EQUAL_FATAL(joined_writes_register(JOINED, HARSH), SQLITE_OK);
    }
    *plan = (struct harsh_plan){.free_bytes = HARSH_SPACE, .loss = HARSH_LOSES_ALL};
    fixture_make(f);
    f->options.vfs = JOINED;
}

static void finish(struct fixture *f, struct store *s)
{
    store_close(s);
    harsh_forget();
    fixture_remove(f);
}

static enum store_result promise(struct store *s, uint64_t ballot)
{
    struct effect effect = {.kind = EFFECT_PERSIST_PROMISE, .ballot = ballot};

    return store_commit(s, &effect, 1);
}

/* ---- a sync that failed ---- */

/* Slots 1 to LAST are there; the sync of the next commit fails, and the process ends. */
static void fail_a_sync(struct fixture *f)
{
    struct store *s;

    make(f);
    s = fixture_start(f);
    fixture_fill(s, 1, LAST);
    CU_ASSERT_EQUAL_FATAL(promise(s, 65538), STORE_OK);
    plan->fail_sync_at = plan->operations;
    CU_ASSERT_EQUAL(promise(s, 2 * 65536 + 1), STORE_FAILED);
    CU_ASSERT_TRUE_FATAL(plan->failed_sync);
    store_close(s);
}

/* The member answers each Prepare with the promise that it found. */
static void test_page_cache__a_promise_that_a_restart_tells_of_is_durable(void)
{
    struct replica_durable told;
    struct fixture f;
    struct store *s;

    fail_a_sync(&f);
    plan->free_bytes = 0;
    s = fixture_open(&f, NULL);
    CU_ASSERT_PTR_NOT_NULL_FATAL(s);
    told = fixture_durable(s);
    store_close(s);
    harsh_power_cut();
    plan->free_bytes = HARSH_SPACE;
    s = fixture_open(&f, NULL);
    CU_ASSERT_PTR_NOT_NULL_FATAL(s);
    CU_ASSERT_EQUAL(fixture_durable(s).promised, told.promised);
    finish(&f, s);
}

static void test_page_cache__commits_behind_a_failed_sync_are_durable(void)
{
    for (uint64_t count = 1; count <= 5; count += 4) {
        struct fixture f;
        struct store *s;
        uint64_t last;

        fail_a_sync(&f);
        plan->free_bytes = 0;
        s = fixture_open(&f, NULL);
        CU_ASSERT_PTR_NOT_NULL_FATAL(s);
        fixture_fill(s, LAST + 1, LAST + count); /* acknowledged */
        store_close(s);
        harsh_power_cut();
        plan->free_bytes = HARSH_SPACE;
        s = fixture_open(&f, NULL);
        CU_ASSERT_PTR_NOT_NULL_FATAL(s);
        CU_ASSERT_EQUAL(fixture_read(s, 1, &last), STORE_OK);
        CU_ASSERT_EQUAL(last, LAST + count);
        finish(&f, s);
    }
}

/* While the start moves the -wal into the database: what the disk has of the -wal would not
 * give back what is written over. */
static void test_page_cache__the_power_may_fail_while_the_wal_is_moved(void)
{
    for (uint64_t kill_at = 1; kill_at <= 40; kill_at++) {
        struct fixture f;
        struct store *s;
        uint64_t last = 0;

        fail_a_sync(&f);
        *plan = (struct harsh_plan){.free_bytes = HARSH_SPACE, .loss = HARSH_LOSES_ALL};
        s = fixture_open(&f, NULL); /* all is moved: the next commit begins a generation */
        CU_ASSERT_PTR_NOT_NULL_FATAL(s);
        fixture_fill(s, LAST + 1, LAST + 2);
        plan->fail_sync_at = plan->operations;
        CU_ASSERT_EQUAL(fixture_commit(s, LAST + 3, BIG_BYTES), STORE_FAILED);
        store_close(s);
        *plan = (struct harsh_plan){
            .seed = kill_at, .free_bytes = HARSH_SPACE, .kill_at = kill_at, .early_one_in = 1};
        store_close(fixture_open(&f, &(enum store_result){STORE_OK}));
        harsh_power_cut();
        *plan = (struct harsh_plan){.free_bytes = HARSH_SPACE};
        s = fixture_open(&f, NULL);
        CU_ASSERT_PTR_NOT_NULL_FATAL(s);
        CU_ASSERT_EQUAL(fixture_read(s, 1, &last), STORE_OK);
        CU_ASSERT_TRUE(last >= LAST + 2);
        finish(&f, s);
    }
}

/* ---- a first write to a block that failed ---- */

/* Commits up to `count` further entries, and returns the last slot that was acknowledged. */
static uint64_t run_once(struct fixture *f, uint64_t last, uint64_t count)
{
    enum store_result r;
    struct store *s = fixture_open(f, &r);

    for (; r == STORE_OK && count > 0; count--) {
        r = fixture_commit(s, last + 1, BIG_BYTES);
        if (r == STORE_OK) {
            last++;
            r = store_maintain(s);
        }
    }
    store_close(s);
    return last;
}

/* Each sync fails in turn: that of the new WAL, those of commits, and those of a growing log.db. */
static void test_page_cache__a_restart_after_any_failed_sync_loses_no_later_write(void)
{
    for (uint64_t fail_at = 1; fail_at != 0;) {
        struct fixture f;
        uint64_t found = 0;

        make(&f);
        f.options.checkpoint_frames = 15;
        CU_ASSERT_EQUAL_FATAL(fixture_initialise(&f), STORE_OK);
        plan->fail_sync_at = fail_at;
        uint64_t last = run_once(&f, 0, 5);
        fail_at = plan->failed_sync ? plan->operations + 1 : 0;
        plan->fail_sync_at = 0;
        CU_ASSERT_EQUAL(run_once(&f, last, 3), last + 3);
        harsh_power_cut();
        struct store *s = fixture_open(&f, NULL);
        CU_ASSERT_PTR_NOT_NULL_FATAL(s);
        CU_ASSERT_EQUAL(fixture_read(s, 1, &found), STORE_OK);
        CU_ASSERT_EQUAL(found, last + 3);
        finish(&f, s);
    }
}

static void test_page_cache__verify_and_recover_see_only_what_the_disk_has(void)
{
    struct inspection i;
    struct fixture f;

    fail_a_sync(&f);
    CU_ASSERT_EQUAL_FATAL(inspection_open(f.directory, false, &i, f.why, sizeof f.why), STORE_OK);
    CU_ASSERT_EQUAL(fixture_durable(i.store).promised, 65538);
    inspection_close(&i);
    finish(&f, NULL);
}

/* ---- half a frame ---- */

/* The disk is full in the middle of a frame, and the process dies before it has wiped that. A
 * start finds space for the longer -wal; the last commit behind that start is torn. */
static void test_page_cache__half_a_frame_is_no_damage_later(void)
{
    enum { LONG_BYTES = 1024 * 1024, MISSING_BYTES = 4000, FRAMES = 9 };
    uint8_t noise[1000];
    struct fixture f;
    struct store *s;
    uint64_t last = 0;
    uint32_t frames;

    make(&f);
    f.options.wal_bytes = 1; /* as if there had been no space for a longer one */
    s = fixture_start(&f);
    fixture_fill(s, 1, LAST);
    plan->free_bytes = FRAMES * WAL_FRAME_BYTES - MISSING_BYTES;
    plan->kill_at = plan->operations + 2;
    CU_ASSERT_NOT_EQUAL(fixture_commit(s, LAST + 1, BIG_BYTES), STORE_OK);
    CU_ASSERT_TRUE_FATAL(plan->dead);
    store_close(s);

    f.options.wal_bytes = LONG_BYTES;
    *plan = (struct harsh_plan){.free_bytes = LONG_BYTES - (int64_t)fixture_size(&f, WAL)};
    s = fixture_open(&f, NULL);
    CU_ASSERT_PTR_NOT_NULL_FATAL(s);
    CU_ASSERT_EQUAL(fixture_commit(s, LAST + 1, 200), STORE_OK);
    frames = s->database.wal_frames;
    CU_ASSERT_EQUAL(fixture_commit(s, LAST + 2, 5000), STORE_OK); /* say its sync never ended */
    store_close(s);
    memset(noise, 0xaa, sizeof noise);
    fixture_write_bytes(&f, WAL, wal_bytes_of(frames) + 1000, noise, sizeof noise);
    harsh_forget();
    s = fixture_open(&f, NULL);
    CU_ASSERT_PTR_NOT_NULL_FATAL(s);
    CU_ASSERT_EQUAL(fixture_read(s, 1, &last), STORE_OK);
    CU_ASSERT_EQUAL(last, LAST + 1);
    finish(&f, s);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_page_cache__a_promise_that_a_restart_tells_of_is_durable),
        TEST(test_page_cache__commits_behind_a_failed_sync_are_durable),
        TEST(test_page_cache__the_power_may_fail_while_the_wal_is_moved),
        TEST(test_page_cache__a_restart_after_any_failed_sync_loses_no_later_write),
        TEST(test_page_cache__verify_and_recover_see_only_what_the_disk_has),
        TEST(test_page_cache__half_a_frame_is_no_damage_later),
    };
    return run_suite("page_cache", cases, sizeof cases / sizeof cases[0], argc, argv);
}
