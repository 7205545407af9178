/* directory.c - see directory.h. */
#define _GNU_SOURCE
#include "coordd/memory/directory.h"

#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/vfs.h>

#include "coordd/admin/new_epoch.h"
#include "coordd/host/exit_codes.h"
#include "coordd/host/load.h"
#include "coordd/memory/newest_backup.h"
#include "coordd/os/log.h"
#include "coordd/os/say.h"
#include "coordd/storage/joining.h"
#include "coordd/storage/memory_mark.h"

static int conclude(enum store_result result, const char *why)
{
    if (result != STORE_OK)
        LOG_ERROR("storage", log_text("problem", store_result_text(result)), log_text("text", why));
    return exit_for_store(result);
}

int memory_directory_clear(const struct serve_config *config)
{
    char why[SETTINGS_WHY_BYTES] = "";
    struct joining trial;
    enum store_result result = memory_mark_clear(config->dir, why, sizeof why);
    if (result == STORE_OK)
        result = stage_check_unused(config->dir, why, sizeof why);
    if (result == STORE_EXISTS)
        return load_check_kind(config); /* it has no mark by now */
    /* A failure after the rejoin would cost a member id at each start. */
    if (result == STORE_OK)
        result = joining_begin(&trial, config->dir, 1, config->wal_bytes, why, sizeof why);
    if (result == STORE_OK)
        joining_undo(&trial);
    return conclude(result, why);
}

struct store_identity memory_identity(const struct serve_config *config)
{
    struct store_identity own = {0};
    memcpy(own.cell, config->cell, sizeof own.cell);
    memcpy(own.cell_name, config->memory.name, sizeof own.cell_name);
    return own;
}

static struct store_options options_of(const struct serve_config *config,
                                       const struct store_options *storage)
{
    struct store_options options = storage != NULL ? *storage : (struct store_options){0};
    options.wal_bytes = config->wal_bytes;
    return options;
}

int memory_directory_rejoin(const struct serve_config *config, const struct store_options *storage,
                            const struct cell_config *list, uint64_t incarnation)
{
    struct store_identity own = memory_identity(config);
    const struct store_options options = options_of(config, storage);
    const struct member_record record = {.level = list->level, .list = *list};
    char why[SETTINGS_WHY_BYTES] = "";
    own.incarnation = incarnation;
    for (int i = 0; i < CELL_MEMBERS_MAX; i++)
        if (list->members[i].incarnation == incarnation)
            own.self = list->members[i].id;
    enum store_result result = memory_mark_set(config->dir, why, sizeof why);
    if (result == STORE_OK)
        result = store_initialise_with(config->dir, &own, &record, 0, &options, why, sizeof why);
    if (result == STORE_OK)
        LOG_INFO("joined", log_number("member", own.self), log_number("seat", config->seat),
                 log_number("epoch", list->epoch));
    return conclude(result, why);
}

/* ---- founding ---- */

static void announce(const struct new_epoch *n, const struct newest_backup *b)
{
    bool has_backup = b->file != NULL;
    LOG_WARNING("founded", log_number("epoch", n->record.list.epoch),
                log_text("from", has_backup ? b->path : "no backup"),
                log_text("data_of", has_backup ? say_time(n->written_ms).text : "none"),
                log_number("nodes", state_nodes_count(n->salvage.state)),
                log_number("wait_ms", n->config->wait_ms),
                log_text("lost", has_backup
                                     ? "all writes after the backup, and all sessions and locks"
                                     : "all earlier nodes, access lists, sessions and locks"));
    LOG_WARNING("founded",
                log_text("not_promised",
                         "that writes outlive the memory of a majority of the seats; that fencing "
                         "tokens rise if this clock is behind that of an earlier founder"));
    if (n->config->wait_ms < LIMIT_SESSION_TTL_MAX_MS)
        LOG_WARNING("founded",
                    log_text("not_promised",
                             "that earlier leases have run out: a client whose lease "
                             "outlasts the wait may still believe that it holds a lock"));
}

/* Takes the backup's state over. */
static int begin_epoch(const struct serve_config *config, const struct store_options *storage,
                       struct newest_backup *b, struct founding *f)
{
    const struct backup_info *info = b->file != NULL ? backup_file_info(b->file) : NULL;
    const struct store_options options = options_of(config, storage);
    const struct epoch_config terms = {.wait_ms = config->memory.wait_ms};
    struct new_epoch n = {.task = "found",
                          .config = &terms,
                          .storage = &options,
                          .written_ms = info != NULL ? info->time_ms : 0,
                          .identity = memory_identity(config),
                          .seat = config->seat,
                          .seats_count = config->memory.seats_count};
    enum store_result result = STORE_OK;
    memcpy(n.seats, config->memory.seats, sizeof config->memory.seats);
    const char *unusable =
        salvage_init(&n.salvage, info != NULL ? b->state : state_new(config->cell),
                     info != NULL ? info->about : slice_of(NULL, 0));
    b->state = NULL;
    n.salvage.stored_level = LEVEL_LATEST;
    const char *address = config->memory.seats[config->memory.own].address;
    if (unusable != NULL || new_epoch_plan(&n, address) != COORDD_EXIT_OK) {
        /* The rest is advice for the options of `coordd restore`. */
        const char *why = unusable != NULL ? unusable : n.why;
        (void)snprintf(f->why, sizeof f->why, "%.*s", (int)strcspn(why, ";"), why);
    } else {
        result = memory_mark_set(config->dir, n.why, sizeof n.why);
        if (result == STORE_OK)
            result = stage_create(config->dir, new_epoch_fill, &n, n.why, sizeof n.why);
        f->done = result == STORE_OK;
    }
    if (f->done)
        announce(&n, b);
    salvage_release(&n.salvage);
    return conclude(result, n.why);
}

int memory_directory_found(const struct serve_config *config, const struct store_options *storage,
                           struct founding *f)
{
    struct newest_backup b;
    int status = COORDD_EXIT_OK;
    if (!newest_backup_load(config, &b, f->why))
        return status;
    if (newest_backup_rank(&b) == f->backup)
        status = begin_epoch(config, storage, &b, f);
    f->backup = newest_backup_rank(&b);
    newest_backup_release(&b);
    return status;
}

void memory_directory_warn_if_on_disk(const struct serve_config *config)
{
    struct statfs about;
    if (statfs(config->dir, &about) == 0 && about.f_type != TMPFS_MAGIC &&
        about.f_type != RAMFS_MAGIC)
        LOG_WARNING("memory", log_text("dir", config->dir),
                    log_text("text", "the directory is not on tmpfs, so writes wait for its disk"),
                    log_text("so", "use a directory below /run or /dev/shm"));
}
