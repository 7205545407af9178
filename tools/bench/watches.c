/* watches.c - one node, and a thousand watches of it that are told of each write. */
#define _GNU_SOURCE
#include <stdatomic.h>
#include <string.h>

#include "tools/bench/bench.h"

enum {
    SESSION_WRITES_COUNT = 200,
};

static struct {
    coord_watch *watches[WATCHES];
    uint32_t clients;
    uint32_t flags; /* of each watch, beside COORD_WATCH_CONTENT */
    atomic_uint told;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    uint64_t last_ns; /* when the last of all was told; 0: not yet */
} fanout = {.mutex = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};

static void on_event(void *context, const coord_event *event)
{
    (void)context;
    if (event->kind != COORD_EVENT_CONTENT)
        return;
    if ((fanout.flags & COORD_WATCH_VALUE) != 0 &&
        (event->value == NULL || memcmp(event->value, value, VALUE_BYTES) != 0))
        die("an event lacks the new value");
    if (atomic_fetch_add(&fanout.told, 1) + 1 != WATCHES)
        return;
    pthread_mutex_lock(&fanout.mutex);
    fanout.last_ns = clock_ns();
    pthread_cond_signal(&fanout.changed);
    pthread_mutex_unlock(&fanout.mutex);
}

static uint64_t wait_for_the_last(uint64_t began_ns)
{
    struct timespec until;
    uint64_t at;
    (void)clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += CALL_MS / 1000;
    pthread_mutex_lock(&fanout.mutex);
    while (fanout.last_ns == 0)
        if (pthread_cond_timedwait(&fanout.changed, &fanout.mutex, &until) != 0)
            die("%u of %u watches got the event", atomic_load(&fanout.told), (unsigned)WATCHES);
    at = fanout.last_ns;
    fanout.last_ns = 0;
    pthread_mutex_unlock(&fanout.mutex);
    atomic_store(&fanout.told, 0);
    return at - began_ns;
}

static void watch_open(uint32_t i)
{
    coord_watch_options wanted = COORD_WATCH_OPTIONS_INIT;
    wanted.what = COORD_WATCH_CONTENT | fanout.flags;
    check(coord_watch_open_with(conns[i % fanout.clients].session, "/bench/watched", &wanted,
                                on_event, NULL, CALL_MS, NULL, &fanout.watches[i]),
          "watch");
}

static void watch_close(uint32_t i)
{
    coord_watch_close(fanout.watches[i]);
}

/* The connections have the same number of watches each; one more writes. */
static void fan_out(uint32_t clients, uint32_t writes, uint32_t pause_ms)
{
    struct samples issued = {.us = NULL}, acknowledged = {.us = NULL};
    conns_open(clients + 1);
    coord_node *node = node_open(conns[clients].session, "/bench/watched");
    struct memory before = memory_now();
    fanout.clients = clients;
    in_parallel(WATCHES, watch_open);
    report_memory("watch", &before, WATCHES);
    meter_start();
    for (uint32_t i = 0; i < writes; i++) {
        value[0] ^= 1;
        uint64_t began = clock_ns();
        check(coord_set(conns[clients].session, coord_node_path(node), value, VALUE_BYTES, NULL,
                        CALL_MS, NULL),
              "write");
        uint64_t answered = clock_ns() - began, told = wait_for_the_last(began);
        samples_add(&issued, told);
        samples_add(&acknowledged, told > answered ? told - answered : 0);
        if (pause_ms > 0)
            sleep_ms(pause_ms);
    }
    meter_stop(writes, false);
    report_shape(clients, 1);
    report("\"watchers\":%u,", (unsigned)WATCHES);
    report_latencies("", &issued);
    report_latencies("from_ack_", &acknowledged);
    samples_release(&issued);
    samples_release(&acknowledged);
    in_parallel(WATCHES, watch_close);
    coord_node_close(node);
    conns_close(clients + 1);
}

void watch_fanout(void)
{
    fan_out(100, count_or(FANOUT_WRITES_COUNT), FANOUT_PAUSE_MS);
}

void watch_fanout_1000conns(void)
{
    fan_out(WATCHES, count_or(FANOUT_WRITES_COUNT), FANOUT_PAUSE_MS);
}

void watch_value(void)
{
    fanout.flags = COORD_WATCH_VALUE;
    watch_fanout_1000conns();
}

void watch_session(void)
{
    fan_out(1, count_or(SESSION_WRITES_COUNT), 0);
}
