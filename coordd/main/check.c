/* check.c - see check.h. */
#define _GNU_SOURCE
#include "coordd/main/check.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/admin/cell_files.h"
#include "coordd/host/exposure.h"
#include "coordd/host/security.h"
#include "coordd/main/default_cell.h"
#include "coordd/main/supervisor.h"
#include "coordd/os/say.h"
#include "coordd/paxos/rollback.h"
#include "coordd/settings/config_cells.h"
#include "coordd/settings/config_text.h"
#include "coordd/storage/positions_file.h"
#include "coordd/storage/stage.h"
#include "libcoord/base/check.h"

/* No other server can vouch for such a directory, so it would never vote (epoch_claim.c). The list
 * of store_peek can lack the latest members, so the table must agree with it. */
static bool is_copy_of_only_server(const char *dir)
{
    struct store_identity own;
    struct cell_config list;
    struct buffer table = BUFFER_INIT;
    bool is_such = store_peek(dir, &own, &list) == STORE_OK &&
                   mask_count(cell_servers(&list)) == 1 &&
                   positions_file_peek(dir, own.incarnation, &table) &&
                   !rollback_names_peer(buffer_slice(&table), own.incarnation);
    buffer_release(&table);
    return is_such;
}

static enum err check_cell(const struct serve_config *config, char *why)
{
    char reason[SETTINGS_WHY_BYTES];
    struct exposure e;
    bool has_dir = config->dir[0] != '\0';
    if (has_dir && cell_wish_of(config->dir) != CELL_RUN)
        return ERR_OK;
    exposure_read(config, &e);
    if (exposure_refuses(config, &e, reason))
        return settings_refuse(why, "%.330s; " EXPOSURE_REMEDY, reason);
    if (has_dir && is_copy_of_only_server(config->dir))
        return settings_refuse(
            why,
            "%.250s was copied, so the cell's only server would not serve; if "
            "the original has not run since, delete the copy's `positions`; "
            "otherwise stop the server, and run `coordd recover --force --dir DIR`",
            config->dir);
    return ERR_OK;
}

/* What the directories say about the default cell. */
struct defaults {
    uint32_t cells_count;
    bool is_recorded;
};

static void count_cell(struct defaults *d, const char *dir)
{
    char name[CELL_FILE_BYTES] = "";
    d->cells_count++;
    d->is_recorded |= cell_file_read(dir, CELL_FILE_DEFAULT, name) && name[0] != '\0';
}

/* A cell of cells_dir whose own settings are wrong is left out, because the server starts without
 * it. */
static enum err check_found_cells(const struct serve_config *first, struct defaults *d, char *why)
{
    DIR *listing = opendir(first->cells_dir);
    enum err e = ERR_OK;
    if (listing == NULL)
        return ERR_OK;
    for (const struct dirent *entry; e == ERR_OK && (entry = readdir(listing)) != NULL;) {
        const struct cell_path dir = cell_file_path(first->cells_dir, entry->d_name);
        if (!supervisor_takes_entry(entry))
            continue;
        struct serve_config *config = config_cell_read(first, dir.text, why);
        count_cell(d, dir.text);
        if (config != NULL)
            e = check_cell(config, why);
        config_cell_free(config);
    }
    (void)closedir(listing);
    return e;
}

/* Loads the certificates as the server does, if the settings or the directory tell its seat. */
static enum err check_certificates(const struct serve_config *c, char *why)
{
    char dir[SECURITY_DIR_BYTES], reason[TLS_WHY_BYTES];
    struct store_identity own;
    struct cell_config list;
    uint32_t seat = c->seat;
    if (seat == 0 && store_peek(c->dir, &own, &list) == STORE_OK)
        seat = cell_seat(&list, own.self);
    if (c->tls.mode == TLS_OFF || seat == 0 || cell_wish_of(c->dir) != CELL_RUN)
        return ERR_OK;
    security_dir(c, dir);
    struct tls *tls = tls_new(dir, &c->tls.members, seat, c->tls.mode == TLS_REQUIRE, reason);
    bool is_usable = tls != NULL;
    tls_free(tls);
    return is_usable
               ? ERR_OK
               : settings_refuse(why, "%.400s; `coordctl cert member` makes the files for tls_dir",
                                 reason);
}

/* A seat fills an empty directory, and one of several cells does not keep the server from starting.
 */
static enum err check_directories(const struct config_cells *all, char *why)
{
    const struct serve_config *first = all->cells;
    struct defaults d = {0};
    if (first->neighbours_count == 0 && first->seating.seats_count == 0 &&
        !stage_has_member(first->dir))
        return settings_refuse(why, "--dir: %.400s holds no member", first->dir);
    struct store_identity own;
    struct cell_config list;
    if (first->neighbours_count == 0 && store_peek(first->dir, &own, &list) == STORE_OK &&
        ((first->id != 0 && first->id != own.self) ||
         (first->has_cell && memcmp(first->cell, own.cell, sizeof own.cell) != 0)))
        return settings_refuse(why, "--dir: %.400s belongs to another member or cell", first->dir);
    for (uint32_t i = 0; i < all->count; i++)
        count_cell(&d, first[i].dir);
    enum err e = check_found_cells(first, &d, why);
    if (e == ERR_OK && d.cells_count > 1 && !d.is_recorded && first->default_cell[0] == '\0')
        return settings_refuse(why, DEFAULT_CELL_MISSING);
    return e == ERR_OK ? check_certificates(first, why) : e;
}

static enum err check_cells(const struct config_cells *all, char *why)
{
    const struct serve_config *first = all->cells;
    enum err e = ERR_OK;
    if (first->file[0] == '\0' && first->dir[0] == '\0')
        return settings_refuse(why, "check: the settings file is missing");
    for (const struct serve_config *c = first; e == ERR_OK && c < first + all->count; c++) {
        e = config_check_together(c, why);
        if (e == ERR_OK)
            e = check_cell(c, why);
    }
    if (e == ERR_OK && first->dir[0] != '\0')
        e = check_directories(all, why);
    if (e == ERR_OK)
        say("%s: the settings are valid", first->file[0] != '\0' ? first->file : first->dir);
    return e;
}

enum err check_run(int argc, char **argv, char *why)
{
    static char option[] = "--config";
    char **words = check_calloc((size_t)argc + 2, sizeof *words);
    int count = 0;
    struct config_cells all;
    if (argc > 0 && argv[0][0] != '-')
        words[count++] = option;
    for (int i = 0; i < argc; i++)
        words[count++] = argv[i];
    enum err e = config_cells_read(count, words, false, &all, why);
    if (e == ERR_OK) {
        e = check_cells(&all, why);
        config_cells_release(&all);
    }
    free(words);
    return e;
}
