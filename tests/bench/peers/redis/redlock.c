/* redlock.c - redis-load: the workload lock-orders, with Redlock on independent servers.
 *
 * A client sets a key with an expiry on all servers at once. To unlock, it runs a script on each
 * that deletes the key if it still has the client's token. */
#define _GNU_SOURCE
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "tests/bench/peers/common/peer.h"

enum { LEASE_MS = 12000, LINE_BYTES = 256 };

static uint32_t servers;
static int sockets[ORDER_CLIENTS][SERVERS_MAX];

bool server_leads(uint32_t number)
{
    (void)number;
    return false;
}

static void ask_all(uint32_t client, const char *request, const char *expected)
{
    size_t length = strlen(request), expected_length = strlen(expected);
    for (uint32_t i = 0; i < servers; i++)
        if (send(sockets[client][i], request, length, 0) != (ssize_t)length)
            die("a connection was refused or lost");
    for (uint32_t i = 0; i < servers; i++) {
        char reply[LINE_BYTES] = "";
        if (recv(sockets[client][i], reply, expected_length, MSG_WAITALL) <= 0 ||
            strcmp(reply, expected) != 0)
            die("server %u answered \"%s\" to %s", i + 1, reply, request);
    }
}

static void lock_order(uint32_t client, const char *path)
{
    char request[LINE_BYTES];
    unsigned long long token = clock_ns() * ORDER_CLIENTS + client;
    (void)snprintf(request, sizeof request, "SET %s t%llx NX PX %d\r\n", path, token, LEASE_MS);
    ask_all(client, request, "+OK\r\n");
    (void)snprintf(request, sizeof request, "FCALL unlock 1 %s t%llx\r\n", path, token);
    ask_all(client, request, ":1\r\n");
}

int main(int argc, char **argv)
{
    const char *name = peer_start(argc, argv);
    if (strcmp(name, "warmup") == 0)
        options.seconds = options.warmup_s;
    else if (strcmp(name, "lock-orders") != 0)
        die("there is no workload %s", name);
    servers = servers_count();
    for (uint32_t client = 0; client < ORDER_CLIENTS; client++)
        for (uint32_t i = 0; i < servers; i++)
            sockets[client][i] = server_dial(i + 1);
    ask_all(0,
            "FUNCTION LOAD REPLACE \"#!lua name=redlock\\n"
            "redis.register_function('unlock', function(keys, args) "
            "return redis.call('GET', keys[1]) == args[1] and redis.call('DEL', keys[1]) or 0 "
            "end)\"\r\n",
            "$7\r\nredlock\r\n");
    orders_measure(ORDER_CLIENTS, lock_order);
    report_end("redis", name, peer.placement);
    return 0;
}
