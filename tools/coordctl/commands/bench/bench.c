/* bench.c - bench: measures locks, writes and reads against a running cell.
 *
 * Invariant: every node of a run ends with its session.
 *
 * The run's folder exists for a transient lock. It holds transient locks and an ephemeral node. */
#define _GNU_SOURCE
#include <coord/recipes.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "libcoord/base/check.h"
#include "tools/common/memory.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/commands/bench/load.h"

enum { RATE_DEFAULT = 50, RATE_MAX = 1000000, WORKERS_DEFAULT = 4, EXIT_SIGNAL_BASE = 128 };

static const struct option_row option_duration = {
    .name = "duration",
    .kind = OPTION_DURATION,
    .argument = "DURATION",
    .help = "time for each kind of operation, 100ms to 5m (default 3s)",
    .minimum_ms = 100,
    .maximum_ms = 300000, /* bounds the memory for the latencies */
    .default_ms = 3000};
static const struct option_row option_rate = {
    .name = "rate",
    .kind = OPTION_NUMBER,
    .argument = "N",
    .help = "start at most N operations a second (default 50)"};
static const struct option_row option_unlimited = {
    .name = "unlimited",
    .kind = OPTION_SWITCH,
    .excludes = "rate",
    .help = "run as fast as the cell answers; this slows other clients"};
static const struct option_row option_workers = {
    .name = "workers",
    .kind = OPTION_NUMBER,
    .argument = "N",
    .help = "operations in flight, at most 256 (default 4)"};

static const char *check(const struct arguments *a)
{
    if (option_number(a, &option_workers) > LOAD_WORKERS_MAX)
        return "--workers: at most 256";
    if (a->operands_count > 0 && a->operands[0][0] == '\0')
        return "PATH: is empty";
    return option_number(a, &option_rate) > RATE_MAX ? "--rate: at most 1000000" : NULL;
}

static uint64_t number_or(const struct arguments *a, const struct option_row *row, uint64_t usual)
{
    return option_number(a, row) != 0 ? option_number(a, row) : usual;
}

/* ---- the results ---- */

static void print_json(const struct load *load, const struct load_result *results)
{
    cJSON *object = cJSON_CreateObject();
    json_add_u64(object, "duration_ms", (uint64_t)load->duration_ms);
    json_add_u64(object, "workers", load->workers_count);
    json_add_u64(object, "rate", load->rate);
    for (size_t kind = 0; kind < LOAD_KINDS_COUNT; kind++) {
        const struct load_result *r = &results[kind];
        cJSON *item = cJSON_AddObjectToObject(object, load_words[kind]);
        json_add_u64(item, "ops", r->count);
        cJSON_AddNumberToObject(item, "ops_per_s", r->per_second);
        json_add_u64(item, "p50_us", r->latency.p50_us);
        json_add_u64(item, "p90_us", r->latency.p90_us);
        json_add_u64(item, "p99_us", r->latency.p99_us);
        json_add_u64(item, "max_us", r->latency.max_us);
    }
    json_finish(object, false, stdout);
}

static void add_time(struct table *t, uint32_t us)
{
    table_add(t, "%.2fms", us / 1000.0);
}

static void print_table(const struct load_result *results)
{
    static const char *const titles[] = {"OPERATION", "COUNT", "RATE", "P50", "P90", "P99", "MAX"};
    struct table t;
    table_begin(&t, titles, sizeof(titles) / sizeof(titles[0]));
    for (size_t kind = 0; kind < LOAD_KINDS_COUNT; kind++) {
        const struct load_result *r = &results[kind];
        table_add(&t, "%s", load_words[kind]);
        table_add_number(&t, r->count, true);
        table_add(&t, "%.1f/s", r->per_second);
        add_time(&t, r->latency.p50_us);
        add_time(&t, r->latency.p90_us);
        add_time(&t, r->latency.p99_us);
        add_time(&t, r->latency.max_us);
    }
    table_print(&t, stdout);
    table_release(&t);
}

/* ---- the run ---- */

static char *new_folder(const char *parent)
{
    uint64_t random;
    char name[sizeof("coordctl-bench-0123456789abcdef")];
    CHECK(getrandom(&random, sizeof(random), 0) == (ssize_t)sizeof(random));
    snprintf(name, sizeof(name), "coordctl-bench-%016" PRIx64, random);
    return memory_join(parent, parent[strlen(parent) - 1] == '/' ? "" : "/", name);
}

static coord_error make_nodes(const struct load *load, coord_lock **lock)
{
    coord_lock_options transient = COORD_LOCK_OPTIONS_INIT;
    coord_write_options ephemeral = COORD_WRITE_OPTIONS_INIT;
    transient.transient = true;
    ephemeral.flags = COORD_EPHEMERAL;
    coord_error error =
        coord_lock_path(load->session, load->folder, &transient, load->deadline_ms, lock);
    if (error != COORD_OK)
        return error;
    return coord_create(load->session, load->node, NULL, 0, &ephemeral, load->deadline_ms, NULL);
}

static int measure(struct cell *cell, const struct arguments *a, const struct load *load)
{
    struct load_result results[LOAD_KINDS_COUNT];
    for (enum load_kind kind = 0; kind < LOAD_KINDS_COUNT; kind++) {
        const struct load_result *r = &results[kind];
        results[kind] = load_run(load, kind);
        if (r->signal_number != 0)
            return EXIT_SIGNAL_BASE + r->signal_number;
        if (r->error != COORD_OK)
            return cell_refused_with(cell, load_words[kind], r->error, r->detail.text);
    }
    if (a->format == OUTPUT_JSON)
        print_json(load, results);
    else
        print_table(results);
    return EXIT_DONE;
}

static int bench(struct cell *cell, const struct arguments *a)
{
    int code = cell_need_holding_session(cell, /* witnessed */ true);
    if (code != EXIT_DONE)
        return code;
    const char *parent = a->operands_count > 0 ? a->operands[0] : "/";
    char *folder = new_folder(parent), *node = memory_join(folder, "/", "value");
    const struct load load = {
        .session = cell->session,
        .folder = folder,
        .node = node,
        .workers_count = (uint32_t)number_or(a, &option_workers, WORKERS_DEFAULT),
        .rate = option_is_set(a, &option_unlimited) ? 0 : number_or(a, &option_rate, RATE_DEFAULT),
        .duration_ms = option_ms(a, &option_duration),
        .deadline_ms = a->deadline_ms};
    coord_lock *lock = NULL;
    coord_error error = make_nodes(&load, &lock);
    code = error == COORD_OK ? measure(cell, a, &load) : cell_refused(cell, parent, error);
    /* The session ends first: a folder that still has a child at its unlock becomes permanent. */
    cell_end_session(cell);
    if (lock != NULL)
        (void)coord_unlock(lock, 0);
    free(node);
    free(folder);
    return code;
}

static const struct command rows[] = {
    {.name = "bench",
     .summary = "measure how fast the cell serves locks, writes and reads",
     .details = "Measures a lock with its release, a write and a read, one kind after the\n"
                "other. The default load is light enough for a cell in production. It works in\n"
                "a new node below PATH (default /), where it needs the right to write. Its\n"
                "nodes end with its session, even if it is killed.\n",
     .example = "bench --duration 1s /app",
     .form = {.operands = "[PATH]",
              .operands_max = 1,
              .options = {&option_duration, &option_rate, &option_unlimited, &option_workers},
              .check = check},
     .holds = true,
     .run = bench},
};

const struct topic topic_bench = TOPIC("Cell", rows);
