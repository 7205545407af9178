/* directory.c - see directory.h. */
#define _GNU_SOURCE
#include "coordd/seats/directory.h"

#include <linux/magic.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "coordd/admin/build_date.h"
#include "coordd/admin/cell_files.h"
#include "coordd/admin/new_epoch.h"
#include "coordd/daemon/address.h"
#include "coordd/host/exit_codes.h"
#include "coordd/host/exposure.h"
#include "coordd/host/load.h"
#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "coordd/os/say.h"
#include "coordd/state/acl.h"
#include "coordd/storage/joining.h"
#include "coordd/storage/memory_mark.h"
#include "coordd/storage/stage.h"

enum { TRIAL_INCARNATION = 1 };

static int conclude(enum store_result result, const char *why)
{
    if (result != STORE_OK)
        LOG_ERROR("storage", log_text("problem", store_result_text(result)), log_text("text", why));
    return exit_for_store(result);
}

int seat_check_identity(const struct serve_config *config, const struct store_identity *own)
{
    if (own->byzantine)
        LOG_ERROR("seats", log_text("text", "this kind of cell has no seats"),
                  log_text("so", "serve it without --members"));
    else if (!config->seating.in_memory && strcmp(own->cell_name, config->seating.name) != 0)
        LOG_ERROR("seats", log_text("text", "the directory's cell has another name"),
                  log_text("name", own->cell_name), log_text("so", "give that name with --name"));
    else
        return COORDD_EXIT_OK;
    return COORDD_EXIT_MISMATCH;
}

bool seat_directory_has_member(const struct serve_config *config)
{
    if (config->seating.in_memory)
        return memory_mark_exists(config->dir) && memory_mark_has_member(config->dir);
    return memory_mark_exists(config->dir) || stage_has_member(config->dir);
}

int seat_directory_clear(const struct serve_config *config)
{
    char why[SETTINGS_WHY_BYTES] = "";
    struct joining trial;
    enum store_result result =
        config->seating.in_memory ? memory_mark_clear(config->dir, why, sizeof why) : STORE_OK;
    /* Try the directory now, because a failure after the rejoin would cost a member id at each
     * start. */
    if (result == STORE_OK)
        result = joining_begin(&trial, config->dir, TRIAL_INCARNATION, config->wal_bytes, why,
                               sizeof why);
    if (result == STORE_OK) {
        /* Keep the file of a real join. One with the trial's incarnation is deleted. */
        trial.resumed = trial.incarnation != TRIAL_INCARNATION;
        joining_undo(&trial);
        result = stage_check_unused(config->dir, why, sizeof why);
    }
    return result == STORE_EXISTS && config->seating.in_memory ? load_check_kind(config)
                                                               : conclude(result, why);
}

static enum store_result mark_kind(const struct serve_config *config, char *why)
{
    return config->seating.in_memory ? memory_mark_set(config->dir, why, SETTINGS_WHY_BYTES)
                                     : STORE_OK;
}

struct store_identity seat_identity(const struct serve_config *config)
{
    struct store_identity own = {0};
    memcpy(own.cell, config->cell, sizeof own.cell);
    memcpy(own.cell_name, config->seating.name, sizeof own.cell_name);
    return own;
}

static struct store_options options_of(const struct serve_config *config,
                                       const struct store_options *storage)
{
    struct store_options options = storage != NULL ? *storage : (struct store_options){0};
    options.wal_bytes = config->wal_bytes;
    return options;
}

int seat_directory_rejoin(const struct serve_config *config, const struct store_options *storage,
                          const struct cell_config *list, const struct epoch_facts *epoch,
                          uint64_t incarnation)
{
    struct store_identity own = seat_identity(config);
    const struct store_options options = options_of(config, storage);
    const struct member_record record = {.level = list->level, .list = *list};
    char why[SETTINGS_WHY_BYTES] = "";
    own.incarnation = incarnation;
    for (int i = 0; i < CELL_MEMBERS_MAX; i++)
        if (list->members[i].incarnation == incarnation)
            own.self = list->members[i].id;
    /* A restore that is under way may have an epoch file of the same name. */
    if (cell_is_locked(config->dir) || seat_directory_has_member(config))
        return COORDD_EXIT_OK;
    enum store_result result = mark_kind(config, why);
    if (result == STORE_OK)
        result = epoch_file_write(config->dir, list->epoch, epoch, why, sizeof why);
    if (result == STORE_OK)
        result = store_initialise_with(config->dir, &own, &record, 0, &options, why, sizeof why);
    if (result == STORE_OK)
        LOG_INFO("joined", log_number("member", own.self), log_number("seat", config->seat),
                 log_number("epoch", list->epoch));
    bool is_restored =
        !config->seating.in_memory && (result == STORE_LOCKED || result == STORE_EXISTS);
    return is_restored ? COORDD_EXIT_OK : conclude(result, why);
}

int seat_directory_set_aside(const struct serve_config *config)
{
    char why[SETTINGS_WHY_BYTES] = "";
    return conclude(stage_set_aside(config->dir, why, sizeof why), why);
}

static bool is_same_place(const char *one, const char *other)
{
    struct address a, b;
    struct addrinfo *as = NULL, *bs = NULL;
    if (!address_parse(one, &a) || !address_parse(other, &b) || a.port != b.port)
        return false;
    bool is_same = address_matches(&a, &b);
    if (is_same || address_resolve(&a, &as) != 0)
        return is_same;
    if (address_resolve(&b, &bs) == 0) {
        for (const struct addrinfo *x = as; x != NULL; x = x->ai_next)
            for (const struct addrinfo *y = bs; y != NULL; y = y->ai_next)
                is_same |= slice_equal(slice_of(x->ai_addr, x->ai_addrlen),
                                       slice_of(y->ai_addr, y->ai_addrlen));
        freeaddrinfo(bs);
    }
    freeaddrinfo(as);
    return is_same;
}

/* After `member move` the settings may be out of date, so a moved member is accepted if it listens
 * at its listed address. A clone cannot listen at its original's address. */
bool seat_is_misplaced(const struct serve_config *config, const struct cell_member *self)
{
    if (config->seating.seats_count == 0 || self->id == 0 ||
        (self->moved && (config->listen[0] == '\0' || strcmp(config->listen, self->address) == 0)))
        return false;
    return !is_same_place(self->address, config->seating.seats[config->seating.own].address);
}

/* ---- founding ---- */

/* Describes the backup in f->status. Call this before the new epoch changes the state. */
static void describe_source(const struct newest_backup *b, struct founding *f)
{
    struct founding_status *s = &f->status;
    struct stat about;
    *s = (struct founding_status){.is_known = true};
    if (b->file == NULL)
        return;
    (void)snprintf(s->backup_file, sizeof s->backup_file, "%.*s", (int)sizeof s->backup_file - 1,
                   b->path);
    s->backup_time_ms = backup_file_info(b->file)->time_ms;
    s->backup_bytes = stat(b->path, &about) == 0 ? (uint64_t)about.st_size : 0;
    s->nodes_count = state_nodes_count(b->state);
    s->has_access_lists = acl_any(b->state);
}

static void announce(const struct new_epoch *n, const struct newest_backup *b,
                     const struct seats_config *seats)
{
    bool covers_leases = n->wait_ms == LIMIT_SESSION_TTL_MAX_MS ||
                         (seats->founding != FOUNDING_NEVER && n->config->wait_ms != 0);
    bool has_backup = b->file != NULL;
    LOG_WARNING(
        "founded", log_number("epoch", n->record.list.epoch),
        log_text("from", has_backup ? b->path : "no backup"),
        log_text("data_of",
                 has_backup ? say_time(backup_file_info(b->file)->time_ms).text : "none"),
        log_number("nodes", state_nodes_count(n->salvage.state)), log_number("wait_ms", n->wait_ms),
        log_text("lost", has_backup ? "all writes after the backup, and all sessions and locks"
                                    : "all earlier nodes, access lists, sessions and locks"));
    LOG_WARNING("founded",
                log_text("not_promised",
                         "that writes outlive the data of a majority of the seats; that fencing "
                         "tokens rise if this clock is behind that of an earlier founder"));
    if (n->record.list.epoch > n->time_s + n->wait_ms / 1000)
        LOG_WARNING("founded",
                    log_text("text", "the backup is ahead of the clock, so the epoch leaps"),
                    log_text("keep_a_backup_until", say_time(n->record.list.epoch * 1000).text),
                    log_text("not_promised",
                             "that fencing tokens rise at an earlier founding without a backup"));
    if (!covers_leases)
        LOG_WARNING("founded",
                    log_text("not_promised",
                             "that earlier leases have run out: a client whose lease "
                             "outlasts the wait may still believe that it holds a lock"));
}

/* Returns when the backup was written, or the current time if there is none. The result is
 * corrected if the writer's clock was unset or ahead. */
static uint64_t written_ms(const struct newest_backup *b)
{
    uint64_t now_ms = (uint64_t)clock_wall_ms();
    uint64_t ms = b->file != NULL ? backup_file_info(b->file)->time_ms : now_ms;
    if (b->file != NULL && ms < build_date_ms() && ms < state_time_ms(b->state))
        ms = state_time_ms(b->state);
    return ms < now_ms ? ms : now_ms;
}

/* Begins a new epoch from the backup, if there is one, and writes the directory. Takes the backup's
 * state over. */
static int begin_epoch(const struct serve_config *config, const struct store_options *storage,
                       struct newest_backup *b, struct founding *f)
{
    const struct backup_info *info = b->file != NULL ? backup_file_info(b->file) : NULL;
    const struct store_options options = options_of(config, storage);
    struct epoch_config terms = {.wait_ms = f->skips_wait ? 0 : config->seating.wait_ms};
    struct new_epoch n = {.task = "found",
                          .config = &terms,
                          .storage = &options,
                          .written_ms = written_ms(b),
                          .is_founding = true,
                          .in_memory = config->seating.in_memory,
                          .identity = seat_identity(config),
                          .seat = config->seat,
                          .seats_count = config->seating.seats_count};
    enum store_result result = STORE_OK;
    describe_source(b, f);
    memcpy(terms.dir, config->dir, sizeof terms.dir);
    memcpy(n.seats, config->seating.seats, sizeof config->seating.seats);
    const char *unusable =
        salvage_init(&n.salvage, info != NULL ? b->state : state_new(config->cell),
                     info != NULL ? info->about : slice_of(NULL, 0));
    b->state = NULL;
    n.salvage.stored_level = info != NULL ? 0 : f->level;
    n.holds_level = info != NULL && info->level_hold;
    const char *address = config->seating.seats[config->seating.own].address;
    if (unusable != NULL || new_epoch_plan(&n, address) != COORDD_EXIT_OK) {
        (void)snprintf(f->why, sizeof f->why, "%s", unusable != NULL ? unusable : n.why);
    } else {
        result = mark_kind(config, n.why);
        if (result == STORE_OK)
            result = stage_create(config->dir, new_epoch_fill, &n, n.why, sizeof n.why);
        f->done = result == STORE_OK;
    }
    if (f->done)
        announce(&n, b, &config->seating);
    salvage_release(&n.salvage);
    return conclude(result, n.why);
}

int seat_directory_found(const struct serve_config *config, const struct store_options *storage,
                         struct founding *f)
{
    struct newest_backup b;
    int status = COORDD_EXIT_OK;
    /* A seat that cannot make its directory holds an order up before any seat founds the cell. */
    if ((f->is_ordered && stage_prepare(config->dir, f->why, sizeof f->why) != STORE_OK) ||
        !newest_backup_load(config, &b, f->why)) {
        f->backup.rank = SEAT_BACKUP_UNREAD;
        return status;
    }
    bool founds = !f->only_reads && !seat_backup_is_newer(f->backup, newest_backup_rank(&b));
    if (founds && b.file != NULL && acl_any(b.state) && !config->tls.has_mode)
        (void)snprintf(
            f->why, sizeof f->why,
            "the settings lack `tls`, but the backup has access lists; " EXPOSURE_REMEDY);
    else if (founds)
        status = begin_epoch(config, storage, &b, f);
    f->backup = newest_backup_rank(&b);
    f->contents = b.contents;
    f->names = b.names;
    newest_backup_release(&b);
    return status;
}

void seat_directory_warn_if_on_disk(const struct serve_config *config)
{
    struct statfs about;
    if (config->seating.in_memory && statfs(config->dir, &about) == 0 &&
        about.f_type != TMPFS_MAGIC && about.f_type != RAMFS_MAGIC)
        LOG_WARNING("memory", log_text("dir", config->dir),
                    log_text("text", "the directory is not on tmpfs, so writes wait for its disk"),
                    log_text("so", "use a directory below /run or /dev/shm"));
}
