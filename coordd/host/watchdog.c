/* watchdog.c - see watchdog.h. */
#define _GNU_SOURCE
#include "coordd/host/watchdog.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "coordd/os/log.h"
#include "coordd/os/pending_io.h"
#include "coordd/os/scope.h"
#include "coordd/os/worker.h"
#include "libcoord/base/check.h"

enum {
    TICK_MS = 500,
    WARNING_MS = 2000,
    SHUTDOWN_TIMEOUT_MS = 5000,
    /* The fsync of a large checkpoint is slow on a healthy disk: allow for 4 MiB/s. */
    ALLOWANCE_MS_PER_MIB = 250,
};

struct observation {
    uint64_t id, waited_ms;
    uint64_t backlog_mib; /* the largest backlog seen during this operation */
    bool warned;
};

struct watchdog {
    struct watchdog_options options;
    struct observation seen[PENDING_IO_MAX];
    struct worker worker; /* its mutex guards the next field */
    bool shutting_down;
};

/* Returns whether SIGTERM or SIGINT is pending. The main thread handles no signal while it loads
 * the directory. */
static bool is_stop_pending(void)
{
    sigset_t set;
    return sigpending(&set) == 0 &&
           (sigismember(&set, SIGTERM) == 1 || sigismember(&set, SIGINT) == 1);
}

static bool is_hung(const struct watchdog *w, uint64_t waited_ms, uint64_t allowance_ms)
{
    if (w->options.timeout_ms != 0 && waited_ms >= w->options.timeout_ms + allowance_ms)
        return true;
    return waited_ms >= SHUTDOWN_TIMEOUT_MS + allowance_ms &&
           (w->shutting_down || is_stop_pending());
}

/* Returns the size of all pending operations. They share one disk, so an fsync of the log can wait
 * behind that of a checkpoint. */
static uint64_t pending_mib(void)
{
    uint64_t sum = 0;
    for (uint32_t slot = 0; slot < PENDING_IO_MAX; slot++)
        sum += pending_io_at(&scope_current()->io, slot).size_mib;
    return sum;
}

/* Adds one tick to an operation's wait, and logs it if it is slow. Returns true if it has timed
 * out. */
static bool observe(const struct watchdog *w, struct observation *o, struct pending_io io)
{
    if (io.id == 0 || io.id != o->id) {
        if (o->warned)
            LOG_INFO("disk", log_text("text", "the disk is responding again"),
                     log_number("waited_ms", o->waited_ms));
        *o = (struct observation){.id = io.id, .backlog_mib = io.size_mib};
        return false;
    }
    uint64_t backlog_mib = pending_mib();
    if (backlog_mib > o->backlog_mib)
        o->backlog_mib = backlog_mib;
    uint64_t allowance_ms = o->backlog_mib * ALLOWANCE_MS_PER_MIB;
    o->waited_ms += TICK_MS;
    bool hung = is_hung(w, o->waited_ms, allowance_ms);
    if (!hung && (o->warned || o->waited_ms < WARNING_MS + allowance_ms))
        return false;
    char text[128] = "the disk is not responding";
    if (hung)
        (void)snprintf(text, sizeof text,
                       "the disk is hung: %s; restart the server when the disk responds",
                       w->options.consequence);
    const struct log_field fields[] = {
        log_text("text", text), log_text("dir", w->options.directory),
        log_text("operation", io.name), log_number("waited_ms", o->waited_ms)};
    log_write(hung ? LOG_LEVEL_ERROR : LOG_LEVEL_WARNING, "disk", fields,
              sizeof fields / sizeof fields[0]);
    o->warned = true;
    return hung;
}

static void *run(void *watchdog)
{
    struct watchdog *w = watchdog;
    bool hung = false;
    worker_lock(&w->worker);
    while (!hung && !w->worker.stopping && !worker_wait_ms(&w->worker, TICK_MS)) {
        for (uint32_t slot = 0; slot < PENDING_IO_MAX && !hung; slot++)
            hung = observe(w, &w->seen[slot], pending_io_at(&scope_current()->io, slot));
    }
    worker_unlock(&w->worker);
    if (hung)
        w->options.hung(w->options.context);
    return NULL;
}

struct watchdog *watchdog_new(const struct watchdog_options *options)
{
    struct watchdog *w = check_calloc(1, sizeof *w);
    w->options = *options;
    if (worker_start(&w->worker, "coordd-watchdog", run, w))
        return w;
    free(w);
    return NULL;
}

void watchdog_shorten(struct watchdog *w)
{
    worker_lock(&w->worker);
    w->shutting_down = true;
    worker_unlock(&w->worker);
}

void watchdog_free(struct watchdog *w)
{
    if (w != NULL)
        worker_end(&w->worker);
    free(w);
}
