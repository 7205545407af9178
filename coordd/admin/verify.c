/* verify.c - see verify.h. */
#define _GNU_SOURCE
#include "coordd/admin/verify.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>

#include "coordd/admin/fingerprint.h"
#include "coordd/admin/spool.h"
#include "coordd/contract/cell_config.h"
#include "coordd/host/backup/backup_make.h"
#include "coordd/host/exit_codes.h"
#include "coordd/os/say.h"
#include "coordd/os/text.h"
#include "coordd/state/byzantine/links.h"
#include "libcoord/progress/progress.h"

struct verifier {
    struct state *state; /* owned */
    struct progress progress;
    uint64_t records_count, records_total, entries_count;
    bool invalid; /* some record was invalid */
    char why[BACKUP_WHY_BYTES];
};

static enum store_result conclude(struct verifier *v, enum store_result r, const char *why)
{
    (void)snprintf(v->why, sizeof v->why, "%s", why);
    return r;
}

static bool load_record(void *context, struct slice key, struct slice value)
{
    struct verifier *v = context;

    v->invalid = state_load_record(v->state, key, value) != ERR_OK;
    progress_update(&v->progress, ++v->records_count, v->records_total);
    return !v->invalid;
}

/* Checks the loaded state against its metadata and its invariants. Call this after the last
 * record. */
static enum store_result check_state(struct verifier *v, uint64_t slot, struct slice metadata)
{
    struct checkpoint_about about;
    uint64_t hash[2];

    if (!checkpoint_read_about(metadata, &about) || about.slot != slot)
        return conclude(v, STORE_CORRUPT, "the metadata of the state is damaged");
    if (about.wrong_at != 0)
        return conclude(v, STORE_CORRUPT,
                        "the state is quarantined: it differs from the majority's");
    if (v->invalid || state_loaded(v->state) != ERR_OK)
        return conclude(v, STORE_CORRUPT, "a record of the state is invalid or missing");
    state_hash(v->state, hash);
    if (!verify_hash_matches(&about, hash))
        return conclude(v, STORE_CORRUPT, "the records do not match the state hash");
    const char *broken = state_check(v->state);
    if (broken == NULL)
        return STORE_OK;
    (void)snprintf(v->why, sizeof v->why, "the state breaks an invariant: %s", broken);
    return STORE_CORRUPT;
}

/* Prints the error and returns the exit status. A destroyed header looks like a foreign file, and a
 * directory with another member's state.db is of no use either. */
static int report(const char *path, enum store_result r, const char *why)
{
    bool is_damage = r == STORE_FOREIGN || r == STORE_MISMATCH;
    return say_error(is_damage ? COORDD_EXIT_CORRUPT : exit_for_store(r), "%s: %s", path, why);
}

/* ---- a backup ---- */

static enum store_result check_backup(struct verifier *v, struct backup_file *file)
{
    const struct backup_info *info = backup_file_info(file);

    if (info->level > LEVEL_LATEST)
        return conclude(v, STORE_OTHER_FORMAT, "the backup's feature level needs a newer coordd");
    v->state = state_new(info->cell);
    v->records_total = info->records_count;
    enum store_result r = backup_file_read(file, load_record, v, v->why, sizeof v->why);
    if (r == STORE_OK && !info->is_plain)
        r = check_state(v, info->slot, info->about);
    else if (r == STORE_OK && (v->invalid || state_loaded(v->state) != ERR_OK))
        r = conclude(v, STORE_CORRUPT, "a record of the state is invalid or missing");
    if (r == STORE_OK &&
        (v->records_count != info->records_count || state_revision(v->state) != info->revision))
        return conclude(v, STORE_CORRUPT, "the table `backup` does not match the records");
    return r;
}

enum store_result verify_open_backup(const char *path, const char *task,
                                     struct backup_file **ret_file, struct state **ret_state,
                                     char why[BACKUP_WHY_BYTES])
{
    struct verifier v = {0};
    struct backup_file *file = NULL;

    progress_begin(&v.progress, task, PROGRESS_RECORDS);
    enum store_result r = spool_open_backup(path, &file, v.why, sizeof v.why);
    if (r == STORE_OK)
        r = check_backup(&v, file);
    progress_end(&v.progress);
    if (r != STORE_OK) {
        backup_file_close(file);
        state_free(v.state);
        memcpy(why, v.why, sizeof v.why);
        return r;
    }
    *ret_file = file;
    *ret_state = v.state;
    return STORE_OK;
}

int verify_load_backup(const char *path, const char *task, struct backup_file **ret_file,
                       struct state **ret_state)
{
    char why[BACKUP_WHY_BYTES];
    enum store_result r = verify_open_backup(path, task, ret_file, ret_state, why);

    return r == STORE_OK ? COORDD_EXIT_OK : report(path, r, why);
}

static void begin_result(const char *path, bool with_path, const char *cell_name)
{
    if (with_path) {
        text_print(stdout, path);
        (void)fputs(": ", stdout);
    }
    text_print(stdout, cell_name);
}

static int verify_backup(const char *path, bool with_path)
{
    struct backup_file *file = NULL;
    struct state *state = NULL;
    char when[32] = "";
    struct tm utc;
    int status = verify_load_backup(path, "verify", &file, &state);

    if (status != COORDD_EXIT_OK)
        return status;
    const struct backup_info *info = backup_file_info(file);
    time_t seconds = (time_t)(info->time_ms / 1000);
    if (gmtime_r(&seconds, &utc) != NULL)
        (void)strftime(when, sizeof when, "%Y-%m-%d %H:%M", &utc);
    begin_result(path, with_path, info->name);
    (void)printf(", epoch %" PRIu64 ", revision %" PRIu64 " of %s: %" PRIu64 " records, whole\n",
                 info->epoch, info->revision, when, info->records_count);
    if (!info->is_plain && state_key_set(state).length > 0)
        fingerprint_print(info, state);
    backup_file_close(file);
    state_free(state);
    return COORDD_EXIT_OK;
}

/* ---- a data directory ---- */

static bool count_entry(void *context, const struct log_entry *entry)
{
    (void)entry;
    ((struct verifier *)context)->entries_count++;
    return true;
}

static enum store_result check_checkpoint(struct verifier *v, const struct inspection *i)
{
    uint64_t slot = checkpoint_slot(i->checkpoint);
    struct replica_durable durable;

    store_durable(i->store, &durable);
    if (slot < durable.floor)
        return conclude(v, STORE_CORRUPT, "state.db is missing or older than the start of the log");
    v->state = state_new(store_identity(i->store)->cell);
    if (slot == 0)
        return STORE_OK;
    enum store_result r = checkpoint_load(i->checkpoint, load_record, v);
    if (r != STORE_OK)
        return conclude(v, r, checkpoint_why(i->checkpoint));
    return check_state(v, slot, checkpoint_about(i->checkpoint));
}

enum store_result verify_load_checkpoint(const struct inspection *i, struct state **ret, char *why,
                                         size_t why_bytes)
{
    struct verifier v = {0};

    progress_begin(&v.progress, "verify", PROGRESS_RECORDS);
    enum store_result r = check_checkpoint(&v, i);
    progress_end(&v.progress);
    (void)snprintf(why, why_bytes, "%s", v.why);
    if (r == STORE_OK)
        *ret = v.state;
    else
        state_free(v.state);
    return r;
}

static enum store_result check_directory(struct verifier *v, const struct inspection *i)
{
    struct replica_durable durable;

    store_durable(i->store, &durable);
    if (durable.log_damaged)
        return conclude(v, STORE_CORRUPT, "the log was damaged and has not been recovered yet");
    enum store_result r = store_read(i->store, durable.floor + 1, UINT64_MAX, 0, count_entry, v);
    return r == STORE_OK ? check_checkpoint(v, i) : conclude(v, r, store_why(i->store));
}

static int verify_directory(const char *path, bool with_path)
{
    struct verifier v = {0};
    struct inspection i;

    progress_begin(&v.progress, "verify", PROGRESS_RECORDS);
    enum store_result r = inspection_open(path, false, &i, v.why, sizeof v.why);
    if (r == STORE_OK)
        r = check_directory(&v, &i);
    progress_end(&v.progress);
    if (r == STORE_OK) {
        begin_result(path, with_path, store_identity(i.store)->cell_name);
        (void)printf(", member %" PRIu32 ", checkpoint at slot %" PRIu64 ": %" PRIu64
                     " records, %" PRIu64 " log entries, whole\n",
                     store_identity(i.store)->self, checkpoint_slot(i.checkpoint), v.records_count,
                     v.entries_count);
    }
    inspection_close(&i);
    state_free(v.state);
    return r == STORE_OK ? COORDD_EXIT_OK : report(path, r, v.why);
}

int verify_run(const char *path, bool with_path)
{
    struct stat found;

    if (stat(path, &found) == 0 && S_ISDIR(found.st_mode))
        return verify_directory(path, with_path);
    return verify_backup(path, with_path);
}
