/* test_store_items.c - the log.db of a Byzantine cell. */
#include <string.h>

#include "tests/support/runner.h"
#include "tests/unit/storage/fixture.h"

static struct store *start(struct fixture *f)
{
    char why[256];
    struct store_identity identity = fixture_identity();
    identity.byzantine = true;
    CU_ASSERT_EQUAL_FATAL(store_initialise(f->directory, &identity, &f->options, why, sizeof why),
                          STORE_OK);
    return fixture_reopen(f, NULL);
}

/* Puts the item `put`, deletes the item `drop`, and appends a slot. */
static enum store_result commit(struct store *s, uint64_t put, uint32_t bytes, uint64_t drop)
{
    struct blob *value = fixture_value(put, bytes);
    struct replica_durable durable;
    store_durable(s, &durable);
    const struct effect effects[] = {
        {.kind = EFFECT_PERSIST_ITEM, .number = put, .bytes = value},
        {.kind = EFFECT_PERSIST_ITEM, .number = drop},
        {.kind = EFFECT_PERSIST_ENTRY,
         .entry = {.slot = durable.last_slot + 1, .kind = ENTRY_BATCH, .value = value}},
    };
    enum store_result r = store_commit(s, effects, 3);
    blob_unref(value);
    return r;
}

static void check_item(const struct stored_item *item, uint64_t key, uint32_t bytes)
{
    struct blob *value = fixture_value(key, bytes);
    CU_ASSERT_EQUAL(item->key, key);
    CU_ASSERT_TRUE(slice_equal(blob_slice(item->bytes), blob_slice(value)));
    blob_unref(value);
}

static void test_items__are_replaced_deleted_and_read_back_in_order(void)
{
    struct fixture f;
    struct store_items items;
    fixture_make(&f);
    struct store *s = start(&f);
    CU_ASSERT_EQUAL(commit(s, INT64_MAX, 100, 99), STORE_OK);
    CU_ASSERT_EQUAL(commit(s, 7, 100, 99), STORE_OK);
    CU_ASSERT_EQUAL(commit(s, 0, 0, 7), STORE_OK);
    CU_ASSERT_EQUAL(commit(s, INT64_MAX, 70000, 7), STORE_OK);
    s = fixture_reopen(&f, s);
    CU_ASSERT_TRUE(store_identity(s)->byzantine);
    CU_ASSERT_EQUAL_FATAL(store_read_items(s, &items), STORE_OK);
    CU_ASSERT_EQUAL_FATAL(items.count, 2);
    check_item(&items.list[0], 0, 0);
    check_item(&items.list[1], INT64_MAX, 70000);
    store_items_release(&items);
    store_close(s);
    fixture_remove(&f);
}

/* Releases 0.1 and 0.2 read the id from the file, without the WAL. */
static void test_items__the_directory_has_its_own_application_id_and_takes_a_record(void)
{
    struct fixture f;
    struct store_identity peeked;
    struct member_record record = {.level = LEVEL_LATEST};
    char id[4];
    fixture_make(&f);
    struct store *s = start(&f);
    struct effect e = {.kind = EFFECT_PERSIST_RECORD,
                       .number = record.level,
                       .bytes = member_record_encode(&record)};
    CU_ASSERT_EQUAL(store_commit(s, &e, 1), STORE_OK);
    blob_unref(e.bytes);
    s = fixture_reopen(&f, s);
    store_record(s, &record);
    CU_ASSERT_EQUAL(record.level, LEVEL_LATEST);
    store_close(s);
    fixture_read_bytes(&f, "log.db", 68, id, sizeof id);
    CU_ASSERT_EQUAL(memcmp(id, "Corz", sizeof id), 0);
    CU_ASSERT_EQUAL(store_peek(f.directory, &peeked, &record.list), STORE_OK);
    CU_ASSERT_TRUE(peeked.byzantine);
    fixture_remove(&f);
}

/* A repaired log would lack the votes. */
static void test_items__damage_is_found_and_never_repaired(void)
{
    struct fixture f;
    struct store_items items;
    char why[256];
    fixture_make(&f);
    struct store *s = start(&f);
    CU_ASSERT_EQUAL(commit(s, 5, 100, 99), STORE_OK);
    store_close(s);
    fixture_execute(&f, "log.db", "UPDATE item SET key = 6");
    s = fixture_reopen(&f, NULL);
    CU_ASSERT_EQUAL(store_read_items(s, &items), STORE_CORRUPT);
    CU_ASSERT_PTR_NOT_NULL(strstr(store_why(s), "item 6"));
    store_close(s);
    CU_ASSERT_EQUAL(store_repair(f.directory, &f.options, why, sizeof why), STORE_CORRUPT);
    CU_ASSERT_EQUAL(fixture_ask(&f, "log.db", "SELECT count(*) FROM item"), 1);
    fixture_remove(&f);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_items__are_replaced_deleted_and_read_back_in_order),
        TEST(test_items__the_directory_has_its_own_application_id_and_takes_a_record),
        TEST(test_items__damage_is_found_and_never_repaired),
    };
    return run_suite("store_items", cases, sizeof cases / sizeof cases[0], argc, argv);
}
