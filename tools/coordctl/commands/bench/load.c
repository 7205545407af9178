/* load.c - see load.h. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/bench/load.h"

#include <coord/recipes.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#include "libcoord/base/check.h"
#include "libcoord/base/units.h"
#include "libcoord/progress/progress.h"
#include "tools/coordctl/cli/signals.h"

enum { PROGRESS_STEP_MS = 100 };

const char *const load_words[LOAD_KINDS_COUNT] = {"lock", "write", "read"};

struct phase {
    const struct load *load;
    enum load_kind kind;
    int64_t began_ns, end_ns;

    pthread_mutex_t mutex; /* guards the rest */
    pthread_cond_t stopped;
    bool is_stopped;
    uint32_t running_count;
    uint64_t started_count;
    int64_t next_ns; /* the earliest start of the next operation */
    struct samples latencies;
    struct load_result result;
};

static int64_t monotonic_ns(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * NS_PER_S + t.tv_nsec;
}

/* ---- the operations ---- */

static coord_error lock_and_unlock(const struct load *load, uint64_t number)
{
    coord_lock_options options = COORD_LOCK_OPTIONS_INIT;
    coord_lock *lock;
    char *path;
    options.transient = true;
    CHECK(asprintf(&path, "%s/%" PRIu64, load->folder, number) > 0);
    coord_error error = coord_lock_path(load->session, path, &options, load->deadline_ms, &lock);
    free(path);
    return error == COORD_OK ? coord_unlock(lock, load->deadline_ms) : error;
}

static coord_error write_node(const struct load *load, uint64_t number)
{
    char value[LOAD_VALUE_BYTES + 1];
    snprintf(value, sizeof(value), "%0*" PRIu64, LOAD_VALUE_BYTES, number);
    return coord_set(load->session, load->node, value, LOAD_VALUE_BYTES, NULL, load->deadline_ms,
                     NULL);
}

static coord_error read_node(const struct load *load, uint64_t number)
{
    (void)number;
    void *content = NULL;
    size_t length;
    coord_error error =
        coord_get(load->session, load->node, load->deadline_ms, &content, &length, NULL);
    coord_free(content);
    return error;
}

static coord_error (*const operations[LOAD_KINDS_COUNT])(const struct load *, uint64_t) = {
    [LOAD_LOCK] = lock_and_unlock, [LOAD_WRITE] = write_node, [LOAD_READ] = read_node};

/* ---- the workers; these functions hold the mutex except while they wait ---- */

static void stop(struct phase *p, coord_error error, const char *detail)
{
    if (p->is_stopped)
        return;
    p->is_stopped = true;
    p->result.error = error;
    problem_set(&p->result.detail, "%s", detail);
    pthread_cond_broadcast(&p->stopped);
    coord_session_interrupt(p->load->session);
}

/* Waits for the start of the next operation, or returns false at the end. Time that a slow cell has
 * lost is not made up, because a burst would slow it further. */
static bool await_turn(struct phase *p)
{
    int64_t due_ns = ns_max(p->next_ns, monotonic_ns());
    struct timespec due = {.tv_sec = due_ns / NS_PER_S, .tv_nsec = due_ns % NS_PER_S};
    if (due_ns >= p->end_ns && p->started_count > 0)
        return false;
    if (p->load->rate != 0)
        p->next_ns = due_ns + (int64_t)((uint64_t)NS_PER_S / p->load->rate);
    while (!p->is_stopped && monotonic_ns() < due_ns)
        (void)pthread_cond_clockwait(&p->stopped, &p->mutex, CLOCK_MONOTONIC, &due);
    return !p->is_stopped;
}

static void *work(void *context)
{
    struct phase *p = context;
    pthread_mutex_lock(&p->mutex);
    while (await_turn(p)) {
        uint64_t number = p->started_count++;
        pthread_mutex_unlock(&p->mutex);
        int64_t began_ns = monotonic_ns();
        coord_error error = operations[p->kind](p->load, number);
        int64_t took_ns = monotonic_ns() - began_ns;
        pthread_mutex_lock(&p->mutex);
        if (error == COORD_OK)
            samples_add(&p->latencies, (uint64_t)took_ns);
        else
            stop(p, error, coord_error_detail());
    }
    p->running_count--;
    pthread_mutex_unlock(&p->mutex);
    signals_wake();
    return NULL;
}

/* Shows the progress and takes signals until all workers have ended. */
static void supervise(struct phase *p)
{
    struct progress progress;
    progress_begin(&progress, load_words[p->kind], PROGRESS_MS);
    while (p->running_count > 0) {
        pthread_mutex_unlock(&p->mutex);
        int number = signals_wait(PROGRESS_STEP_MS);
        int64_t done_ms = (ns_min(monotonic_ns(), p->end_ns) - p->began_ns) / NS_PER_MS;
        progress_update(&progress, (uint64_t)done_ms, (uint64_t)p->load->duration_ms);
        pthread_mutex_lock(&p->mutex);
        if (signals_is_end(number)) {
            p->result.signal_number = number;
            stop(p, COORD_ERR_CANCELLED, "");
        }
    }
    if (!p->is_stopped)
        progress_update(&progress, progress.total, progress.total);
    progress_end(&progress);
}

struct load_result load_run(const struct load *load, enum load_kind kind)
{
    struct phase p = {.load = load,
                      .kind = kind,
                      .mutex = PTHREAD_MUTEX_INITIALIZER,
                      .stopped = PTHREAD_COND_INITIALIZER};
    pthread_t threads[LOAD_WORKERS_MAX];
    uint32_t count = 0;
    CHECK(load->workers_count <= LOAD_WORKERS_MAX);
    pthread_mutex_lock(&p.mutex);
    while (count < load->workers_count && pthread_create(&threads[count], NULL, work, &p) == 0)
        count++;
    if (count < load->workers_count)
        stop(&p, COORD_ERR_INVALID, "--workers: this system cannot start so many threads");
    p.running_count = count;
    p.began_ns = monotonic_ns();
    p.end_ns = p.began_ns + load->duration_ms * NS_PER_MS;
    supervise(&p);
    pthread_mutex_unlock(&p.mutex);
    int64_t took_ns = ns_max(monotonic_ns(), ns_max(p.end_ns, p.next_ns)) - p.began_ns;
    while (count > 0)
        pthread_join(threads[--count], NULL);
    coord_session_resume(load->session);
    if (!p.is_stopped) {
        p.result.count = p.latencies.count;
        p.result.per_second = (double)p.latencies.count * NS_PER_S / (double)took_ns;
        p.result.latency = samples_percentiles(&p.latencies);
    }
    samples_release(&p.latencies);
    return p.result;
}
