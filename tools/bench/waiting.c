/* waiting.c - what it takes that many wait: watches that are told nothing, and requests
 * in the line of one lock. */
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>

#include "tools/bench/bench.h"

enum {
    WAITING_COUNT = 1000,
    OF_A_SESSION = 500, /* about half of what it may have under way */
    STACK_BYTES = 128 * 1024,
    LINE_MS = 60000, /* until all are in it */
};

static uint32_t sessions_for(uint32_t count)
{
    uint32_t sessions = (count + OF_A_SESSION - 1) / OF_A_SESSION;
    if (sessions >= CONNECTIONS_MAX)
        die("--count: at most %d", (CONNECTIONS_MAX - 1) * OF_A_SESSION);
    return sessions;
}

static void on_event(void *context, const coord_event *event)
{
    (void)context;
    (void)event;
}

/* Each of a name of its own. */
void watches_idle(void)
{
    uint32_t count = count_or(WAITING_COUNT), sessions = sessions_for(count);
    coord_watch **watches = allocate(count, sizeof(coord_watch *));
    const coord_watch_options wanted = COORD_WATCH_OPTIONS_INIT;
    conns_open(sessions);
    struct memory before = memory_now();
    meter_start();
    for (uint32_t i = 0; i < count; i++) {
        char path[64];
        (void)snprintf(path, sizeof path, "/bench/watches/%u", (unsigned)i);
        check(coord_watch_open_with(conns[i / OF_A_SESSION].session, path, &wanted, on_event, NULL,
                                    CALL_MS, NULL, &watches[i]),
              path);
    }
    meter_stop(count, false);
    sleep_ms(REST_MS);
    report_memory("watch", &before, count);
    report_shape(sessions, 0);
    for (uint32_t i = 0; i < count; i++)
        coord_watch_close(watches[i]);
    conns_close(sessions);
    free(watches);
}

/* ---- a line ---- */

struct waiter {
    pthread_t thread;
    coord_node *node;
};

static void *wait_in_line(void *argument)
{
    struct waiter *w = argument;
    coord_lock *lock = NULL;
    check(coord_lock_acquire_with(w->node, NULL, COORD_FOREVER, &lock), "acquire");
    check(coord_unlock(lock, CALL_MS), "release");
    return NULL;
}

static void wait_until_in_line(coord_session *session, const char *path, uint32_t count)
{
    uint64_t until = clock_ns() + (uint64_t)LINE_MS * NS_PER_MS;
    coord_stat stat = {.lock_waiters_count = 0};
    while (stat.lock_waiters_count < count) {
        check(coord_stat_get(session, path, CALL_MS, &stat), path);
        if (clock_ns() > until)
            die("%u of %u wait in line", stat.lock_waiters_count, count);
        sleep_ms(10);
    }
}

/* One holds the lock until all are in line; then it goes from one to the next. */
void lock_line(void)
{
    static const char path[] = "/bench/lock-line";
    uint32_t count = count_or(WAITING_COUNT), sessions = sessions_for(count);
    struct waiter *waiters = allocate(count, sizeof *waiters);
    coord_lock *lock = NULL;
    pthread_attr_t attributes;
    conns_open(sessions + 1);
    coord_node *held = node_open(conns[sessions].session, path);
    check(coord_lock_acquire_with(held, NULL, CALL_MS, &lock), "acquire");
    for (uint32_t i = 0; i < count; i++)
        waiters[i].node = node_open(conns[i / OF_A_SESSION].session, path);
    (void)pthread_attr_init(&attributes);
    (void)pthread_attr_setstacksize(&attributes, STACK_BYTES);
    struct memory before = memory_now();
    for (uint32_t i = 0; i < count; i++)
        if (pthread_create(&waiters[i].thread, &attributes, wait_in_line, &waiters[i]) != 0)
            die("cannot start a thread");
    wait_until_in_line(conns[sessions].session, path, count);
    sleep_ms(REST_MS);
    report_memory("waiter", &before, count);
    report_shape(sessions, count);
    meter_start();
    check(coord_unlock(lock, CALL_MS), "release");
    for (uint32_t i = 0; i < count; i++) {
        (void)pthread_join(waiters[i].thread, NULL);
        coord_node_close(waiters[i].node);
    }
    meter_stop(count, true);
    (void)pthread_attr_destroy(&attributes);
    coord_node_close(held);
    conns_close(sessions + 1);
    free(waiters);
}
