/* startup.c - from the settings to open hosts.
 *
 *   peek -> load -> TLS -> the port -> open
 *
 * The port is opened last: who cannot serve yet is better refused than kept waiting, and whoever
 * stands on the port finds nothing half done.
 *
 * A mistake in the settings stops the start. A fault in the data or the disk of one of several
 * cells ends only that cell, as it does later. */
#define _GNU_SOURCE
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "coordd/byzantine/host/server.h"
#include "coordd/daemon/address.h"
#include "coordd/host/exit_codes.h"
#include "coordd/host/security.h"
#include "coordd/main/cell_listing.h"
#include "coordd/main/process.h"
#include "coordd/os/log.h"
#include "coordd/os/memory.h"
#include "coordd/os/relay.h"
#include "coordd/os/thread.h"
#include "coordd/settings/config_cells.h"

_Static_assert((int)CONFIG_CELLS_MAX <= (int)PORT_CELLS_MAX, "each cell has a place at the port");
enum { TASK_LOOK_MS = 2 };

static int fail(const char *event, int status, const char *why)
{
    LOG_ERROR(event, log_text("text", why));
    return status;
}

static void *run_task(void *context)
{
    struct process_cell *cell = context;
    cell->task(cell);
    cell->is_done = true;
    return NULL;
}

void process_each(struct process *p, void (*task)(struct process_cell *cell))
{
    pthread_t threads[PORT_CELLS_MAX];
    bool started[PORT_CELLS_MAX] = {false};
    for (uint32_t i = 0; i < p->count; i++) {
        struct process_cell *c = &p->cells[i];
        if (c->host == NULL || host_fault(c->host) != 0)
            continue;
        c->task = task;
        c->is_done = false;
        started[i] = p->count > 1 && thread_start(&threads[i], "coordd-cell", run_task, c);
        if (!started[i])
            task(c);
    }
    for (uint32_t i = 0; i < p->count; i++) {
        if (!started[i])
            continue;
        while (!p->cells[i].is_done && host_fault(p->cells[i].host) == 0)
            (void)poll(NULL, 0, TASK_LOOK_MS);
        (void)(p->cells[i].is_done ? pthread_join(threads[i], NULL) : pthread_detach(threads[i]));
    }
}

/* ---- the cells ---- */

/* From any thread. There is no clean-up, because a fault allows none (host.h). */
static void cell_ended(void *context, int status)
{
    struct process *p = context;
    if (atomic_fetch_sub(&p->running_count, 1) > 1)
        return;
    relay_flush();
    _exit(status);
}

static int make_hosts(struct process *p, const struct host_parts *parts)
{
    p->running_count = p->count;
    for (struct process_cell *c = p->cells; c < p->cells + p->count; c++) {
        c->host = host_new(&(struct host_options){.config = c->config,
                                                  .parts = parts,
                                                  .ended = cell_ended,
                                                  .intercept = cell_listing_intercept,
                                                  .context = p});
        if (c->host == NULL)
            return fail("thread", COORDD_EXIT_OTHER, "cannot create a thread");
        if (c->config->memory.seats_count > 0)
            c->memory =
                memory_new(c->host, c->config, parts->storage, p->count > 1 ? c->name : NULL);
    }
    return COORDD_EXIT_OK;
}

/* Returns an exit status: two cells of a process differ in name and in id. Clients say `local` for
 * the first cell, so no other may have that name. */
static int identify(struct process *p, struct process_cell *c, const struct store_identity *own)
{
    c->self = own->self;
    if (c->is_known && strcmp(c->name, own->cell_name) == 0 &&
        memcmp(c->id, own->cell, sizeof c->id) == 0)
        return COORDD_EXIT_OK;
    for (const struct process_cell *other = p->cells; other < p->cells + p->count; other++) {
        bool same_name = strcmp(other->name, own->cell_name) == 0;
        if (other == c || !other->is_known ||
            (!same_name && memcmp(other->id, own->cell, sizeof other->id) != 0))
            continue;
        LOG_ERROR("cells",
                  log_text("text", same_name ? "two directories hold cells with the same name"
                                             : "two directories hold cells with the same id"),
                  log_text("name", own->cell_name), log_text("dir", other->config->dir),
                  log_text("other_dir", c->config->dir),
                  log_text("so", "give each cell its own --name and --cell in `coordd init`"));
        return COORDD_EXIT_USAGE;
    }
    if (c != p->cells && strcmp(own->cell_name, "local") == 0) {
        LOG_ERROR("cells",
                  log_text("text", "the cell named local must be the first, because /ls/local "
                                   "means the first cell"),
                  log_text("dir", c->config->dir), log_text("so", "give this --dir first"));
        return COORDD_EXIT_USAGE;
    }
    c->is_known = true;
    memcpy(c->id, own->cell, sizeof c->id);
    memcpy(c->name, own->cell_name, sizeof c->name);
    if (p->count > 1)
        host_set_name(c->host, c->name);
    return COORDD_EXIT_OK;
}

static void peek(struct process_cell *c)
{
    if (c->memory != NULL) {
        c->peeked = memory_identity(c->config);
        c->status = COORDD_EXIT_OK;
        return;
    }
    c->status = host_peek(c->host, &c->peeked) ? COORDD_EXIT_OK : COORDD_EXIT_OTHER;
}

/* Before anything is written. Why a directory cannot be read is found out by loading it. */
static int peek_all(struct process *p)
{
    int status = COORDD_EXIT_OK;
    process_each(p, peek);
    for (struct process_cell *c = p->cells; c < p->cells + p->count && status == COORDD_EXIT_OK;
         c++) {
        if (host_fault(c->host) == 0 && c->status == COORDD_EXIT_OK)
            status = identify(p, c, &c->peeked);
    }
    return status;
}

static bool is_fault(int status)
{
    return status == COORDD_EXIT_CORRUPT || status == COORDD_EXIT_DISK ||
           status == COORDD_EXIT_FULL || status == COORDD_EXIT_REMOVED;
}

static void load(struct process_cell *c)
{
    c->status = c->memory != NULL ? memory_load(c->memory, &c->is_empty) : host_load(c->host);
    if (c->status != COORDD_EXIT_OK)
        host_close(c->host);
}

static int load_all(struct process *p)
{
    int status = COORDD_EXIT_OK;
    process_each(p, load);
    for (struct process_cell *c = p->cells; c < p->cells + p->count && status == COORDD_EXIT_OK;
         c++) {
        if (host_fault(c->host) != 0)
            continue;
        c->is_loaded = c->status == COORDD_EXIT_OK;
        if (c->is_loaded && c->is_empty)
            peek(c);
        if (c->is_loaded)
            status = identify(p, c, c->is_empty ? &c->peeked : host_identity(c->host));
        else if (p->count > 1 && is_fault(c->status))
            host_fail(c->host, c->status);
        else
            status = c->status;
    }
    return status;
}

/* ---- the port ---- */

static bool is_same_address(const char *a, const char *b)
{
    struct address x, y;
    return address_parse(a, &x) && address_parse(b, &y) && address_matches(&x, &y);
}

static const char *address_of(const struct process_cell *c)
{
    const struct memory_config *m = &c->config->memory;
    return c->is_empty ? m->seats[m->own].address : host_address(c->host);
}

static int choose_address(struct process *p, const struct process_cell *first)
{
    const char *given = p->config->join_address;
    (void)snprintf(p->listed, sizeof p->listed, "%s", address_of(first));
    if (given != NULL && strcmp(given, p->listed) != 0)
        LOG_WARNING("listen", log_text("listed", p->listed),
                    log_text("text", "--address is ignored, because this member has joined "
                                     "already; change its address with `coordctl member move`"));
    p->listen = p->config->listen[0] != '\0' ? p->config->listen : p->listed;
    for (const struct process_cell *c = first + 1; c < p->cells + p->count; c++) {
        if (!c->is_loaded || p->listen != p->listed || is_same_address(address_of(c), p->listed))
            continue;
        LOG_ERROR(
            "listen", log_text("text", "two cells list this server at different addresses"),
            log_text(first->name, p->listed), log_text(c->name, address_of(c)),
            log_text("so", "correct one with `coordctl member move`, or choose with --listen"));
        return COORDD_EXIT_USAGE;
    }
    return COORDD_EXIT_OK;
}

static uint32_t seat_of(const struct process_cell *c)
{
    return c->is_empty ? c->config->seat
                       : cell_seat(host_members(c->host), host_identity(c->host)->self);
}

/* One certificate names one seat. */
static int check_seats(const struct process *p, const struct process_cell *first)
{
    for (const struct process_cell *c = first + 1; c < p->cells + p->count; c++) {
        if (!c->is_loaded || seat_of(c) == seat_of(first))
            continue;
        LOG_ERROR(
            "tls",
            log_text("text",
                     "two cells give this server different seats, but it has one certificate"),
            log_number(first->name, seat_of(first)), log_number(c->name, seat_of(c)),
            log_text("so",
                     "give a restored or recovered cell the others' seat with `coordd recover "
                     "--force --seat N --dir DIR`, or serve them in different processes"));
        return COORDD_EXIT_USAGE;
    }
    return COORDD_EXIT_OK;
}

/* Before the port opens, so that the revocations in the states hold for the first connection. */
static int start_tls(struct process *p, const struct process_cell *first)
{
    int status = p->config->tls.mode == TLS_OFF ? COORDD_EXIT_OK : check_seats(p, first);
    const struct tls_config *tls = &p->config->tls;
    if (!first->is_empty && host_identity(first->host)->byzantine)
        tls = &byzantine_tls;
    if (status == COORDD_EXIT_OK)
        status = security_load(p->config, seat_of(first), tls, &p->tls);
    if (p->tls == NULL)
        return status;
    p->reloader = reloader_new(p->tls, p->config);
    for (const struct process_cell *c = first; c < p->cells + p->count; c++) {
        if (c->is_loaded && !c->is_empty)
            host_load_revocations(c->host, p->reloader);
    }
    return reloader_start(p->reloader)
               ? status
               : fail("thread", COORDD_EXIT_OTHER, "cannot create a thread");
}

/* The door knows no cell, and one cell must not limit the clients of another. So the most generous
 * quota holds. */
static uint64_t connection_quota(void *context, const char *principal)
{
    const struct process *p = context;
    uint64_t most = 0;
    for (uint32_t i = 0; i < p->count; i++) {
        uint64_t quota = host_connection_quota(p->cells[i].host, principal);
        if (quota > most && host_fault(p->cells[i].host) == 0)
            most = quota;
    }
    return most;
}

static void take_refusal(void *context, const char *from, const char *who, const char *reason)
{
    const struct process *p = context;
    for (uint32_t i = 0; i < p->count; i++) {
        if (host_audit_refusal(p->cells[i].host, from, who, reason))
            break;
    }
    security_log_refusal(from, who, reason);
}

static void take_warning(void *context, const char *text)
{
    (void)context;
    LOG_WARNING("connections", log_text("text", text));
}

/* Debian maps a machine's own name to 127.0.1.1. Listening on all interfaces instead would expose
 * the server on networks that the operator did not choose. */
static void warn_about_addresses(const char *listen, const struct rpc_addresses *addresses)
{
    if (addresses->loopback_only)
        LOG_WARNING("listen", log_text("listen", listen), log_text("bound", addresses->bound),
                    log_text("text", "the name resolves only to loopback, so other machines cannot "
                                     "connect; correct /etc/hosts, or set --listen"));
    if (addresses->absent[0] != '\0')
        LOG_WARNING("listen", log_text("listen", listen), log_text("absent", addresses->absent),
                    log_text("text", "no interface has these addresses of the name; the server "
                                     "accepts connections on them when they appear"));
}

static int open_port(struct process *p, const struct process_cell *first)
{
    char why[RPC_WHY_BYTES] = "";
    const struct port_options options = {
        .listen = p->listen,
        .self = seat_of(first),
        .cells_count = p->count,
        .tls = p->tls,
        .local_users = p->config->tls.local_users != 0,
        .connections_max = p->config->connections != 0 ? (uint32_t)p->config->connections
                                                       : memory_for_connections(""),
        .connection_quota = connection_quota,
        .take_refusal = take_refusal,
        .take_warning = take_warning,
        .context = p,
    };
    enum rpc_result result = port_new(&options, &p->port, why);
    if (result != RPC_OK)
        return fail(result == RPC_GRPC_UNFIT ? "grpc" : "listen", exit_for_rpc(result), why);
    warn_about_addresses(p->listen, port_addresses(p->port));
    return COORDD_EXIT_OK;
}

static int open_cell(struct process *p, struct process_cell *c)
{
    c->place = port_add_cell(p->port, c->is_known ? c->id : NULL, c->name);
    if (c->is_loaded && c->memory != NULL)
        return memory_open(c->memory, p->port, c->place, p->reloader, p->listen);
    if (c->is_loaded)
        return host_open(c->host, p->port, c->place, p->reloader, p->listen);
    const char *reason = host_fault_text(host_fault(c->host));
    port_cell_set_down(c->place, reason);
    LOG_ERROR("down", log_text("cell", c->name), log_text("text", reason),
              log_text("dir", c->config->dir), log_text("so", "the other cells start without it"));
    return COORDD_EXIT_OK;
}

int process_start(struct process *p, const struct host_parts *parts)
{
    int status = make_hosts(p, parts);
    if (status == COORDD_EXIT_OK && p->count > 1)
        status = peek_all(p);
    if (status == COORDD_EXIT_OK)
        status = load_all(p);
    if (status != COORDD_EXIT_OK)
        return status;
    const struct process_cell *first = p->cells;
    while (!first->is_loaded && first < p->cells + p->count - 1)
        first++;
    if (!first->is_loaded)
        return host_fault(first->host);
    status = start_tls(p, first);
    if (status == COORDD_EXIT_OK)
        status = choose_address(p, first);
    if (status == COORDD_EXIT_OK)
        status = open_port(p, first);
    for (uint32_t i = 0; i < p->count && status == COORDD_EXIT_OK; i++)
        status = open_cell(p, &p->cells[i]);
    return status;
}
