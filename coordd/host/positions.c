/* positions.c - see positions.h. */
#include "coordd/host/positions.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "coordd/os/worker.h"
#include "coordd/storage/positions_file.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum { SYNC_MS = 1000 }; /* delay of a sync, because the log's own syncs share the disk */

struct positions {
    struct positions_file file; /* while the thread runs, only it changes this and the next */
    int error_told;
    struct worker worker;
    struct buffer waiting; /* guarded by the worker's mutex; empty: nothing is new */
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

/* Waits for a new table, for until_ns or for the stop. Returns false when the thread must end. */
static bool take(struct positions *p, int64_t until_ns, struct buffer *table)
{
    worker_lock(&p->worker);
    if (p->waiting.length == 0 && !p->worker.stopping) {
        if (until_ns == NEVER_NS)
            worker_wait(&p->worker);
        else
            (void)worker_wait_ms(&p->worker, ns_max(until_ns - clock_now_ns(), 0) / NS_PER_MS + 1);
    }
    bool goes_on = !p->worker.stopping;
    *table = p->waiting;
    p->waiting = (struct buffer)BUFFER_INIT;
    worker_unlock(&p->worker);
    return goes_on;
}

static void *run(void *context)
{
    struct positions *p = context;
    int64_t sync_at_ns = NEVER_NS;
    for (bool goes_on = true; goes_on;) {
        struct buffer table;
        goes_on = take(p, sync_at_ns, &table);
        if (table.length > 0) {
            report(p, positions_file_write(&p->file, buffer_slice(&table)));
            sync_at_ns = ns_min(sync_at_ns, clock_now_ns() + ms_to_ns(SYNC_MS));
        }
        buffer_release(&table);
        if (!goes_on || clock_now_ns() >= sync_at_ns) {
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
    free(p);
    return result;
}

void positions_save(struct positions *p, struct slice table)
{
    worker_lock(&p->worker);
    buffer_clear(&p->waiting);
    buffer_put(&p->waiting, table.data, table.length);
    worker_rouse(&p->worker);
    worker_unlock(&p->worker);
}

void positions_close(struct positions *p)
{
    if (p == NULL)
        return;
    worker_end(&p->worker);
    positions_file_close(&p->file);
    free(p);
}
