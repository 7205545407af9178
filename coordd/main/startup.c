/* startup.c - starts a process: turns the settings into open hosts.
 *
 *   peek -> check -> load -> TLS -> the port -> open
 *
 * The port is opened after the loading, because a server that cannot serve yet should refuse
 * clients rather than keep them waiting.
 *
 * A mistake in the settings stops the start, unless it is in those of a cell that was found in
 * cells_dir. A fault in the data or the disk of one of several cells ends only that cell, as it
 * does later. */
#define _GNU_SOURCE
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "coordd/byzantine/host/server.h"
#include "coordd/host/exit_codes.h"
#include "coordd/host/host_watch.h"
#include "coordd/host/security.h"
#include "coordd/main/default_cell.h"
#include "coordd/main/supervisor.h"
#include "coordd/os/log.h"
#include "coordd/os/memory.h"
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

/* Decides whether a cell's failure ends the whole start, and returns the status of the start. With
 * several cells, only a mistake in the settings, or a locked directory, of a cell given as --dir
 * does. Any other failure may have happened while the process ran, and must not keep it from
 * starting again. */
static int settle(struct process_cell *c, int status)
{
    bool is_mistake = status == COORDD_EXIT_USAGE || status == COORDD_EXIT_LOCKED ||
                      status == COORDD_EXIT_MISMATCH;
    if (status == COORDD_EXIT_OK || c->process->count == 1 || (is_mistake && !c->is_found))
        return status;
    if (!c->is_closed)
        cell_close(c);
    c->is_loaded = false;
    host_fail(c->host, status);
    return COORDD_EXIT_OK;
}

/* Runs `step` for each cell without a fault, until one fails the whole start. */
static int settle_each(struct process *p, int (*step)(struct process_cell *c))
{
    int status = COORDD_EXIT_OK;
    for (uint32_t i = 0; i < p->count && status == COORDD_EXIT_OK; i++)
        if (host_fault(p->cells[i].host) == 0)
            status = settle(&p->cells[i], step(&p->cells[i]));
    return status;
}

static int configure(struct process_cell *c)
{
    c->wish = CELL_RUN;
    c->had_member = true;
    if (!c->is_found)
        return COORDD_EXIT_OK;
    cell_read_settings(c);
    return cell_renew(c) ? c->status : COORDD_EXIT_OTHER;
}

static void read_files(void *cell)
{
    struct process_cell *c = cell;
    c->wish = cell_wish_of(c->dir);
    if (c->wish == CELL_STOP)
        seating_peek(c->seating);
    c->had_member = cell_file_exists(c->dir, CELL_FILE_MEMBER);
    (void)cell_file_read(c->dir, CELL_FILE_DEFAULT, c->recorded);
}

/* Reads the directory's small files and its identity, before anything is
 * written. If it cannot be read, loading it will show the reason. */
static void peek(struct process_cell *c)
{
    c->is_closed = false;
    host_watch(c->host, read_files, c);
    c->is_peeked = cell_peek(c);
    c->is_closed = true;
}

static int identify_peeked(struct process_cell *c)
{
    return c->is_peeked ? cell_identify(c, &c->peeked) : COORDD_EXIT_OK;
}

static int identify_loaded(struct process_cell *c)
{
    c->is_loaded = c->status == COORDD_EXIT_OK && c->wish == CELL_RUN;
    int status = c->is_loaded ? cell_identify(c, cell_identity(c)) : c->status;
    return status == COORDD_EXIT_OK ? default_cell_admit(c) : status;
}

static void write_files(void *cell)
{
    struct process_cell *c = cell;
    default_cell_record(c);
    if (!cell_has_seats(c) && cell_file_exists(c->dir, CELL_FILE_SEATED))
        (void)cell_file_delete(c->dir, CELL_FILE_SEATED);
}

static void record(struct process_cell *c)
{
    if (c->is_loaded)
        host_watch(c->host, write_files, c);
}

static int take_verdict(struct process_cell *c)
{
    const struct process_cell *first = c->process->cells;
    bool has_seats = !c->is_found && c->foreseen_seat != 0 && first->foreseen_seat != 0;
    return c->status == COORDD_EXIT_OK && has_seats
               ? cell_compare_seats(c, c->foreseen_seat, first->foreseen_seat)
               : c->status;
}

int process_check(struct process *p, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (!process_add(p, &p->config[i]))
            return COORDD_EXIT_OTHER;
    int status = supervisors_find_cells(p);
    if (status == COORDD_EXIT_OK)
        status = settle_each(p, configure);
    if (status != COORDD_EXIT_OK)
        return status;
    process_each(p, peek);
    status = settle_each(p, identify_peeked);
    if (status == COORDD_EXIT_OK)
        status = default_cell_choose(p);
    if (status == COORDD_EXIT_OK)
        status = settle_each(p, default_cell_admit);
    if (status != COORDD_EXIT_OK)
        return status;
    process_each(p, cell_check);
    return settle_each(p, take_verdict);
}

static int load_all(struct process *p)
{
    process_each(p, cell_load);
    int status = settle_each(p, identify_loaded);
    if (status == COORDD_EXIT_OK)
        process_each(p, record);
    return status;
}

/* ---- the port ---- */

/* Returns the cell that gives the process its address and seat, or NULL. One cell may have moved
 * its member, so the address that most cells have is preferred. Without the setting `listen`, an
 * address on which this machine can listen ranks above that. */
static const struct process_cell *choose_first(const struct process *p)
{
    const struct process_cell *best = NULL, *end = p->cells + p->count;
    char why[RPC_WHY_BYTES];
    uint32_t best_rank = 0;
    for (const struct process_cell *c = p->cells; c < end; c++) {
        uint32_t rank = 0, loaded_count = 0;
        for (const struct process_cell *other = p->cells; c->is_loaded && other < end; other++) {
            loaded_count += other->is_loaded;
            rank += other->is_loaded && cell_is_at(other, cell_address(c));
        }
        if (rank < loaded_count && p->config->listen[0] == '\0' &&
            port_try_listen(cell_address(c), why) == RPC_OK)
            rank += PORT_CELLS_MAX;
        if (rank > best_rank) {
            best = c;
            best_rank = rank;
        }
    }
    return best;
}

static void choose_address(struct process *p, const struct process_cell *first)
{
    const char *given = p->config->join_address;
    (void)snprintf(p->listed, sizeof p->listed, "%s", cell_address(first));
    if (given != NULL && strcmp(given, p->listed) != 0)
        LOG_WARNING("listen", log_text("listed", p->listed),
                    log_text("text", "--address is ignored, because this member has joined "
                                     "already; change its address with `coordctl member move`"));
    p->listen = p->config->listen[0] != '\0' ? p->config->listen : p->listed;
}

static int check_fit(struct process_cell *c)
{
    int status = c->is_loaded ? cell_check_address(c) : COORDD_EXIT_OK;
    return c->is_loaded && status == COORDD_EXIT_OK ? cell_check_seat(c) : status;
}

/* Starts TLS. This precedes the opening of the port, so that the revocations in the states hold for
 * the first connection. */
static int start_tls(struct process *p, const struct process_cell *first)
{
    const struct tls_config *tls = &p->config->tls;
    if (!first->is_empty && host_identity(first->host)->byzantine)
        tls = &byzantine_tls;
    int status = security_load(p->config, p->seat, tls, &p->tls);
    if (p->tls == NULL)
        return status;
    char why[TLS_WHY_BYTES];
    if (!tls_recall_admitted(p->tls, p->config->dir, why))
        return fail("tls", COORDD_EXIT_TLS, why);
    p->reloader = reloader_new(p->tls, p->config);
    for (const struct process_cell *c = p->cells; c < p->cells + p->count; c++) {
        if (c->is_loaded && !c->is_empty)
            host_load_revocations(c->host, p->reloader);
    }
    return reloader_start(p->reloader)
               ? status
               : fail("thread", COORDD_EXIT_OTHER, "cannot create a thread");
}

/* Returns the principal's highest connection quota among the running cells. The listener does not
 * know a connection's cell, and one cell must not limit the clients of another. */
static uint64_t connection_quota(void *context, const char *principal)
{
    struct process *p = context;
    uint64_t most = 0;
    (void)pthread_mutex_lock(&p->hosts_mutex);
    for (uint32_t i = 0; i < p->count; i++) {
        uint64_t quota = host_connection_quota(p->cells[i].host, principal);
        if (quota > most && p->cells[i].wish == CELL_RUN && host_fault(p->cells[i].host) == 0)
            most = quota;
    }
    (void)pthread_mutex_unlock(&p->hosts_mutex);
    return most;
}

static void take_refusal(void *context, const char *from, const char *who, const char *reason)
{
    struct process *p = context;
    (void)pthread_mutex_lock(&p->hosts_mutex);
    for (uint32_t i = 0; i < p->count; i++) {
        if (host_audit_refusal(p->cells[i].host, from, who, reason))
            break;
    }
    (void)pthread_mutex_unlock(&p->hosts_mutex);
    security_log_refusal(from, who, reason);
}

static void take_warning(void *context, const char *text)
{
    (void)context;
    LOG_WARNING("connections", log_text("text", text));
}

/* Warns if a name resolves only to loopback, or if no interface has one of its addresses. Debian
 * maps a machine's own name to 127.0.1.1. Listening on all interfaces instead would expose the
 * server on networks that the operator did not choose. */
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
        .self = p->seat,
        .cells_count = p->cells_dir != NULL ? PORT_CELLS_MAX : p->count,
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
    if (result == RPC_ADDRESS_ABSENT && p->listen == p->listed && !first->is_empty) {
        LOG_ERROR("listen", log_text("text", why),
                  log_text("so", "this address is from the data; " SEAT_ADVICE_ON_ADDRESSES));
        return exit_for_rpc(result);
    }
    if (result != RPC_OK)
        return fail(result == RPC_GRPC_UNFIT ? "grpc" : "listen", exit_for_rpc(result), why);
    warn_about_addresses(p->listen, port_addresses(p->port));
    return p->tls != NULL ? COORDD_EXIT_OK
                          : exposure_admit_port(p->config, port_addresses(p->port));
}

int process_start(struct process *p, uint32_t count)
{
    int status = process_check(p, count);
    if (status == COORDD_EXIT_OK)
        status = load_all(p);
    if (status != COORDD_EXIT_OK)
        return status;
    const struct process_cell *first = choose_first(p);
    if (first == NULL)
        return fail("cells", COORDD_EXIT_NOT_INITIALISED,
                    "every cell is stopped, removed or down; see `coordd help cell`");
    p->seat = cell_own_seat(first);
    choose_address(p, first);
    status = settle_each(p, check_fit);
    if (status == COORDD_EXIT_OK)
        status = start_tls(p, first);
    if (status == COORDD_EXIT_OK)
        status = open_port(p, first);
    for (uint32_t i = 0; i < p->count && status == COORDD_EXIT_OK; i++)
        status = cell_open(&p->cells[i]);
    return status;
}
