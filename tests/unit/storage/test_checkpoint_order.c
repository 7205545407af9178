/* test_checkpoint_order.c - the order in which a checkpoint's records reach SQLite. */
#include <stdio.h>
#include <string.h>

#include "coordd/storage/checkpoint_internal.h"
#include "tests/support/runner.h"
#include "tests/unit/storage/state_fixture.h"

enum {
    RECORDS = 30000,
    SCATTER = 7919,
    LARGE_BYTES = 256 * 1024,
    LARGE_PAGES = LARGE_BYTES / 4096
};

static void put_numbered(struct buffer *chunk, uint32_t number, struct slice value)
{
    char key[16];
    int length = snprintf(key, sizeof key, "m%08u", number);

    chunk_put(chunk, slice_of(key, (size_t)length), value);
}

static void save(struct checkpoint *c, struct buffer *chunk)
{
    CU_ASSERT_EQUAL_FATAL(checkpoint_begin(c, false), STORE_OK);
    CU_ASSERT_EQUAL_FATAL(checkpoint_put(c, buffer_slice(chunk)), STORE_OK);
    CU_ASSERT_EQUAL_FATAL(checkpoint_commit(c, checkpoint_slot(c) + 1, slice_of("", 0)), STORE_OK);
    buffer_release(chunk);
}

/* The pages that SQLite visits for each new record beside a large one with that key. */
static int visits_beside(const char *key)
{
    static const char large[LARGE_BYTES];
    struct buffer chunk = BUFFER_INIT;
    struct fixture f;
    int visits, unused;

    fixture_make(&f);
    struct checkpoint *c = state_open(&f, NULL);
    chunk_put(&chunk, slice_of(key, 1), slice_of(large, sizeof large));
    save(c, &chunk);
    for (uint32_t i = 0; i < RECORDS; i++)
        put_numbered(&chunk, i * SCATTER % RECORDS, slice_of(large, 64));
    save(c, &chunk);
    sqlite3_db_status(c->database.db, SQLITE_DBSTATUS_CACHE_HIT, &visits, &unused, 0);
    checkpoint_close(c);
    fixture_remove(&f);
    return visits / RECORDS;
}

static void test_checkpoint_order__few_records_are_compared_with_a_large_neighbour(void)
{
    CU_ASSERT(visits_beside("a") < LARGE_PAGES / 4);
    CU_ASSERT(visits_beside("z") < LARGE_PAGES / 4);
}

static void test_checkpoint_order__each_key_is_written_once_with_its_last_value(void)
{
    static bool written[RECORDS];
    struct record_sorter s = {.unordered = false};
    struct buffer chunk = BUFFER_INIT;

    for (uint32_t i = 0; i < 2 * RECORDS; i++)
        put_numbered(&chunk, i % RECORDS, slice_of(&i, sizeof i));
    record_sorter_add(&s, buffer_slice(&chunk));
    CU_ASSERT_EQUAL_FATAL(record_sorter_sort(&s), RECORDS);
    for (size_t i = 0; i < RECORDS; i++) {
        uint32_t value;

        memcpy(&value, record_sorter_at(&s, i).value.data, sizeof value);
        CU_ASSERT_FATAL(value >= RECORDS && !written[value - RECORDS]);
        written[value % RECORDS] = true;
    }
    record_sorter_release(&s);
    buffer_release(&chunk);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_checkpoint_order__few_records_are_compared_with_a_large_neighbour),
        TEST(test_checkpoint_order__each_key_is_written_once_with_its_last_value),
    };
    return run_suite("checkpoint_order", cases, sizeof cases / sizeof cases[0], argc, argv);
}
