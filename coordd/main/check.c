/* check.c - see check.h. */
#define _GNU_SOURCE
#include "coordd/main/check.h"

#include <stdlib.h>

#include "coordd/admin/cell_files.h"
#include "coordd/byzantine/host/server.h"
#include "coordd/host/exit_codes.h"
#include "coordd/host/exposure.h"
#include "coordd/host/security.h"
#include "coordd/main/process.h"
#include "coordd/os/say.h"
#include "coordd/paxos/rollback.h"
#include "coordd/settings/config_cells.h"
#include "coordd/settings/config_text.h"
#include "coordd/storage/mark.h"
#include "coordd/storage/positions_file.h"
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

/* A server may start with these faults, but the cell would then not serve. */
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

/* Loads the certificates as the server does, if the settings or the directory tell the seat. */
static enum err check_certificates(const struct process_cell *c, char *why)
{
    char dir[SECURITY_DIR_BYTES], reason[TLS_WHY_BYTES];
    const struct serve_config *config = c->process->config;
    const struct tls_config *t = c->is_byzantine ? &byzantine_tls : &config->tls;
    if (t->mode == TLS_OFF || c->foreseen_seat == 0)
        return ERR_OK;
    security_dir(config, dir);
    if (c->is_byzantine && mark_exists(c->dir, MARK_ADMITTED) && !mark_exists(dir, "admitted.txt"))
        return settings_refuse(why, "%.400s/admitted.txt is missing, but this member needs one",
                               dir);
    struct tls *tls = tls_new(dir, &t->members, c->foreseen_seat, t->mode == TLS_REQUIRE, reason);
    bool is_usable = tls != NULL;
    tls_free(tls);
    return is_usable
               ? ERR_OK
               : settings_refuse(why, "%.400s; `coordctl cert member` makes the files for tls_dir",
                                 reason);
}

/* Checks what a server finds out only by loading its cells. A seat fills an empty directory, and
 * the server starts if one of several cells does. */
static enum err check_loading(const struct process *p, char *why)
{
    const struct process_cell *first = NULL;
    for (const struct process_cell *c = p->cells; c < p->cells + p->count; c++) {
        if (c->is_found && check_cell(c->config, why) != ERR_OK)
            return ERR_INVALID;
        if (first == NULL && cell_down_reason(c) == NULL && (c->has_member || cell_has_seats(c)))
            first = c;
    }
    if (first != NULL)
        return check_certificates(first, why);
    return settings_refuse(why, "--dir: %.400s %s", p->config->dir,
                           p->cells->wish == CELL_RUN ? "holds no member"
                                                      : "is stopped, and no other cell can run");
}

static enum err check_directories(const struct config_cells *all, const struct host_parts *parts,
                                  char *why)
{
    static struct process p; /* it outlives a thread that hangs */
    p = (struct process){.config = all->cells,
                         .parts = parts,
                         .cells = check_calloc(PORT_CELLS_MAX, sizeof *p.cells),
                         .hosts_mutex = PTHREAD_MUTEX_INITIALIZER,
                         .ending_fd = -1};
    int status = process_check(&p, all->count);
    enum err e =
        status == COORDD_EXIT_OK ? check_loading(&p, why)
        : status == COORDD_EXIT_MISMATCH
            ? settings_refuse(why, "--dir: it belongs to another member or cell, as said above")
            : settings_refuse(why, "the server would not start, for the reason above");
    for (uint32_t i = 0; i < p.count; i++)
        if (!p.cells[i].is_closed)
            return e; /* its disk hangs, and its thread may still use all of this */
    process_release_cells(&p);
    free(p.cells);
    free(p.cells_dir);
    return e;
}

static enum err check_cells(const struct config_cells *all, const struct host_parts *parts,
                            char *why)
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
        e = check_directories(all, parts, why);
    if (e == ERR_OK)
        say("%s: the settings are valid", first->file[0] != '\0' ? first->file : first->dir);
    return e;
}

enum err check_run(int argc, char **argv, const struct host_parts *parts, char *why)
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
        e = check_cells(&all, parts, why);
        config_cells_release(&all);
    }
    free(words);
    return e;
}
