/* cell.c - the steps in the life of one cell, at the start of its process or later. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "coordd/byzantine/host/start.h"
#include "coordd/daemon/address.h"
#include "coordd/host/exit_codes.h"
#include "coordd/host/host_watch.h"
#include "coordd/main/cell_listing.h"
#include "coordd/main/default_cell.h"
#include "coordd/main/known_seats.h"
#include "coordd/os/relay.h"
#include "coordd/seats/directory.h"
#include "coordd/storage/stage.h"
#include "libcoord/base/check.h"

/* Exits the process once all its cells have a fault. Any thread may call it. There is no clean-up,
 * because a fault allows none (host.h). */
static void cell_ended(void *context, int status)
{
    struct process *p = context;
    if (atomic_fetch_sub(&p->running_count, 1) > 1)
        return;
    relay_flush();
    _exit(status);
}

static void cell_release(struct process_cell *c)
{
    seating_free(c->seating);
    host_free(c->host);
    config_cell_free(c->config);
}

void process_release_cells(struct process *p)
{
    for (uint32_t i = 0; i < p->count; i++) {
        cell_release(&p->cells[i]);
        config_cell_free(p->cells[i].next_config);
        free(p->cells[i].dir);
    }
}

bool cell_renew(struct process_cell *c)
{
    struct process *p = c->process;
    struct host *host = host_new(&(struct host_options){.config = c->next_config,
                                                        .parts = p->parts,
                                                        .ended = cell_ended,
                                                        .intercept = cell_listing_intercept,
                                                        .knows_seat = known_seats_has,
                                                        .context = p});
    if (host == NULL) {
        LOG_ERROR("thread", log_text("text", "cannot create a thread"));
        return false;
    }
    if (c->host == NULL || host_fault(c->host) != 0)
        p->running_count++;
    (void)pthread_mutex_lock(&p->hosts_mutex);
    if (c->host == NULL || c->is_closed)
        cell_release(c);
    else
        p->has_abandoned = true;
    c->host = host;
    (void)pthread_mutex_unlock(&p->hosts_mutex);
    c->config = c->next_config;
    c->next_config = NULL;
    c->is_closed = true;
    c->is_empty = false;
    c->seating =
        seating_new(host, c->config, p->parts->storage, process_is_shared(p) ? c->name : NULL);
    return true;
}

bool process_add(struct process *p, const struct serve_config *config)
{
    struct process_cell *c = &p->cells[p->count];
    c->process = p;
    c->next_config = config_cell_copy(config);
    if (!cell_renew(c))
        return false;
    c->dir = check_strdup(config->dir);
    p->count++;
    return true;
}

void cell_read_settings(struct process_cell *c)
{
    char why[SETTINGS_WHY_BYTES];
    config_cell_free(c->next_config);
    c->next_config = config_cell_read(c->process->config, c->dir, why);
    c->status = c->next_config != NULL ? COORDD_EXIT_OK : COORDD_EXIT_USAGE;
    if (c->next_config != NULL)
        return;
    LOG_ERROR("settings", log_text("dir", c->dir), log_text("text", why));
    c->next_config = config_cell_copy(c->process->config);
}

/* ---- the directory ---- */

bool cell_peek(struct process_cell *c)
{
    if (cell_has_seats(c))
        c->peeked = seat_identity(c->config);
    return cell_has_seats(c) || host_peek(c->host, &c->peeked);
}

void cell_close(struct process_cell *c)
{
    host_close(c->host);
    c->is_closed = host_fault(c->host) == 0;
}

/* A directory that cannot be read passes, because loading it tells more. So does one whose files
 * are about to be replaced. */
static void judge_directory(void *cell)
{
    struct process_cell *c = cell;
    const struct serve_config *config = c->config;
    struct exposure exposure;
    struct store_identity own;
    struct cell_config list;
    exposure_read(config, &exposure);
    c->status = exposure_admit(config, &exposure);
    c->foreseen_seat = config->seat;
    c->has_member = stage_has_member(c->dir);
    if (c->status != COORDD_EXIT_OK || stage_pending(c->dir) ||
        store_peek(c->dir, &own, &list) != STORE_OK)
        return;
    c->is_byzantine = own.byzantine;
    c->foreseen_seat = cell_seat(&list, own.self);
    c->status = load_foresee(config, &own, &list);
    if (c->status == COORDD_EXIT_OK && own.byzantine)
        c->status = start_check_settings(config);
    if (c->status == COORDD_EXIT_OK && cell_has_seats(c))
        c->status = seat_check_identity(config, &own);
}

void cell_check(struct process_cell *c)
{
    if (c->status != COORDD_EXIT_OK || c->wish != CELL_RUN)
        return;
    if (c->process->count > 1)
        c->config->neighbours_count = c->process->count - 1;
    c->is_closed = false;
    host_watch(c->host, judge_directory, c);
    c->is_closed = true;
}

void cell_load(struct process_cell *c)
{
    const struct process *p = c->process;
    if (c->status != COORDD_EXIT_OK || c->wish != CELL_RUN)
        return;
    c->is_closed = false;
    c->config->is_guest = process_is_shared(p) && cell_peek(c) && p->default_name[0] != '\0'
                              ? strcmp(c->peeked.cell_name, p->default_name) != 0
                              : c != p->cells;
    c->status = seating_load(c->seating, &c->is_empty);
    if (c->status != COORDD_EXIT_OK)
        cell_close(c);
}

/* ---- its place among the others ---- */

const struct store_identity *cell_identity(struct process_cell *c)
{
    return c->is_empty && cell_peek(c) ? &c->peeked : host_identity(c->host);
}

static bool is_wanted(const struct process_cell *c)
{
    return c->wish == CELL_RUN && host_fault(c->host) == 0;
}

static bool is_twin(const struct process_cell *c, const char *name, const uint8_t *id)
{
    return c->is_known && (strcmp(c->name, name) == 0 || memcmp(c->id, id, sizeof c->id) == 0);
}

int cell_identify(struct process_cell *c, const struct store_identity *own)
{
    const struct process *p = c->process;
    c->self = own->self;
    for (const struct process_cell *other = p->cells; other < p->cells + p->count; other++) {
        if (other == c || !is_wanted(c) || !is_wanted(other) ||
            !is_twin(other, own->cell_name, own->cell))
            continue;
        bool same_name = strcmp(other->name, own->cell_name) == 0;
        LOG_ERROR("cells",
                  log_text("text", same_name ? "two directories hold cells with the same name"
                                             : "two directories hold cells with the same id"),
                  log_text("name", own->cell_name), log_text("dir", other->config->dir),
                  log_text("other_dir", c->config->dir),
                  log_text("so", "give each cell its own --name and --cell in `coordd init`"));
        return COORDD_EXIT_USAGE;
    }
    c->is_known = true;
    memcpy(c->id, own->cell, sizeof c->id);
    if (strcmp(c->name, own->cell_name) != 0) /* other threads may be reading the name to log it */
        memcpy(c->name, own->cell_name, sizeof c->name);
    if (process_is_shared(p))
        host_set_name(c->host, c->name);
    return COORDD_EXIT_OK;
}

bool cell_is_shown(const struct process_cell *c)
{
    const struct process *p = c->process;
    if (is_wanted(c) || c->wish == CELL_REMOVE)
        return c->wish != CELL_REMOVE;
    for (const struct process_cell *other = p->cells; other < p->cells + p->count; other++)
        if (c->is_known && is_twin(other, c->name, c->id) &&
            (is_wanted(other) || (other > c && other->wish != CELL_REMOVE)))
            return false;
    return true;
}

const char *cell_down_reason(const struct process_cell *c)
{
    if (c->wish != CELL_RUN)
        return "it was stopped with `coordd cell`";
    return host_fault(c->host) != 0 ? host_fault_text(host_fault(c->host)) : NULL;
}

const char *cell_address(const struct process_cell *c)
{
    const struct seats_config *m = &c->config->seating;
    return c->is_empty ? m->seats[m->own].address : host_address(c->host);
}

bool cell_is_at(const struct process_cell *c, const char *address)
{
    struct address x, y;
    return strcmp(cell_address(c), address) == 0 ||
           (address_parse(cell_address(c), &x) && address_parse(address, &y) &&
            address_matches(&x, &y));
}

int cell_check_address(const struct process_cell *c)
{
    const struct process *p = c->process;
    if (p->listen != p->listed || cell_is_at(c, p->listed))
        return COORDD_EXIT_OK;
    LOG_ERROR("listen", log_text("text", "two cells list this server at different addresses"),
              log_text("listen", p->listed), log_text(c->name, cell_address(c)),
              log_text("so", "serve this cell at its address, or choose with --listen"));
    return COORDD_EXIT_NO_ADDRESS;
}

uint32_t cell_own_seat(const struct process_cell *c)
{
    return c->is_empty ? c->config->seat
                       : cell_seat(host_members(c->host), host_identity(c->host)->self);
}

/* With TLS, all cells must give this server the same seat, because its one certificate names one
 * seat. */
int cell_compare_seats(const struct process_cell *c, uint32_t own, uint32_t seat)
{
    if (c->process->config->tls.mode == TLS_OFF || own == seat)
        return COORDD_EXIT_OK;
    LOG_ERROR(
        "tls",
        log_text("text", "two cells give this server different seats, but it has one certificate"),
        log_number("seat", seat), log_number(c->name, own),
        log_text("so", "give a restored or recovered cell the others' seat with `coordd recover "
                       "--force --seat N --dir DIR`, or serve them in different processes"));
    return COORDD_EXIT_USAGE;
}

int cell_check_seat(const struct process_cell *c)
{
    return cell_compare_seats(c, cell_own_seat(c), c->process->seat);
}

/* ---- the port ---- */

void cell_publish(struct process_cell *c)
{
    struct process *p = c->process;
    if (c->place == NULL)
        c->place = port_add_cell(p->port, NULL, "");
    port_cell_rename(c->place, c->is_known ? c->id : NULL, c->name);
    if (cell_down_reason(c) != NULL)
        port_cell_set_down(c->place, cell_down_reason(c));
    for (const struct process_cell *each = p->cells; each < p->cells + p->count; each++)
        if (each->place != NULL)
            port_cell_hide(each->place, !cell_is_shown(each));
    port_set_default(p->port, p->default_name);
}

int cell_open(struct process_cell *c)
{
    struct process *p = c->process;
    cell_publish(c);
    if (c->is_loaded)
        return seating_open(c->seating, p->port, c->place, p->reloader, p->listen);
    seating_answer(c->seating, c->place);
    if (cell_is_shown(c))
        LOG_ERROR("down", log_text("cell", c->name), log_text("text", cell_down_reason(c)),
                  log_text("dir", c->dir), log_text("so", "the other cells run without it"));
    return COORDD_EXIT_OK;
}
