/* failover.c - the leader is killed between two writes; how long until the next one
 * is acknowledged to a client that knows all servers. */
#define _GNU_SOURCE
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "tests/bench/peers/zookeeper/load.h"

enum { WRITTEN_MS = 60000 };

/* Tries the servers in turn. */
static void reconnect(struct conn *c, uint64_t began_ns)
{
    for (;;) {
        if (c->fd >= 0)
            (void)close(c->fd);
        c->server = c->server % servers_count() + 1;
        if (conn_try_open(c))
            return;
        if (clock_ns() - began_ns > (uint64_t)WRITTEN_MS * NS_PER_MS)
            die("no write after a kill");
        sleep_ms(AGAIN_MS);
    }
}

static void write_once(struct conn *c, const char *path)
{
    uint64_t began = clock_ns();
    struct reply r;
    for (ask_set(c, path); !conn_try_reply(c, &r) || r.error != 0; ask_set(c, path))
        reconnect(c, began);
    timeline_add(clock_ns());
}

static void write_on(struct conn *c, const char *path)
{
    uint64_t until = clock_ns() + (uint64_t)within_seconds(WRITING_MS) * NS_PER_MS;
    while (clock_ns() < until)
        write_once(c, path);
}

static uint64_t kill_leader(struct conn *c, const char *path, uint32_t quiet_ms)
{
    uint32_t leader = server_leading();
    int pid = server_pid(leader);
    process_named(pid, peer.cell_leader != 0 ? "coordd" : "java");
    timeline_start();
    write_on(c, path);
    sleep_ms(quiet_ms);
    uint64_t began = clock_ns();
    if (kill(pid, SIGKILL) != 0)
        die("kill: %s", strerror(errno));
    timeline_kill(began);
    write_once(c, path);
    uint64_t took = clock_ns() - began;
    if (options.details)
        write_on(c, path);
    server_restart(leader);
    sleep_ms(within_seconds(RESTARTED_MS));
    return took;
}

static void kill_leaders(bool idle)
{
    struct samples all = {.us = NULL};
    uint32_t count = count_or(KILLS_COUNT);
    char path[32];
    if (options.restart == NULL)
        die("--restart says how a killed server is started again");
    key_path(0, path);
    links_open(1);
    node_make(conns, path);
    for (uint32_t i = 0; i < count; i++) {
        uint64_t took =
            kill_leader(conns, path, idle ? QUIET_MS + phase_ms(QUIET_SPREAD_MS, i, count) : 0);
        samples_add(&all, took);
        report("%s%.1f", i == 0 ? "\"each_ms\":[" : ",", (double)took / NS_PER_MS);
    }
    report("],\"ops\":%u,", count);
    if (options.details)
        report_timelines();
    report_shape(1, 1);
    report_latencies("", &all);
    samples_release(&all);
    conn_close(conns);
}

void failover(void)
{
    kill_leaders(false);
}

void failover_idle(void)
{
    kill_leaders(true);
}
