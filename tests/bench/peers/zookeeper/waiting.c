/* waiting.c - watches of one node, and those who do nothing. */
#define _GNU_SOURCE
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "tests/bench/peers/zookeeper/load.h"

enum { TOLD_MS = 60000, SETTLE_MS = 5000, STEP_MS = 20, READY_MAX = 256 };

static const char watched[] = "/bench/watched";

/* A watch is good for one event, so all are set again before each write. The server keeps one
 * watch per session and node; it stands for all watches of that connection. */
static void arm(uint32_t clients)
{
    for (uint32_t i = 0; i < clients; i++) {
        conns[i].events = 0;
        ask_get(&conns[i], watched, true);
        link_flush(i);
    }
    for (uint32_t i = 0; i < clients; i++)
        (void)conn_reply(&conns[i], 0);
}

struct moments {
    uint64_t began_ns, answered_ns, told_ns;
};

/* An event has no value. A watcher that needs it reads it, and so sets its watch again. */
static bool is_told(uint32_t link, bool with_value)
{
    struct conn *c = &conns[link];
    struct reply r;
    if (wire_reply(c, &r)) {
        if (r.error != 0 || reply_number(&r) != options.value_bytes ||
            memcmp(r.at, value, options.value_bytes) != 0)
            die("a watcher did not read the new value");
        return true;
    }
    if (c->events == 0)
        return false;
    c->events = 0;
    if (with_value) {
        ask_get(c, watched, true);
        link_flush(link);
    }
    return !with_value;
}

/* The connection after the watchers writes. */
static struct moments write_watched(int poller, uint32_t clients, bool with_value)
{
    struct epoll_event ready[READY_MAX];
    struct moments m = {.began_ns = clock_ns()};
    ask_set(&conns[clients], watched);
    link_flush(clients);
    for (uint32_t told = 0; m.answered_ns == 0 || m.told_ns == 0;) {
        int count = epoll_wait(poller, ready, READY_MAX, STEP_MS);
        for (int i = 0; i < count; i++) {
            uint32_t link = ready[i].data.u32;
            struct reply r;
            if (!wire_receive(&conns[link]))
                die("a connection was lost");
            if (link < clients)
                told += is_told(link, with_value);
            else if (wire_reply(&conns[link], &r))
                m.answered_ns = clock_ns();
            if (told == clients && m.told_ns == 0)
                m.told_ns = clock_ns();
        }
        for (uint32_t i = 0; count == 0 && i < servers_count(); i++)
            link_nudge(i);
        if (clock_ns() - m.began_ns > (uint64_t)TOLD_MS * NS_PER_MS)
            die("%u of %u connections got the event", told, clients);
    }
    return m;
}

static void fan_out(uint32_t clients, bool with_value)
{
    struct samples issued = {.us = NULL}, acknowledged = {.us = NULL};
    uint32_t writes = count_or(FANOUT_WRITES_COUNT);
    int poller = epoll_create1(EPOLL_CLOEXEC);
    links_open(clients + 1);
    node_make(conns, watched);
    for (uint32_t i = 0; i < clients && i < servers_count(); i++) { /* a follower may lack it yet */
        ask_sync(&conns[i], watched);
        link_flush(i);
        (void)conn_reply(&conns[i], 0);
    }
    for (uint32_t i = 0; i <= clients; i++) {
        struct epoll_event event = {.events = EPOLLIN, .data.u32 = i};
        if (epoll_ctl(poller, EPOLL_CTL_ADD, conns[i].fd, &event) != 0)
            die("cannot poll a connection");
    }
    meter_start();
    for (uint32_t i = 0; i < writes; i++) {
        if (i == 0 || !with_value)
            arm(clients);
        value[0] ^= 1;
        sleep_ms(FANOUT_PAUSE_MS);
        struct moments m = write_watched(poller, clients, with_value);
        samples_add(&issued, m.told_ns - m.began_ns);
        samples_add(&acknowledged, m.told_ns > m.answered_ns ? m.told_ns - m.answered_ns : 0);
    }
    meter_stop(writes, false);
    report_shape(clients, 1);
    report("\"watchers\":%u,", (unsigned)WATCHES);
    report_latencies("", &issued);
    report_latencies("from_ack_", &acknowledged);
    samples_release(&issued);
    samples_release(&acknowledged);
    (void)close(poller);
    links_close(clients + 1);
}

void watch_fanout(void)
{
    fan_out(100, false);
}

void watch_value(void)
{
    fan_out(WATCHES, true);
}

/* ---- nothing is done ---- */

static void ping_for(uint32_t sessions, double seconds)
{
    for (uint64_t until = clock_ns() + (uint64_t)(seconds * NS_PER_S); clock_ns() < until;) {
        conns_keep_alive(sessions);
        sleep_ms(STEP_MS);
    }
}

static void stay(uint32_t sessions)
{
    double before_s = servers_cpu_s();
    meter_start();
    ping_for(sessions, options.seconds);
    double used_s = servers_cpu_s() - before_s;
    meter_stop(sessions, false);
    report("\"server_cpu_pct\":%.1f,", 100 * used_s / options.seconds);
}

void idle_sessions(void)
{
    uint32_t count = count_or(SESSIONS_COUNT);
    uint64_t before_kib = servers_rss_kib(), began = clock_ns();
    if (count >= LINKS_MAX)
        die("--count: below %u", (unsigned)LINKS_MAX);
    links_open(count);
    report("\"setup_seconds\":%.3f,", (double)(clock_ns() - began) / NS_PER_S);
    ping_for(count, SETTLE_MS / 1000.0);
    uint64_t after_kib = servers_rss_kib();
    stay(count);
    report_shape(count, 0);
    report("\"sessions\":%u,\"servers_bytes_per_session\":%.0f,", count,
           ((double)after_kib - (double)before_kib) * 1024 / count);
    for (uint32_t i = 0; i < count; i++) { /* an expired session has lost its connection */
        ask_get(&conns[i], "/zookeeper", false);
        (void)conn_reply(&conns[i], 0);
    }
    links_close(count);
}
