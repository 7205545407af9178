/* host_fault.c - how one cell ends while its process may go on; host.h has the rules. */
#define _GNU_SOURCE
#include <stdio.h>

#include "coordd/host/exit_codes.h"
#include "coordd/host/host_inner.h"
#include "coordd/host/host_watch.h"
#include "coordd/os/log.h"
#include "coordd/os/thread.h"

const char *host_consequence(const struct host *h)
{
    return h->config->neighbours_count == 0 ? "exiting" : "stopping this cell";
}

int host_fault(const struct host *h)
{
    return h->driver.fault;
}

const char *host_fault_text(int status)
{
    switch (status) {
    case COORDD_EXIT_DISK:
        return "its disk has failed";
    case COORDD_EXIT_DISK_HUNG:
        return "its disk hangs";
    case COORDD_EXIT_FULL:
        return "its disk was full at the start";
    case COORDD_EXIT_CORRUPT:
        return "its data is damaged";
    case COORDD_EXIT_HALTED:
        return "it has halted, because going on would be unsafe";
    case COORDD_EXIT_REMOVED:
        return "the member was removed";
    case COORDD_EXIT_NOT_INITIALISED:
        return "its directory is empty or missing";
    case COORDD_EXIT_NO_ADDRESS:
        return "it lists this member at another address";
    case COORDD_EXIT_LOCKED:
        return "its directory is in use, or has stayed open after a fault";
    default:
        return "see the server's log";
    }
}

static void report_end(struct host *h)
{
    if (!atomic_exchange(&h->has_ended, true))
        h->options.ended(h->options.context, h->driver.fault);
}

void host_fail(struct host *h, int status)
{
    int none = 0;
    (void)atomic_compare_exchange_strong(&h->driver.fault, &none, status);
    report_end(h);
    struct port *port = h->port;
    if (port != NULL)
        port_wake(port);
}

/* Stops the cell after a disk error. What is durable is no longer known, so this member must not
 * send anything more. Recovery from a damaged file is left to the next start. */
static void fail_for_disk(struct host *h, enum store_result result, const char *why)
{
    char so[128];
    const char *advice = ", because recent writes may not be durable";
    int none = 0;
    (void)atomic_compare_exchange_strong(&h->driver.fault, &none, exit_for_store(result));
    if (result == STORE_CORRUPT)
        advice = h->driver.alone
                     ? "; keep the directory, because the cell has no other copy of the data"
                     : "; after a restart this member recovers the data from the other members";
    (void)snprintf(so, sizeof so, "%s%s", host_consequence(h), advice);
    LOG_ERROR("storage", log_text("problem", store_result_text(result)), log_text("text", why),
              log_text("so", so));
    host_fail(h, exit_for_store(result));
}

void host_log_failed(void *context, enum store_result result)
{
    struct host *h = context;
    fail_for_disk(h, result, store_why(h->loaded.store));
}

/* A damaged checkpoint is set aside now, unless it is the cell's only copy. If only a write finds
 * the damage, the next start would load the file and then fail in the same way. */
void host_checkpoint_failed(void *context, enum store_result result)
{
    struct host *h = context;
    char why[SETTINGS_WHY_BYTES] = "";
    if (result == STORE_CORRUPT && !h->driver.alone &&
        checkpoint_set_aside(h->config->dir, why, sizeof why) != STORE_OK)
        LOG_ERROR("checkpoint", log_text("text", why));
    fail_for_disk(h, result, checkpoint_why(h->loaded.checkpoint));
}

void host_disk_hung(void *context)
{
    host_fail(context, COORDD_EXIT_DISK_HUNG);
}

/* Ends a halted cell without any clean-up, because what is not durable by now must not become so.
 * Only the table for rollback detection is saved, so that the next start knows of an outdated
 * directory. */
static void *finish_halt(void *context)
{
    struct host *h = context;
    positions_close(h->loaded.positions);
    report_end(h);
    return NULL;
}

void host_go_down(struct host *h)
{
    char text[RPC_WHY_BYTES];
    const char *reason = host_fault_text(h->driver.fault);
    pthread_t thread;
    if (h->driver.halted && h->config->neighbours_count > 0 &&
        thread_start(&thread, "coordd-halt", finish_halt, h))
        (void)pthread_detach(thread);
    else if (h->driver.halted)
        (void)finish_halt(h);
    (void)snprintf(text, sizeof text, "the cell is down on this server: %s", reason);
    host_disconnect(h, text);
    port_cell_set_down(h->cell, reason);
    if (h->config->neighbours_count > 0)
        LOG_ERROR(
            "down", log_text("text", reason), log_number("status", (uint64_t)h->driver.fault),
            log_text("so",
                     "the other cells go on; this one returns when the process is restarted"));
}

void host_watch(struct host *h, void (*work)(void *context), void *context)
{
    struct scope *outer = scope_enter(&h->scope);
    uint32_t io = pending_io_begin(IO_METADATA, 0);
    work(context);
    pending_io_end(io);
    (void)scope_enter(outer);
}
