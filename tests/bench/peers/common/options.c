/* options.c - the command line of a peer's load generator. */
#define _GNU_SOURCE
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/bench/peers/common/peer.h"

struct peer_options peer = {.placement = "spread"};

static void take(int option, const char *name)
{
    switch (option) {
    case 'e':
        options.endpoints = optarg;
        break;
    case 'p':
        peer.pids = optarg;
        break;
    case 'a':
        peer.placement = option_word(name, optarg);
        break;
    case 'k':
        peer.has_keys = true;
        break;
    case 'L':
        peer.cell_leader = (uint32_t)option_number(name, optarg, SERVERS_MAX);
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
        options.clients = (uint32_t)option_number(name, optarg, LINKS_MAX);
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
    case 'r':
        options.restart = optarg;
        break;
    case 'm':
        options.medium = option_word(name, optarg);
        break;
    case 'n':
        options.repetition = (uint32_t)option_number(name, optarg, 1e6);
        break;
    default:
        options.endpoints = NULL; /* peer_start() complains */
    }
}

const char *peer_start(int argc, char **argv)
{
    static const struct option known[] = {
        {"endpoints", required_argument, NULL, 'e'}, {"pids", required_argument, NULL, 'p'},
        {"placement", required_argument, NULL, 'a'}, {"cell-leader", required_argument, NULL, 'L'},
        {"warmup", required_argument, NULL, 'w'},    {"seconds", required_argument, NULL, 's'},
        {"count", required_argument, NULL, 'c'},     {"clients", required_argument, NULL, 'l'},
        {"inflight", required_argument, NULL, 'i'},  {"bytes", required_argument, NULL, 'b'},
        {"details", no_argument, NULL, 'd'},         {"restart", required_argument, NULL, 'r'},
        {"medium", required_argument, NULL, 'm'},    {"rep", required_argument, NULL, 'n'},
        {"has-keys", no_argument, NULL, 'k'},        {NULL, 0, NULL, 0},
    };
    int option, index = 0;
    while ((option = getopt_long(argc, argv, "", known, &index)) != -1)
        take(option, known[index].name);
    if (optind + 1 != argc || options.endpoints == NULL || peer.pids == NULL) {
        fprintf(stderr,
                "Usage: %s --endpoints LIST --pids DIR [OPTION...] WORKLOAD\n"
                "The other options are those of coord-bench, and --placement leader, follower or "
                "spread.\nWith --cell-leader N, the endpoints are relays of a cell that N leads.\n"
                "With --has-keys, an earlier run has made the keys.\n",
                argv[0]);
        exit(2);
    }
    options.arguments = argv;
    if (options.clients == 0 || options.inflight < options.clients)
        die("--clients and --inflight: one operation for each connection, or more");
    (void)signal(SIGPIPE, SIG_IGN);
    value_fill();
    return argv[optind];
}
