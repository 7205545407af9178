/* test_epoch_powercut.c - whenever the power fails during `coordd restore` or `coordd recover
 * --force`, the directory is as it was or wholly in the new epoch.
 *
 * A child runs the command and dies at each write or sync, or before each change of a name; then
 * what was not synced is taken back. */
#define _GNU_SOURCE
#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "coordd/admin/new_epoch.h"
#include "coordd/admin/verify.h"
#include "coordd/contract/chunk.h"
#include "coordd/host/exit_codes.h"
#include "coordd/storage/backup_writer.h"
#include "tests/support/powercut_undo.h"
#include "tests/support/powercut_vfs.h"
#include "tests/support/runner.h"
#include "tests/unit/storage/directory_cut.h"
#include "tests/unit/storage/fixture.h"

#define VFS "epoch-powercut"

enum { STEPS_MAX = 400, OPEN_FOLDERS_MAX = 8 };
enum outcome { UNTOUCHED, NEW_EPOCH };

struct machine {
    struct fixture top;
    struct epoch_config config; /* `force`: a recovery; otherwise a restore */
};

/* One of `write` and `name` is the step to die at. */
struct cut {
    uint64_t write, name, seed;
};

static const struct store_options STORAGE = {.vfs = VFS, .wal_bytes = 64 * 1024};
static uint64_t cut_seed, undone_count;
static time_t now_s = 2000000000;

/* It is always the end of a second, so no command waits long for its epoch. */
int clock_gettime(clockid_t clock, struct timespec *ret)
{
    if (clock != CLOCK_REALTIME)
        return (int)syscall(SYS_clock_gettime, clock, ret);
    *ret = (struct timespec){.tv_sec = now_s, .tv_nsec = 999999999};
    return 0;
}

/* ---- the old data: one node, /kept ---- */

static struct blob *creation(void)
{
    Coord__V1__Batch batch = COORD__V1__BATCH__INIT;
    Coord__V1__Command command = COORD__V1__COMMAND__INIT, *commands = &command;
    Coord__V1__Create create = COORD__V1__CREATE__INIT;
    char path[] = "/kept";
    create.path = path;
    command.op_case = COORD__V1__COMMAND__OP_CREATE;
    command.create = &create;
    batch.commands = &commands;
    batch.n_commands = 1;
    struct blob *value = blob_new(coord__v1__batch__get_packed_size(&batch));
    coord__v1__batch__pack(&batch, value->data);
    return value;
}

/* The write is only in the WAL of the log. */
static void make_survivor(const char *dir)
{
    struct store_identity identity = fixture_identity();
    struct effect entry = {.kind = EFFECT_PERSIST_ENTRY,
                           .entry = {.slot = 1, .kind = ENTRY_BATCH, .value = creation()}};
    char why[FIXTURE_WHY_BYTES];
    struct checkpoint *checkpoint;
    struct store *store;
    CU_ASSERT_EQUAL_FATAL(store_initialise(dir, &identity, &STORAGE, why, sizeof why), STORE_OK);
    CU_ASSERT_EQUAL_FATAL(store_open(dir, &STORAGE, &store, why, sizeof why), STORE_OK);
    CU_ASSERT_EQUAL_FATAL(
        checkpoint_open(dir, &identity, &STORAGE, &checkpoint, NULL, why, sizeof why), STORE_OK);
    CU_ASSERT_EQUAL(store_commit(store, &entry, 1), STORE_OK);
    checkpoint_close(checkpoint);
    store_close(store);
    blob_unref(entry.entry.value);
}

static void put_record(void *chunk, struct slice key, struct slice value)
{
    chunk_put(chunk, key, value);
}

static void make_backup(const char *path)
{
    struct backup_info info = {.name = "prod", .level = LEVEL_MEMBERS, .epoch = 1, .slot = 1};
    struct cell_config list = {.epoch = 1,
                               .version = 1,
                               .voters_slot = 1,
                               .level = LEVEL_MEMBERS,
                               .next_id = 2,
                               .members = {{.id = 1, .role = MEMBER_VOTER, .incarnation = 1}}};
    struct log_entry entry = {.slot = 1, .kind = ENTRY_BATCH, .value = creation()};
    struct buffer chunk = BUFFER_INIT;
    char why[BACKUP_WHY_BYTES];
    struct salvage s;
    CU_ASSERT_PTR_NULL(salvage_init(&s, state_new(info.cell), slice_of(NULL, 0)));
    salvage_apply(&s, &entry);
    struct blob *about = salvage_about(&s, &list);
    state_unclean(s.state);
    state_records(s.state, put_record, &chunk);
    info.about = blob_slice(about);
    info.revision = state_revision(s.state);
    struct backup_writer *w = backup_writer_new(path, why);
    CU_ASSERT_FATAL(w != NULL && backup_writer_put(w, buffer_slice(&chunk), why) &&
                    backup_writer_finish(w, &info, why));
    backup_writer_free(w);
    blob_unref(about);
    blob_unref(entry.value);
    buffer_release(&chunk);
    salvage_release(&s);
}

static void begin(struct machine *m, bool recovers)
{
    fixture_make(&m->top);
    m->config = (struct epoch_config){.address = "a:1", .force = recovers, .first = true};
    fixture_path(&m->top, "data", m->config.dir);
    fixture_path(&m->top, "prod.backup", m->config.file);
    if (recovers)
        make_survivor(m->config.dir);
    else
        make_backup(m->config.file);
}

static int remove_entry(const char *path, const struct stat *found, int type, struct FTW *place)
{
    (void)found, (void)type, (void)place;
    return remove(path);
}

static void end(const struct machine *m)
{
    CU_ASSERT_EQUAL(nftw(m->top.directory, remove_entry, OPEN_FOLDERS_MAX, FTW_DEPTH | FTW_PHYS),
                    0);
}

/* ---- the power cut ---- */

static int cut_folder(const char *path, const struct stat *found, int type, struct FTW *place)
{
    struct powercut_report report = {0};
    (void)found, (void)place;
    int result = type == FTW_DP ? powercut_apply(path, cut_seed, &report) : 0;
    undone_count += report.undone;
    return result;
}

/* The power fails at that step, or right after the command. Returns its exit status, or -1. */
static int run(const struct machine *m, struct cut cut)
{
    int status;
    now_s++;
    (void)fflush(stdout);
    pid_t child = fork();
    if (child == 0) {
        if (freopen("/dev/null", "w", stdout) == NULL || setenv("TMPDIR", m->top.directory, 1) != 0)
            _exit(EXIT_FAILURE);
        if (cut.write != 0)
            powercut_vfs_kill_at(VFS, powercut_vfs_operations(VFS) + cut.write);
        directory_cut_forgets(cut.seed % 2 == 0);
        directory_cut_at(cut.name != 0 ? cut.name : UINT64_MAX);
        status = (m->config.force ? recover_run : restore_run)(&m->config, &STORAGE);
        directory_cut_now();
        _exit(status);
    }
    CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
    CU_ASSERT_FATAL(WIFEXITED(status) || WTERMSIG(status) == SIGKILL);
    cut_seed = cut.seed;
    CU_ASSERT_EQUAL(nftw(m->top.directory, cut_folder, OPEN_FOLDERS_MAX, FTW_DEPTH | FTW_PHYS), 0);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

/* ---- what is left ---- */

static bool apply_entry(void *salvage, const struct log_entry *entry)
{
    salvage_apply(salvage, entry);
    return true;
}

/* Opens the directory as a server does, requires the node, and returns the epoch. */
static uint64_t whole_epoch(const char *dir)
{
    char why[SETTINGS_WHY_BYTES];
    struct inspection i;
    struct state *state;
    struct salvage s;
    struct slice content;
    uint64_t generation;
    CU_ASSERT_EQUAL_FATAL(store_open(dir, &STORAGE, &i.store, why, sizeof why), STORE_OK);
    CU_ASSERT_EQUAL_FATAL(checkpoint_open(dir, store_identity(i.store), &STORAGE, &i.checkpoint,
                                          NULL, why, sizeof why),
                          STORE_OK);
    CU_ASSERT_EQUAL_FATAL(verify_load_checkpoint(&i, &state, why, sizeof why), STORE_OK);
    CU_ASSERT_PTR_NULL_FATAL(salvage_init(&s, state, checkpoint_about(i.checkpoint)));
    CU_ASSERT_EQUAL(store_read(i.store, s.slot + 1, UINT64_MAX, 0, apply_entry, &s), STORE_OK);
    CU_ASSERT(state_content(state, slice_of_string("/kept"), &content, &generation));
    salvage_release(&s);
    inspection_close(&i);
    return s.list.epoch;
}

static enum outcome outcome_of(const struct machine *m)
{
    char kept[FIXTURE_PATH_BYTES];
    if (!m->config.force && stage_check_unused(m->config.dir, NULL, 0) == STORE_OK)
        return UNTOUCHED;
    if (whole_epoch(m->config.dir) == CELL_EPOCH_FIRST)
        return UNTOUCHED;
    fixture_path(&m->top, "data/" STAGE_KEPT "1", kept);
    CU_ASSERT(!m->config.force || whole_epoch(kept) == CELL_EPOCH_FIRST);
    return NEW_EPOCH;
}

/* Returns whether the command died. With seeds above 1 the power also fails in the next attempt. */
static bool survives(bool recovers, struct cut cut, uint32_t outcomes[2])
{
    struct machine m;
    begin(&m, recovers);
    int status = run(&m, cut);
    CU_ASSERT(status <= COORDD_EXIT_OK);
    if (status < 0 && cut.seed > 1 && (recovers || !stage_pending(m.config.dir)))
        (void)run(&m, (struct cut){.name = cut.seed % 23 + 1, .seed = cut.seed / 2});
    enum outcome outcome = outcome_of(&m);
    CU_ASSERT(status < 0 || outcome == NEW_EPOCH);
    outcomes[outcome] += status < 0;
    if (outcome == UNTOUCHED) {
        CU_ASSERT_EQUAL(run(&m, (struct cut){0}), COORDD_EXIT_OK);
        CU_ASSERT_EQUAL(outcome_of(&m), NEW_EPOCH);
    }
    end(&m);
    return status < 0;
}

static void cut_at_each_step(bool recovers, bool names)
{
    uint32_t outcomes[2] = {0};
    bool died = true;
    undone_count = 0;
    for (uint64_t step = 1; died; step += RUNNER_ONE_IN) {
        const uint64_t seeds[] = {0, 1, 1 + step};
        CU_ASSERT_FATAL(step < STEPS_MAX);
        for (size_t i = 0; i < sizeof seeds / sizeof seeds[0]; i++)
            died = survives(recovers, (struct cut){names ? 0 : step, names ? step : 0, seeds[i]},
                            outcomes);
    }
    CU_ASSERT(outcomes[UNTOUCHED] > 0);
    CU_ASSERT(names ? outcomes[NEW_EPOCH] > 0 : undone_count > 0);
}

static void test_epoch_powercut__a_restore_is_atomic_at_any_write(void)
{
    cut_at_each_step(false, false);
}

static void test_epoch_powercut__a_restore_is_atomic_between_any_two_names(void)
{
    cut_at_each_step(false, true);
}

static void test_epoch_powercut__a_recovery_is_atomic_at_any_write(void)
{
    cut_at_each_step(true, false);
}

static void test_epoch_powercut__a_recovery_is_atomic_between_any_two_names(void)
{
    cut_at_each_step(true, true);
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_epoch_powercut__a_restore_is_atomic_at_any_write),
        TEST(test_epoch_powercut__a_restore_is_atomic_between_any_two_names),
        TEST(test_epoch_powercut__a_recovery_is_atomic_at_any_write),
        TEST(test_epoch_powercut__a_recovery_is_atomic_between_any_two_names),
    };
    if (!powercut_vfs_register(VFS, false))
        return EXIT_FAILURE;
    return run_suite("epoch_powercut", cases, sizeof cases / sizeof cases[0], argc, argv);
}
