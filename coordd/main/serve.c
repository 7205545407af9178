/* serve.c - `coordd serve`: the loop over the hosts, from their start (startup.c) until a signal
 * asks for the end. */
#define _GNU_SOURCE
#include "coordd/main/serve.h"

#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "coordd/host/exit_codes.h"
#include "coordd/main/slow_rounds.h"
#include "coordd/main/supervisor.h"
#include "coordd/main/turns.h"
#include "coordd/metrics/metrics.h"
#include "coordd/os/clock.h"
#include "coordd/os/cpu_wait.h"
#include "coordd/os/log.h"
#include "coordd/os/notify.h"
#include "coordd/os/random.h"
#include "coordd/os/relay.h"
#include "coordd/os/skew.h"
#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "libcoord/progress/progress.h"

_Static_assert((int)PORT_CELLS_MAX <= (int)TURNS_CELLS_MAX, "each cell gets its turn");
enum {
    /* Between two looks for signals and the like. A heartbeat usually falls between the two
     * bounds, so an idle server does not wake up for the look. */
    LOOK_MS_MIN = 80,
    LOOK_MS_MAX = 120,
    FAREWELL_MS = 20,
};

struct serve {
    struct process process;
    struct turns turns;
    struct slow_rounds slow_rounds;
    struct cpu_wait cpu_wait;
    struct progress transfer;
    struct metrics *metrics; /* owned; NULL: off */
};

/* ---- signals ---- */

/* They stay blocked in every thread and are asked for between rounds: no
 * handler, hence no state outside of the struct. What a script runs in the background
 * ignores Ctrl-C, and goes on doing so. */
static sigset_t stop_signals(void)
{
    struct sigaction now;
    sigset_t set;
    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGTERM);
    if (sigaction(SIGINT, NULL, &now) != 0 || now.sa_handler != SIG_IGN)
        (void)sigaddset(&set, SIGINT);
    return set;
}

static bool stop_asked(void)
{
    const struct timespec at_once = {0};
    sigset_t set = stop_signals();
    return sigtimedwait(&set, NULL, &at_once) > 0;
}

/* ---- the loop ---- */

/* Only for `coordd join`: `coordd serve` writes nothing but log lines. */
static void show_transfer(struct serve *s)
{
    struct replica_view view = host_counters(s->process.cells[0].host).view;
    if (view.lost && view.transfer_bytes > 0) {
        progress_update(&s->transfer, view.transfer_bytes, s->process.config->join_state_bytes);
        if (s->transfer.columns > 0)
            (void)fputc('\r', stderr); /* a log line overwrites the bar */
    } else if (!view.lost && s->transfer.shown) {
        progress_update(&s->transfer, view.state_bytes, view.state_bytes);
        progress_end(&s->transfer);
    }
}

static int64_t step_cell(void *context, uint32_t cell, int64_t now_ns)
{
    const struct process_cell *c = &((struct process *)context)->cells[cell];
    seating_step(c->seating, now_ns);
    return host_step(c->host, now_ns);
}

/* Waits for input until until_ns at most, serves it, and then the hosts' deadlines. Returns the
 * time of its end. */
static int64_t run_round(struct serve *s, int64_t until_ns)
{
    struct process *p = &s->process;
    for (uint32_t i = 0; i < p->count; i++)
        until_ns = ns_min(ns_min(until_ns, host_wake_at_ns(p->cells[i].host)),
                          seating_wake_at_ns(p->cells[i].seating));
    port_poll(p->port, s->turns.is_behind ? 0 : ns_min(until_ns, s->cpu_wait.due_ns));
    int64_t now_ns = turns_round(&s->turns, p->count, clock_now_ns(), step_cell, p);
    slow_rounds_count(&s->slow_rounds, port_woke_ns(p->port), now_ns);
    cpu_wait_count(&s->cpu_wait, now_ns);
    if (s->metrics != NULL)
        metrics_count_round(s->metrics, now_ns - port_woke_ns(p->port));
    return now_ns;
}

static void offer_metrics(struct serve *s)
{
    const struct process *p = &s->process;
    struct metrics_source source = {.port = p->port, .tls = p->tls, .cpu_waits = &s->cpu_wait.all};
    for (uint32_t i = 0; i < p->count; i++) {
        if (!cell_is_shown(&p->cells[i]))
            continue;
        source.cells[source.cells_count].host = p->cells[i].host;
        source.cells[source.cells_count++].name = p->cells[i].name;
    }
    metrics_look(s->metrics, &source);
}

static void run(struct serve *s)
{
    struct process *p = &s->process;
    uint64_t seed;
    random_fill(&seed, sizeof seed);
    cpu_wait_init(&s->cpu_wait, seed, clock_now_ns(), clock_thread_ns);
    notify_manager("READY=1");
    while (!stop_asked()) {
        if (p->config->join_address != NULL && p->config->log_style == LOG_STYLE_TEXT)
            show_transfer(s);
        for (uint32_t i = 0; i < p->count; i++)
            host_look(p->cells[i].host);
        keepers_look(p);
        skew_look();
        if (s->metrics != NULL)
            offer_metrics(s);
        int64_t looked_ns = clock_now_ns();
        while (run_round(s, looked_ns + ms_to_ns(LOOK_MS_MAX)) < looked_ns + ms_to_ns(LOOK_MS_MIN))
            continue;
    }
    notify_manager("STOPPING=1");
    LOG_INFO("stopping", log_number("pid", (uint64_t)getpid()));
    /* A leader says that it leads no longer, and that gets a moment to leave. */
    for (uint32_t i = 0; i < p->count; i++)
        host_stop(p->cells[i].host);
    int64_t end_ns = clock_now_ns() + ms_to_ns(FAREWELL_MS);
    while (run_round(s, end_ns) < end_ns)
        continue;
}

/* ---- beginning and end ---- */

/* The transactions under way are finished; nobody hears of them any more. Returns `status`, unless
 * a cell meets a fault meanwhile. */
static int take_apart(struct process *p, int status)
{
    int before[PORT_CELLS_MAX] = {0};
    keepers_stop(p);
    for (uint32_t i = 0; i < p->count && p->cells[i].host != NULL; i++) {
        before[i] = host_fault(p->cells[i].host);
        seating_stop(p->cells[i].seating);
        host_disconnect(p->cells[i].host, "the server is stopping");
    }
    port_stop(p->port);
    process_each(p, cell_close);
    for (uint32_t i = 0; i < p->count && p->cells[i].host != NULL; i++) {
        int fault = host_fault(p->cells[i].host);
        p->has_abandoned |= fault != 0;
        if (status == COORDD_EXIT_OK && fault != before[i])
            status = fault;
    }
    if (p->has_abandoned) { /* its threads may still use all of this */
        relay_flush();
        _exit(status);
    }
    process_release_cells(p);
    port_free(p->port);
    reloader_free(p->reloader);
    tls_free(p->tls);
    free(p->cells);
    free(p->cells_dir);
    (void)close(p->ending_fd);
    return status;
}

/* Each client is a socket: as many as the system lets us have. */
static void raise_file_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
        limit.rlim_cur = limit.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &limit);
    }
}

int serve_run(const struct serve_config *configs, uint32_t count, const struct host_parts *parts)
{
    struct serve s = {
        .process = {.config = configs, .parts = parts, .hosts_mutex = PTHREAD_MUTEX_INITIALIZER},
        .slow_rounds.limit_ns = ms_to_ns(configs->slow_round_ms)};
    /* What core has to say about sockets is said here, in a line of our own. */
    (void)setenv("GRPC_VERBOSITY", "NONE", 0);
    /* glibc would keep all freed small blocks apart, and merge them in one later call. After a mass
     * delete that stalls the network thread. */
    (void)mallopt(M_MXFAST, 0);
    raise_file_limit();
    sigset_t signals = stop_signals();
    CHECK(pthread_sigmask(SIG_BLOCK, &signals, NULL) == 0);
    /* A terminal that is closed, or a supervisor that means "read your settings again", must
     * not end a server. */
    (void)signal(SIGHUP, SIG_IGN);
    progress_begin(&s.transfer, "transfer", PROGRESS_BYTES); /* while stderr is the terminal */
    if (!relay_begin(STDERR_FILENO)) {
        LOG_ERROR("thread", log_text("text", "cannot create a thread or a file descriptor"));
        return COORDD_EXIT_OTHER;
    }
    s.process.cells = check_calloc(PORT_CELLS_MAX, sizeof *s.process.cells);
    s.process.ending_fd = process_is_shared(&s.process) ? eventfd(0, EFD_CLOEXEC) : -1;
    int status = metrics_start(configs, &s.metrics); /* probes are answered during a long load */
    if (status == COORDD_EXIT_OK)
        status = process_start(&s.process, count);
    if (status == COORDD_EXIT_OK)
        run(&s);
    metrics_stop(s.metrics);
    status = take_apart(&s.process, status);
    relay_end();
    return status;
}
