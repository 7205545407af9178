/* test_store_record.c - the member record and the format version of log.db. */
#include <string.h>
#include <unistd.h>

#include "coordd/storage/joining.h"
#include "tests/support/fault_vfs.h"
#include "tests/support/runner.h"
#include "tests/unit/storage/fixture.h"
#include "tests/unit/storage/harsh_disk.h"

/* With CELL_MEMBERS_MAX members it is larger than a page. */
static struct member_record record_of(uint32_t members, uint64_t version)
{
    struct member_record r = {
        .level = LEVEL_MEMBERS,
        .list = {.level = LEVEL_MEMBERS, .epoch = 7, .version = version, .next_id = 99}};
    for (uint32_t i = 0; i < members; i++) {
        r.list.members[i] =
            (struct cell_member){.id = 2 + i, .role = MEMBER_VOTER, .incarnation = 1};
        memset(r.list.members[i].address, 'a', CELL_ADDRESS_BYTES_MAX);
    }
    return r;
}

/* One transaction with the record and a promise equal to its version. */
static enum store_result commit_record(struct store *s, uint32_t members, uint64_t version)
{
    struct member_record record = record_of(members, version);
    struct effect effects[] = {
        {.kind = EFFECT_PERSIST_RECORD,
         .number = record.level,
         .bytes = member_record_encode(&record)},
        {.kind = EFFECT_PERSIST_PROMISE, .ballot = version},
    };
    enum store_result r = store_commit(s, effects, 2);
    blob_unref(effects[0].bytes);
    return r;
}

static uint64_t list_version(const struct store *s)
{
    struct member_record record;
    store_record(s, &record);
    CU_ASSERT_EQUAL(record.list.version, fixture_durable(s).promised);
    return record.list.version;
}

/* As release 0.1 reads it: from the file, without the WAL. */
static uint8_t header_version(const struct fixture *f)
{
    uint8_t version;
    fixture_read_bytes(f, "log.db", 63, &version, 1);
    return version;
}

static void finish(struct fixture *f, struct store *s)
{
    store_close(s);
    fixture_remove(f);
}

static void test_store_record__no_power_cut_leaves_a_record_in_format_1(void)
{
    struct harsh_plan *plan = harsh_register("harsh");
    enum store_result r = STORE_FAILED;
    uint64_t step = 1;
    for (; r != STORE_OK; step++) {
        struct fixture f;
        fixture_make(&f);
        f.options.vfs = "harsh";
        *plan = (struct harsh_plan){.seed = step, .free_bytes = HARSH_SPACE};
        struct store *s = fixture_start(&f);
        fixture_fill(s, 1, 2);
        plan->kill_at = plan->operations + step;
        r = commit_record(s, CELL_MEMBERS_MAX, 1);
        if (plan->dead)
            r = STORE_FAILED;
        store_close(s);
        harsh_power_cut();
        *plan = (struct harsh_plan){.free_bytes = HARSH_SPACE};
        uint8_t version = header_version(&f);
        s = fixture_reopen(&f, NULL);
        CU_ASSERT(list_version(s) == 0 ? r != STORE_OK : version == LEVEL_MEMBERS);
        CU_ASSERT_EQUAL(fixture_durable(s).last_slot, 2);
        CU_ASSERT_EQUAL(commit_record(s, 3, 2), STORE_OK);
        store_close(s);
        harsh_forget();
        fixture_remove(&f);
    }
    CU_ASSERT(step > 10);
}

static void test_store_record__a_full_disk_at_any_write_keeps_the_old_record(void)
{
    struct fixture f;
    struct fault_plan *plan = fixture_make_faulty(&f);
    struct store *s = fixture_start(&f);
    for (uint64_t version = 1; version <= 2; version++) {
        enum store_result r = STORE_FULL;
        for (uint64_t write = 1; r == STORE_FULL; write++) {
            CU_ASSERT_EQUAL(list_version(s), version - 1);
            plan->full_in = write;
            r = commit_record(s, CELL_MEMBERS_MAX, version);
            plan->full_in = 0;
            if (write % 3 == 0)
                s = fixture_reopen(&f, s);
        }
        CU_ASSERT_EQUAL(list_version(s), version);
    }
    CU_ASSERT(plan->hits > 10);
    finish(&f, s);
}

static enum store_result repair_after(struct fixture *f, uint32_t members, const char *damage)
{
    enum store_result r;
    fixture_make(f);
    struct store *s = fixture_start(f);
    fixture_fill(s, 1, 3);
    CU_ASSERT_EQUAL(commit_record(s, members, 5), STORE_OK);
    store_close(s);
    fixture_execute(f, "log.db", damage);
    CU_ASSERT_PTR_NULL(fixture_open(f, &r));
    CU_ASSERT_EQUAL(r, STORE_CORRUPT);
    return store_repair(f->directory, &f->options, f->why, sizeof f->why);
}

static void test_store_record__survives_a_repair(void)
{
    struct fixture f;
    CU_ASSERT_EQUAL(repair_after(&f, 2, "UPDATE log SET checksum = 0"), STORE_OK);
    CU_ASSERT_EQUAL(header_version(&f), LEVEL_MEMBERS);
    struct store *s = fixture_reopen(&f, NULL);
    CU_ASSERT_EQUAL(list_version(s), 5);
    finish(&f, s);
}

static void test_store_record__repair_needs_a_sound_record_and_another_member(void)
{
    static const char *const damages[] = {
        "UPDATE log SET checksum = 0", "UPDATE membership SET value = zeroblob(13)",
        "UPDATE membership SET level = 3", "DELETE FROM membership",
        "ALTER TABLE membership RENAME TO lembership"};
    for (size_t i = 0; i < sizeof damages / sizeof damages[0]; i++) {
        struct fixture f;
        CU_ASSERT_EQUAL(repair_after(&f, i == 0 ? 1 : 3, damages[i]), STORE_CORRUPT);
        fixture_remove(&f);
    }
}

static void test_store_record__set_addresses_rewrites_the_list(void)
{
    static const struct replica_member members[] = {{1, "x:1"}, {2, "x:2"}, {3, "x:3"}, {4, "x:4"}};
    struct member_record record;
    struct fixture f;
    fixture_make(&f);
    struct store *s = fixture_start(&f);
    CU_ASSERT_EQUAL(commit_record(s, 3, 5), STORE_OK);
    store_close(s);
    CU_ASSERT_EQUAL(store_set_addresses(f.directory, members, 3, &f.options, f.why, sizeof f.why),
                    STORE_MISMATCH);
    CU_ASSERT_PTR_NOT_NULL(strstr(f.why, "2,3,4"));
    CU_ASSERT_EQUAL(store_set_addresses(f.directory, members + 1, 3, &f.options, NULL, 0),
                    STORE_OK);
    s = fixture_reopen(&f, NULL);
    store_record(s, &record);
    CU_ASSERT_STRING_EQUAL(cell_find(&record.list, 4)->address, "x:4");
    CU_ASSERT_STRING_EQUAL(store_identity(s)->members[2].address, "x:3");
    finish(&f, s);
}

static void test_store_record__a_joiner_keeps_its_incarnation_only_until_the_log_is_opened(void)
{
    struct member_record record = record_of(3, 5);
    struct store_identity own = {.self = 4, .incarnation = 11}, seen;
    char log[FIXTURE_PATH_BYTES];
    struct cell_config list = {0};
    struct joining j;
    struct fixture f;
    fixture_make(&f);
    for (uint64_t drawn = 11; drawn <= 13; drawn++) {
        CU_ASSERT_EQUAL(joining_begin(&j, f.directory, drawn, 4096, NULL, 0), STORE_OK);
        CU_ASSERT_EQUAL(j.incarnation, 11);
        (drawn == 11 ? joining_end : joining_undo)(&j);
    }
    CU_ASSERT_EQUAL(store_initialise_with(f.directory, &own, &record, 0, NULL, NULL, 0), STORE_OK);
    CU_ASSERT_EQUAL(header_version(&f), LEVEL_MEMBERS);
    CU_ASSERT_EQUAL(store_peek(f.directory, &seen, &list), STORE_OK);
    CU_ASSERT(seen.self == 4 && list.epoch == 7);
    CU_ASSERT_EQUAL(joining_begin(&j, f.directory, 14, 4096, NULL, 0), STORE_EXISTS);
    store_close(fixture_reopen(&f, NULL));
    fixture_path(&f, "log.db", log);
    CU_ASSERT_EQUAL(unlink(log), 0);
    CU_ASSERT_EQUAL(joining_begin(&j, f.directory, 15, 4096, NULL, 0), STORE_OK);
    CU_ASSERT_EQUAL(j.incarnation, 15);
    joining_end(&j);
    fixture_remove(&f);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_store_record__no_power_cut_leaves_a_record_in_format_1),
        TEST(test_store_record__a_full_disk_at_any_write_keeps_the_old_record),
        TEST(test_store_record__survives_a_repair),
        TEST(test_store_record__repair_needs_a_sound_record_and_another_member),
        TEST(test_store_record__set_addresses_rewrites_the_list),
        TEST(test_store_record__a_joiner_keeps_its_incarnation_only_until_the_log_is_opened),
    };
    return run_suite("store_record", cases, sizeof cases / sizeof cases[0], argc, argv);
}
