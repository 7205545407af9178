/* positions.c - see positions.h. */
#include "coordd/host/positions.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "coordd/os/worker.h"
#include "coordd/storage/positions_file.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum {
    SYNC_MS = 1000,       /* delay of a sync, because the log's own syncs share the disk */
    RENEW_MS = 10 * 1000, /* from a write of the log until the file is renewed */
};

struct positions {
    const char *directory; /* borrowed */
    /* While the thread runs, only it uses these four. */
    struct positions_file file;
    struct buffer table;
    bool is_copy; /* the file still has the stamp of another */
    int error_told;
    struct worker worker;
    struct buffer waiting; /* guarded by the worker's mutex, like the next */
    bool has_waiting;
    atomic_bool has_log_grown; /* since the last renewal */
};

static void report(struct positions *p, int error)
{
    if (error == 0 || error == p->error_told)
        return;
    p->error_told = error;
    LOG_WARNING("positions", log_text("problem", strerror(error)),
                log_text("so", "after a restart this member may not notice that a peer runs on an "
                               "old copy of its directory"));
}

/* Returns whether the table is durable in a new file. After a failure the old file stays in use. */
static bool renew(struct positions *p)
{
    p->has_log_grown = false;
    return !p->is_copy && positions_file_renew(&p->file, p->directory, buffer_slice(&p->table),
                                               NULL, 0) == STORE_OK;
}

/* Waits for news, for until_ns or for the stop, and writes a new table. Returns whether there was
 * one. */
static bool take(struct positions *p, int64_t until_ns, bool knows_growth, bool *ret_goes_on)
{
    worker_lock(&p->worker);
    if (!p->has_waiting && !p->worker.stopping && knows_growth == p->has_log_grown) {
        if (until_ns == NEVER_NS)
            worker_wait(&p->worker);
        else
            (void)worker_wait_ms(&p->worker, ns_max(until_ns - clock_now_ns(), 0) / NS_PER_MS + 1);
    }
    *ret_goes_on = !p->worker.stopping;
    bool is_new = p->has_waiting;
    if (is_new) {
        buffer_release(&p->table);
        p->table = p->waiting;
        p->waiting = (struct buffer)BUFFER_INIT;
        p->has_waiting = p->is_copy = false;
    }
    worker_unlock(&p->worker);
    if (is_new)
        report(p, positions_file_write(&p->file, buffer_slice(&p->table)));
    return is_new;
}

static void *run(void *context)
{
    struct positions *p = context;
    int64_t sync_at_ns = NEVER_NS, renew_at_ns = NEVER_NS;
    for (bool goes_on = true; goes_on;) {
        if (take(p, ns_min(sync_at_ns, renew_at_ns), renew_at_ns != NEVER_NS, &goes_on))
            sync_at_ns = ns_min(sync_at_ns, clock_now_ns() + ms_to_ns(SYNC_MS));
        if (p->has_log_grown)
            renew_at_ns = ns_min(renew_at_ns, clock_now_ns() + ms_to_ns(RENEW_MS));
        if (!goes_on || clock_now_ns() >= renew_at_ns) {
            sync_at_ns = renew(p) ? NEVER_NS : 0;
            renew_at_ns = NEVER_NS;
        }
        if (clock_now_ns() >= sync_at_ns) {
            report(p, positions_file_sync(&p->file));
            sync_at_ns = NEVER_NS;
        }
    }
    return NULL;
}

enum store_result positions_open(const char *directory, uint64_t incarnation, struct buffer *table,
                                 bool *ret_copied, struct positions **ret, char *why,
                                 size_t why_bytes)
{
    struct positions *p = check_calloc(1, sizeof *p);
    enum store_result result =
        positions_file_open(&p->file, directory, incarnation, table, ret_copied, why, why_bytes);
    p->directory = directory;
    p->is_copy = *ret_copied;
    buffer_put(&p->table, table->data, table->length);
    if (result == STORE_OK)
        (void)renew(p);
    if (result == STORE_FULL)
        result = STORE_OK; /* a member with a full disk still serves */
    if (result == STORE_OK && !worker_start(&p->worker, "coordd-position", run, p)) {
        (void)snprintf(why, why_bytes, "cannot start a thread");
        result = STORE_NO_DESCRIPTORS;
    }
    if (result == STORE_OK) {
        *ret = p;
        return result;
    }
    positions_file_close(&p->file);
    buffer_release(&p->table);
    free(p);
    return result;
}

void positions_save(struct positions *p, struct slice table)
{
    worker_lock(&p->worker);
    buffer_clear(&p->waiting);
    buffer_put(&p->waiting, table.data, table.length);
    p->has_waiting = true;
    worker_rouse(&p->worker);
    worker_unlock(&p->worker);
}

void positions_note_write(struct positions *p)
{
    if (p == NULL || atomic_exchange(&p->has_log_grown, true))
        return;
    worker_lock(&p->worker);
    worker_rouse(&p->worker);
    worker_unlock(&p->worker);
}

void positions_close(struct positions *p)
{
    if (p == NULL)
        return;
    worker_end(&p->worker);
    positions_file_close(&p->file);
    buffer_release(&p->table);
    free(p);
}
