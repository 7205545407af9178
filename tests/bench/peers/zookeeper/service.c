/* service.c - ZooKeeper's own workloads, and which server leads. */
#define _GNU_SOURCE
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/bench/peers/zookeeper/load.h"

const char service_name[] = "zookeeper";

const struct own_workload own_workloads[] = {
    {"lock-cycle", lock_cycle},
    {"lock-contended", lock_contended},
    {"lock-orders", lock_orders},
    {"lock-orders-16", lock_orders_16},
    {"holder-killed", lock_holder_killed},
    {HOLDER_WORKLOAD, lock_hold},
    {"election", election},
    {"election-close", election_close},
    {"failover", failover},
    {"failover-idle", failover_idle},
    {"leader-silent", leader_silent},
    {"watch-fanout", watch_fanout},
    {"watch-value", watch_value},
    {"sessions-2000conns", idle_sessions},
    {NULL, NULL},
};

bool server_leads(uint32_t number)
{
    char answer[4096];
    size_t length = 0;
    ssize_t n = 0;
    int s = server_dial(number);
    if (s < 0)
        return false;
    if (send(s, "srvr", 4, 0) == 4)
        while (length + 1 < sizeof answer &&
               (n = recv(s, answer + length, sizeof answer - 1 - length, 0)) > 0)
            length += (size_t)n;
    (void)close(s);
    answer[length] = '\0';
    return strstr(answer, "Mode: leader") != NULL;
}
