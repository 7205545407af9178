/* main.c - runs one workload, with the shape that coord-bench has, against another service
 * whose servers run on this machine. ../build builds it. */
#include <stdlib.h>
#include <string.h>

#include "tests/bench/peers/common/peer.h"

/* The workloads whose names start with "write-", "read-" or "stale-read-". */
static bool run_flow(enum operation what, const char *shape)
{
    if (strcmp(shape, "latency") == 0)
        one_by_one(what, count_or(LATENCY_COUNT), 0);
    else if (strcmp(shape, "after-pause") == 0)
        one_by_one(what, count_or(PAUSES_COUNT), PAUSE_MS);
    else if (strcmp(shape, "throughput") == 0)
        many(what, options.clients, options.inflight);
    else if (strcmp(shape, "throughput-1000") == 0)
        many(what, 10, 1000);
    else if (strcmp(shape, "throughput-100x1") == 0)
        many(what, 100, 100);
    else if (what == WRITE && strcmp(shape, "beside-readers") == 0)
        beside_readers();
    else if (what == WRITE && strcmp(shape, "keys") == 0)
        make_keys(count_or(STEADY_KEYS));
    else if (what == WRITE && strcmp(shape, "steady-10") == 0)
        steady(10);
    else if (what == WRITE && strcmp(shape, "steady-100") == 0)
        steady(100);
    else if (what == WRITE && strcmp(shape, "steady-3000") == 0)
        steady(3000);
    else if (what == WRITE && strcmp(shape, "steady-10000") == 0)
        steady(10000);
    else
        return false;
    return true;
}

/* Returns false if there is no such workload. */
static bool run(const char *name)
{
    static const char *const prefixes[] = {
        [WRITE] = "write-", [READ] = "read-", [READ_STALE] = "stale-read-"};
    for (enum operation what = WRITE; what <= READ_STALE; what++)
        if (strncmp(name, prefixes[what], strlen(prefixes[what])) == 0)
            return run_flow(what, name + strlen(prefixes[what]));
    for (const struct own_workload *w = own_workloads; w->name != NULL; w++)
        if (strcmp(name, w->name) == 0) {
            w->run();
            return true;
        }
    if (strcmp(name, "rss-100k") == 0)
        make_nodes(count_or(NODES_100K));
    else if (strcmp(name, "mixed-throughput") == 0)
        alternating();
    else if (strcmp(name, "leader") == 0)
        report("\"leader\":%u,", server_leading());
    else if (strcmp(name, "rss") == 0)
        servers_report_rss();
    else
        return false;
    return true;
}

int main(int argc, char **argv)
{
    const char *name = peer_start(argc, argv);
    if (strcmp(name, "warmup") == 0)
        warm_up();
    else if (strcmp(name, "fill") == 0)
        fill();
    else if (run(name))
        report_end(service_name, name, peer.placement);
    else
        die("there is no workload %s", name);
    return EXIT_SUCCESS;
}
