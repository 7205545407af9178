/* Backup files, their folder and their settings. tests/e2e/disk/test_backup.py has the servers. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "coordd/admin/verify.h"
#include "coordd/contract/cell_config.h"
#include "coordd/contract/chunk.h"
#include "coordd/host/backup/backup_folder.h"
#include "coordd/host/exit_codes.h"
#include "coordd/settings/config.h"
#include "coordd/storage/backup_writer.h"
#include "tests/support/runner.h"

static const struct store_identity OWN = {.cell = {1}, .cell_name = "prod", .self = 1};
static char top[64], why[BACKUP_WHY_BYTES];
static struct backup_folder folder;

static void begin(void)
{
    (void)snprintf(top, sizeof top, "/tmp/coord-backup-XXXXXX");
    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(top));
    backup_folder_init(&folder, top, &OWN, OWN.self, 1);
}

static void end(void)
{
    (void)unlink(folder.partial);
    backup_folder_release(&folder);
    CU_ASSERT_EQUAL(rmdir(top), 0);
}

static void put_record(void *chunk, struct slice key, struct slice value)
{
    chunk_put(chunk, key, value);
}

enum error { NO_ERROR, WRONG_HASH, WRONG_REVISION, NO_RECORDS, QUARANTINED, LATER_LEVEL, ERRORS };

/* All checksums of the file are right, whatever the error. */
static void write_backup(enum error error)
{
    struct state *state = state_new(OWN.cell);
    struct checkpoint_about about = {
        .slot = 5, .encoding = STATE_ENCODING, .wrong_at = error == QUARANTINED};
    struct buffer chunk = BUFFER_INIT;
    state_hash(state, about.hash);
    about.hash[1] += error == WRONG_HASH;
    if (error != NO_RECORDS)
        state_records(state, put_record, &chunk);
    struct blob *metadata = checkpoint_write_about(&about);
    struct backup_info info = {.cell = {1},
                               .name = "prod",
                               .level = error == LATER_LEVEL ? LEVEL_LATEST + 1 : LEVEL_LATEST,
                               .epoch = 1,
                               .slot = 5,
                               .revision = state_revision(state) + (error == WRONG_REVISION),
                               .about = blob_slice(metadata)};
    struct backup_writer *w = backup_writer_new(folder.partial, why);
    CU_ASSERT_PTR_NOT_NULL_FATAL(w);
    CU_ASSERT(backup_writer_put(w, buffer_slice(&chunk), why));
    CU_ASSERT(backup_writer_finish(w, &info, why));
    backup_writer_free(w);
    blob_unref(metadata);
    buffer_release(&chunk);
    state_free(state);
}

static enum store_result try_open(void)
{
    struct backup_file *file = NULL;
    enum store_result r = backup_file_open(folder.partial, &file, why, sizeof why);
    backup_file_close(file);
    return r;
}

static void test_backup__a_flipped_bit_in_any_byte_and_a_cut_are_detected(void)
{
    off_t at = 0;
    begin();
    write_backup(NO_ERROR);
    int fd = open(folder.partial, O_RDWR);
    for (uint8_t byte; pread(fd, &byte, 1, at) == 1; at++) {
        uint8_t flipped = (uint8_t)(byte ^ 1u << at % 8);
        CU_ASSERT_EQUAL(pwrite(fd, &flipped, 1, at), 1);
        CU_ASSERT_EQUAL(try_open(), STORE_CORRUPT);
        CU_ASSERT_EQUAL(pwrite(fd, &byte, 1, at), 1);
    }
    CU_ASSERT(at > 0);
    CU_ASSERT_EQUAL(try_open(), STORE_OK);
    while ((at -= 64) >= 0) {
        CU_ASSERT_EQUAL(ftruncate(fd, at), 0);
        CU_ASSERT_EQUAL(try_open(), STORE_CORRUPT);
    }
    (void)close(fd);
    end();
}

static void test_backup__verify_checks_the_state_behind_right_checksums(void)
{
    for (enum error error = NO_ERROR; error < ERRORS; error++) {
        begin();
        write_backup(error);
        CU_ASSERT_EQUAL(try_open(), STORE_OK);
        CU_ASSERT_EQUAL(verify_run(folder.partial, false), error == NO_ERROR ? 0
                                                           : error == LATER_LEVEL
                                                               ? COORDD_EXIT_FOREIGN
                                                               : COORDD_EXIT_CORRUPT);
        end();
    }
}

static void publish(const struct backup_folder *f, uint64_t time_ms, char path[BACKUP_PATH_BYTES])
{
    CU_ASSERT_EQUAL(close(creat(f->partial, 0600)), 0);
    CU_ASSERT(backup_folder_publish(f, time_ms, path, why));
}

static void test_backup__pruning_spares_other_members_cells_and_names(void)
{
    struct store_identity others[] = {OWN, OWN, OWN};
    char kept[5][BACKUP_PATH_BYTES + 8], path[BACKUP_PATH_BYTES];
    struct backup_folder other;
    begin();
    others[0].self = 11;
    others[1].cell[15] = 1;
    for (int i = 0; i < 3; i++) {
        backup_folder_init(&other, top, &others[i], others[i].self, i == 2 ? 2 : 1);
        publish(&other, 1000, kept[i]);
    }
    publish(&folder, 2000, path);
    (void)snprintf(kept[3], sizeof kept[3], "%s.gz", path);
    CU_ASSERT_EQUAL(link(path, kept[3]), 0);
    publish(&folder, 3000, path);
    publish(&folder, 4000, kept[4]);
    CU_ASSERT(backup_folder_prune(&folder, 4000, 1, why));
    for (int i = 0; i < 5; i++)
        CU_ASSERT_EQUAL(unlink(kept[i]), 0);
    end();
}

static void test_backup__a_clock_set_back_neither_delays_nor_deletes_the_new_backup(void)
{
    char path[BACKUP_PATH_BYTES];
    begin();
    publish(&folder, 9000, path);
    CU_ASSERT_EQUAL(backup_folder_newest(&folder, 9500), 9000);
    CU_ASSERT_EQUAL(backup_folder_newest(&folder, 5000), 0);
    publish(&folder, 5000, path);
    CU_ASSERT(backup_folder_prune(&folder, 5000, 1, why));
    CU_ASSERT_EQUAL(unlink(path), 0);
    end();
}

/* The interval; 0 if the option is refused. */
static uint64_t interval_with(const char *option, bool has_folder)
{
    char dir[] = "--dir=d", backups[] = "--backup-dir=b";
    char *argv[] = {dir, (char *)(uintptr_t)option, backups};
    struct serve_config c;
    return config_serve(has_folder ? 3 : 2, argv, &c, why) == ERR_OK ? c.backup.every_ms : 0;
}

static void test_backup__settings_need_a_folder_and_a_unit(void)
{
    static const char *const wrong[] = {
        "--backup-every=60",   "--backup-every=0s",   "--backup-every=-1h",
        "--backup-every=1.5h", "--backup-every=366d", "--backup-every=99999999999999999999d",
        "--backup-every=h",    "--backup-keep=0"};
    CU_ASSERT_EQUAL(interval_with("--backup-keep=3", true), 3600000);
    CU_ASSERT_EQUAL(interval_with("--backup-every=15m", true), 900000);
    CU_ASSERT_EQUAL(interval_with("--backup-every=7d", true), 604800000);
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        CU_ASSERT_EQUAL(interval_with(wrong[i], true), 0);
    CU_ASSERT_EQUAL(interval_with("--backup-every=1h", false), 0);
    CU_ASSERT_STRING_EQUAL(why, "backup_dir is missing");
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_backup__a_flipped_bit_in_any_byte_and_a_cut_are_detected),
        TEST(test_backup__verify_checks_the_state_behind_right_checksums),
        TEST(test_backup__pruning_spares_other_members_cells_and_names),
        TEST(test_backup__a_clock_set_back_neither_delays_nor_deletes_the_new_backup),
        TEST(test_backup__settings_need_a_folder_and_a_unit),
    };
    return run_suite("backup", cases, sizeof cases / sizeof cases[0], argc, argv);
}
