/* restore.c - `coordd restore`: makes a data directory from a backup file. */
#define _GNU_SOURCE
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "coordd/admin/new_epoch.h"
#include "coordd/admin/verify.h"
#include "coordd/host/exit_codes.h"
#include "coordd/os/random.h"
#include "coordd/os/say.h"
#include "coordd/state/byzantine/links.h"

static int check_backup(const struct epoch_config *c, const struct backup_info *info)
{
    int status = epoch_config_check_cell(c, c->file, info->cell, info->name);
    if (status != COORDD_EXIT_OK || c->first || c->after != 0 || c->clone[0] != '\0')
        return status;
    return say_error(COORDD_EXIT_USAGE,
                     "the backup is of epoch %" PRIu64 ". Give --first if the cell has not been "
                     "restored or recovered since, --after EPOCH with its last epoch if it has, "
                     "or --clone NAME for a separate cell",
                     info->epoch);
}

void new_epoch_name_backup(const struct epoch_config *c, const struct backup_info *info)
{
    char cell[2 * REPLICA_CELL_ID_BYTES + 1];
    hex_encode(info->cell, sizeof info->cell, cell);
    say("%s cell %s (%s) from epoch %" PRIu64 ", revision %" PRIu64 " of %s.",
        c->clone[0] != '\0' ? "Cloning" : "Restoring", cell, info->name, info->epoch,
        info->revision, say_time(info->time_ms).text);
}

static int restore(struct new_epoch *n, const struct backup_info *info)
{
    const struct epoch_config *c = n->config;
    char why[SETTINGS_WHY_BYTES] = "";
    bool clone = c->clone[0] != '\0';
    (void)snprintf(n->identity.cell_name, sizeof n->identity.cell_name, "%.*s",
                   REPLICA_CELL_NAME_BYTES_MAX, clone ? c->clone : info->name);
    if (clone)
        random_fill(n->identity.cell, sizeof n->identity.cell);
    else
        memcpy(n->identity.cell, info->cell, sizeof n->identity.cell);
    n->written_ms = info->time_ms;
    int status = check_backup(c, info);
    if (status != COORDD_EXIT_OK)
        return status;
    n->seat = n->former_seat = (uint32_t)c->seat;
    n->is_seated = c->seats.seats_count > 0;
    n->holds_level = info->level_hold && !clone;
    n->former = clone ? NULL : &n->salvage.list;
    status = new_epoch_plan(n, c->address);
    if (status != COORDD_EXIT_OK)
        return say_error(status, "%s", n->why);

    new_epoch_name_backup(c, info);
    status = new_epoch_announce(n, "all writes after the backup, although they were acknowledged");
    if (status != COORDD_EXIT_OK)
        return status;
    return new_epoch_report(n, new_epoch_write(n, false, why, sizeof why), why);
}

int restore_run(const struct epoch_config *config, const struct store_options *storage)
{
    struct new_epoch n = {.task = "restore", .config = config, .storage = storage};
    char why[SETTINGS_WHY_BYTES] = "";
    struct backup_file *file;
    struct state *state;
    enum store_result result = stage_check_unused(config->dir, why, sizeof why);
    if (result != STORE_OK)
        return say_error(exit_for_store(result), "%s", why);
    int status = verify_load_backup(config->file, "verify", &file, &state);
    if (status != COORDD_EXIT_OK)
        return status;
    const char *unusable = salvage_init(&n.salvage, state, backup_file_info(file)->about);
    if (state_key_set(state).length > 0)
        status = say_error(COORDD_EXIT_MISMATCH,
                           "%s is a backup of a Byzantine cell; restore it with --byzantine",
                           config->file);
    else if (unusable != NULL)
        status = say_error(COORDD_EXIT_CORRUPT, "%s: %s", config->file, unusable);
    else
        status = restore(&n, backup_file_info(file));
    salvage_release(&n.salvage);
    backup_file_close(file);
    return status;
}
