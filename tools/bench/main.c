/* main.c - coord-bench: one workload against a cell whose servers run here. */
#define _GNU_SOURCE
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/bench/bench.h"

static void only_warm_up(void) {}

static const struct workload {
    const char *name;
    void (*run)(void);
    bool untouched; /* what it measures is before any load */
    const char *what;
} workloads[] = {
    {"write-latency", write_latency, false, "1 connection, 2,000 writes one by one"},
    {"write-throughput-1000", write_throughput_1000, false, "10 connections, 100 writes each"},
    {"write-throughput-100x1", write_throughput_100x1, false, "100 connections, 1 write each"},
    {"write-beside-readers", write_beside_readers, false, "1 writer beside 100 stale readers"},
    {"write-keys", write_keys, true, "creates the 200,000 nodes that the next three need"},
    {"write-steady-3000", write_steady_3000, true, "3,000 writes a second, timed from when due"},
    {"write-steady-10000", write_steady_10000, true, "the same with 10,000"},
    {"write-steady-100", write_steady_100, true, "the same with 100"},
    {"write-steady-10", write_steady_10, true, "the same with 10"},
    {"read-latency", read_latency, false, "1 connection, 2,000 reads one by one"},
    {"read-after-pause", read_after_pause, false, "1 connection, 50 reads 47 ms apart"},
    {"cached-read", read_cached, false, "1 connection, 2,000 batches of 1,000 cached reads"},
    {"read-throughput-1000", read_throughput_1000, false, "10 connections, 100 reads each"},
    {"read-throughput-100x1", read_throughput_100x1, false, "100 connections, 1 read each"},
    {"write-throughput", write_throughput, false, "writes, with --clients and --inflight"},
    {"read-throughput", read_throughput, false, "reads, with --clients and --inflight"},
    {"lock-cycle", lock_cycle, false, "acquire and release a free lock, 1,000 times"},
    {"lock-cycle-unwaited", lock_cycle_unwaited, false, "the same, without waiting for a release"},
    {"lock-contended", lock_contended, false, "50 connections in a loop on one lock"},
    {"lock-orders", lock_orders, false, "100 connections, a new transient lock each time"},
    {"lock-orders-16", lock_orders_16, false, "the same with 16 connections"},
    {"holder-killed", lock_holder_killed, true,
     "kill -9 of a holder until the next holds, 5 times"},
    {HOLDER_WORKLOAD, lock_hold, true, "the process that holder-killed starts and kills"},
    {"election", election, false, "10 candidates, 50 changes of leader"},
    {"election-close", election_close, false, "the same; the leader closes its session"},
    {"failover", failover, false, "kill -9 of the leader until the next write, 5 times"},
    {"failover-idle", failover_idle, false, "the same after 1.5 s without a request"},
    {"leader-silent", leader_silent, false, "SIGSTOP of the leader until clients go on, 10 times"},
    {"watch-fanout", watch_fanout, false, "50 writes, 100 connections with 10 watches each"},
    {"watch-fanout-1000conns", watch_fanout_1000conns, false, "1,000 connections, 1 watch each"},
    {"watch-value", watch_value, false, "the same; each event has the new value"},
    {"watch-session", watch_session, false, "200 writes, 1 session with 1,000 watches"},
    {"idle", servers_alone, true, "servers without a client"},
    {"sessions", sessions, true, "2,000 idle sessions, 20 per connection"},
    {"sessions-20000", sessions_20000, true, "20,000 sessions, 20 per connection"},
    {"sessions-2000conns", sessions_2000conns, true, "2,000 sessions, 1 per connection"},
    {"sessions-of-one", sessions_of_one, true, "2,000 sessions of one connection"},
    {"watches", watches_idle, true, "cost of 1,000 idle watches"},
    {"lock-line", lock_line, true, "cost of 1,000 requests waiting for a lock"},
    {"rss-100k", nodes_100k, true, "memory for 100,000 new nodes"},
    {"rss-1m", nodes_1m, true, "memory for 1,000,000 new nodes"},
    {"rss-scattered", nodes_scattered, true, "100,000 new nodes with names in no order"},
    {"rss", servers_report_rss, true, "current memory of the servers"},
    {"fill", fill, true, "--count new nodes of --bytes, with a server down; prints nothing"},
    {"warmup", only_warm_up, false, "load before other workloads; prints nothing"},
};

static void usage(FILE *out)
{
    fputs("Usage: coord-bench --endpoints HOST:PORT,... [OPTION...] WORKLOAD\n\n"
          "Measures a cell whose servers run on this machine; prints one JSON line.\n\n"
          "Workloads:\n",
          out);
    for (size_t i = 0; i < sizeof workloads / sizeof workloads[0]; i++)
        fprintf(out, "  %-22s  %s\n", workloads[i].name, workloads[i].what);
    fputs("  stale-read-...          like read-..., with stale reads\n"
          "\nOptions:\n"
          "  --endpoints LIST  the servers; default $COORD_ENDPOINTS\n"
          "  --warmup S        seconds of load before measuring; default 7\n"
          "  --seconds S       how long a workload without a count runs; default 10\n"
          "  --count N         operations of a workload that counts them\n"
          "  --clients N       connections of write-throughput and read-throughput; default 10\n"
          "  --inflight N      total operations in flight on them; default 1000\n"
          "  --bytes N         of each value of write-latency, read-latency, write-throughput\n"
          "                    and fill; default 100\n"
          "  --details         add a latency histogram and failover timelines\n"
          "  --witness         the holder of holder-killed has a witness\n"
          "  --restart CMD     a shell command that starts server {id} again, and returns\n"
          "  --medium NAME     output label for the storage medium; default disk\n"
          "  --rep N           the repetition; it shifts the moments of kills and stops\n",
          out);
}

static const struct workload *workload_of(const char *name)
{
    for (size_t i = 0; i < sizeof workloads / sizeof workloads[0]; i++)
        if (strcmp(workloads[i].name, name) == 0)
            return &workloads[i];
    die("there is no workload %s", name);
}

static void take(int option, const char *name)
{
    switch (option) {
    case 'e':
        options.endpoints = optarg;
        break;
    case 'w':
        options.warmup_s = option_number(name, optarg, 3600);
        break;
    case 's':
        options.seconds = option_number(name, optarg, 3600);
        break;
    case 'c':
        options.count = (uint32_t)option_number(name, optarg, 1e7);
        break;
    case 'l':
        options.clients = (uint32_t)option_number(name, optarg, CONNECTIONS_MAX);
        break;
    case 'i':
        options.inflight = (uint32_t)option_number(name, optarg, INFLIGHT_MAX);
        break;
    case 'b':
        options.value_bytes = (uint32_t)option_number(name, optarg, VALUE_BYTES_MAX);
        break;
    case 'd':
        options.details = true;
        break;
    case 'W':
        options.witness = true;
        break;
    case 'r':
        options.restart = optarg;
        break;
    case 'm':
        options.medium = option_word(name, optarg);
        break;
    case 'n':
        options.repetition = (uint32_t)option_number(name, optarg, 1e6);
        break;
    case 'h':
        usage(stdout);
        exit(EXIT_SUCCESS);
    default:
        usage(stderr);
        exit(2);
    }
}

int main(int argc, char **argv)
{
    static const struct option known[] = {
        {"endpoints", required_argument, NULL, 'e'},
        {"warmup", required_argument, NULL, 'w'},
        {"seconds", required_argument, NULL, 's'},
        {"count", required_argument, NULL, 'c'},
        {"clients", required_argument, NULL, 'l'},
        {"inflight", required_argument, NULL, 'i'},
        {"bytes", required_argument, NULL, 'b'},
        {"details", no_argument, NULL, 'd'},
        {"witness", no_argument, NULL, 'W'},
        {"restart", required_argument, NULL, 'r'},
        {"medium", required_argument, NULL, 'm'},
        {"rep", required_argument, NULL, 'n'},
        {"help", no_argument, NULL, 'h'},
        {NULL, 0, NULL, 0},
    };
    int option, index = 0;
    coord_guardian_main(argc, argv);
    options.endpoints = getenv("COORD_ENDPOINTS");
    while ((option = getopt_long(argc, argv, "", known, &index)) != -1)
        take(option, known[index].name);
    if (optind + 1 != argc || options.endpoints == NULL) {
        usage(stderr);
        return 2;
    }
    options.stale = strncmp(argv[optind], "stale-read-", strlen("stale-read-")) == 0;
    const struct workload *w = workload_of(argv[optind] + (options.stale ? strlen("stale-") : 0));
    if (options.clients == 0 || options.inflight < options.clients)
        die("--clients must be between 1 and --inflight");
    (void)signal(SIGPIPE, SIG_IGN);
    options.arguments = argv;
    value_fill();
    if (w->run == fill) {
        fill();
        return EXIT_SUCCESS;
    }
    servers_find();
    if (!w->untouched) {
        progress_start("warm-up");
        warm_up(options.warmup_s);
        progress_stop();
    }
    if (w->run != only_warm_up) {
        progress_start(w->name);
        w->run();
        progress_stop();
        servers_report_election();
        report_end("coord", argv[optind], "leader");
    }
    servers_leave();
    return EXIT_SUCCESS;
}
