/* servers.c - the servers: their processes, and which of them leads. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/bench/peers/common/peer.h"

uint32_t servers_count(void)
{
    uint32_t count = 1;
    for (const char *at = options.endpoints; *at != '\0'; at++)
        count += *at == ',';
    return count;
}

int server_pid(uint32_t number)
{
    char path[4096];
    int pid = 0;
    (void)snprintf(path, sizeof path, "%s/%u.pid", peer.pids, number);
    FILE *f = fopen(path, "r");
    if (f == NULL || fscanf(f, "%d", &pid) != 1)
        die("%s has no process", path);
    (void)fclose(f);
    return pid;
}

double servers_cpu_s(void)
{
    uint32_t processes = (peer.cell_leader != 0 ? 2 : 1) * servers_count();
    double total = 0;
    for (uint32_t i = 1; i <= processes; i++)
        total += process_cpu_s(server_pid(i));
    return total;
}

uint64_t servers_rss_kib(void)
{
    uint64_t total = 0;
    for (uint32_t i = 1; i <= servers_count(); i++)
        total += process_rss_kib(server_pid(i));
    return total;
}

void servers_report_rss(void)
{
    report_shape(0, 0);
    report("\"ops\":0,\"server_rss_kib\":%llu,\"rss_each_kib\":[",
           (unsigned long long)servers_rss_kib());
    for (uint32_t i = 1; i <= servers_count(); i++)
        report("%s%llu", i > 1 ? "," : "", (unsigned long long)process_rss_kib(server_pid(i)));
    report("],");
}

/* An endpoint is IPV4:PORT. */
static struct sockaddr_in address_of(uint32_t number)
{
    struct sockaddr_in to = {.sin_family = AF_INET};
    const char *at = options.endpoints;
    char host[INET_ADDRSTRLEN];
    for (uint32_t i = 1; i < number; i++)
        at = strchr(at, ',') + 1;
    size_t length = strcspn(at, ":");
    (void)snprintf(host, sizeof host, "%.*s", (int)length, at);
    if (at[length] != ':' || inet_pton(AF_INET, host, &to.sin_addr) != 1)
        die("endpoint %u is not IPV4:PORT", number);
    to.sin_port = htons((uint16_t)strtoul(at + length + 1, NULL, 10));
    return to;
}

int server_dial(uint32_t number)
{
    struct sockaddr_in to = address_of(number);
    int on = 1, s = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (s < 0 || setsockopt(s, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0)
        die("no socket: is the limit on open files too low?");
    if (connect(s, (struct sockaddr *)&to, sizeof to) == 0)
        return s;
    (void)close(s);
    return -1;
}

uint32_t server_leading(void)
{
    if (peer.cell_leader != 0)
        return peer.cell_leader;
    for (uint32_t waited_ms = 0; waited_ms < PATIENCE_MS; waited_ms += AGAIN_MS) {
        for (uint32_t i = 1; i <= servers_count(); i++)
            if (server_leads(i))
                return i;
        sleep_ms(AGAIN_MS);
    }
    die("nobody leads");
}

uint32_t server_placed(uint32_t link)
{
    static uint32_t leader;
    if (strcmp(peer.placement, "spread") == 0)
        return link % servers_count() + 1;
    if (leader == 0)
        leader = server_leading();
    return strcmp(peer.placement, "leader") == 0 ? leader : leader % servers_count() + 1;
}
