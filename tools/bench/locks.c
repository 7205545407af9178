/* locks.c - a lock alone, one that fifty want, one for each order, and a killed holder. */
#define _GNU_SOURCE
#include <coord/recipes.h>
#include <stdatomic.h>
#include <unistd.h>

#include "tools/bench/bench.h"

/* A handle cannot ask again while its release is on its way, so such a cycle locks by path. */
static void cycle(bool awaits_release)
{
    static const char path[] = "/bench/lock-cycle";
    struct samples all = {.us = NULL};
    uint32_t count = count_or(CYCLES_COUNT);
    conns_open(1);
    coord_node *node = node_open(conns[0].session, path);
    for (uint32_t i = 0; i < CYCLES_UNCOUNTED + count; i++) {
        coord_lock *lock = NULL;
        if (i == CYCLES_UNCOUNTED)
            meter_start();
        uint64_t began = clock_ns();
        if (awaits_release) {
            check(coord_lock_acquire_with(node, NULL, CALL_MS, &lock), "acquire");
            check(coord_unlock(lock, CALL_MS), "release");
        } else {
            check(coord_lock_path(conns[0].session, path, NULL, CALL_MS, &lock), "acquire");
            check(coord_unlock_async(lock, COORD_FOREVER, NULL, NULL), "release");
        }
        if (i >= CYCLES_UNCOUNTED)
            samples_add(&all, clock_ns() - began);
    }
    meter_stop(all.count, true);
    report_shape(1, 1);
    report_latencies("", &all);
    samples_release(&all);
    coord_node_close(node);
    conns_close(1);
}

void lock_cycle(void)
{
    cycle(true);
}

void lock_cycle_unwaited(void)
{
    cycle(false);
}

static struct {
    uint64_t until_ns;
    atomic_int holders;
} contest;

static void *contend(void *argument)
{
    struct conn *c = argument;
    coord_node *node = node_open(c->session, "/bench/lock-contended");
    while (true) {
        coord_lock *lock = NULL;
        uint64_t began = clock_ns();
        if (began > contest.until_ns)
            break;
        check(coord_lock_acquire_with(node, NULL, CALL_MS, &lock), "acquire");
        samples_add(&c->latencies, clock_ns() - began);
        if (atomic_fetch_add(&contest.holders, 1) != 0)
            die("two holders at once");
        atomic_fetch_sub(&contest.holders, 1);
        check(coord_unlock(lock, CALL_MS), "release");
    }
    coord_node_close(node);
    return NULL;
}

void lock_contended(void)
{
    pthread_t threads[CONTENDERS];
    struct samples all = {.us = NULL};
    conns_open(CONTENDERS);
    coord_node_close(node_open(conns[0].session, "/bench/lock-contended"));
    meter_start();
    contest.until_ns = clock_ns() + (uint64_t)(options.seconds * NS_PER_S);
    for (uint32_t i = 0; i < CONTENDERS; i++)
        if (pthread_create(&threads[i], NULL, contend, &conns[i]) != 0)
            die("cannot start a thread");
    for (uint32_t i = 0; i < CONTENDERS; i++) {
        pthread_join(threads[i], NULL);
        samples_move(&all, &conns[i].latencies);
    }
    meter_stop(all.count, true);
    report_shape(CONTENDERS, CONTENDERS);
    report_latencies("", &all);
    samples_release(&all);
    conns_close(CONTENDERS);
}

/* ---- a transient lock for each order ---- */

static void lock_order(uint32_t client, const char *path)
{
    coord_lock_options terms = COORD_LOCK_OPTIONS_INIT;
    coord_lock *lock = NULL;
    terms.transient = true;
    check(coord_lock_path(conns[client].session, path, &terms, CALL_MS, &lock), "acquire");
    check(coord_unlock(lock, CALL_MS), "release");
}

static void orders_of(uint32_t clients)
{
    conns_open(clients);
    coord_node_close(node_open(conns[0].session, ORDERS_PATH));
    orders_measure(clients, lock_order);
    conns_close(clients);
}

void lock_orders(void)
{
    orders_of(ORDER_CLIENTS);
}

void lock_orders_16(void)
{
    orders_of(ORDER_CLIENTS_FEW);
}

/* ---- a holder is killed ---- */

static const char held_lock[] = "/bench/holder-killed";

void lock_hold(void)
{
    enum { SHORTEST_LEASE_MS = 2000 };
    coord_session_options terms = COORD_SESSION_OPTIONS_INIT;
    coord_lock *lock = NULL;
    terms.ttl_ms = SHORTEST_LEASE_MS;
    terms.flags = options.witness ? COORD_WITNESS : 0;
    check(coord_client_open(options.endpoints, NULL, &conns[0].client), "connect");
    check(coord_session_open(conns[0].client, &terms, &conns[0].session), "open a session");
    check(coord_lock_acquire_with(node_open(conns[0].session, held_lock), NULL, CALL_MS, &lock),
          "acquire");
    holder_announce(terms.ttl_ms);
    for (;;)
        (void)pause();
}

static uint64_t succeed(void)
{
    coord_node *node = node_open(conns[0].session, held_lock);
    coord_lock *lock = NULL;
    check(coord_lock_acquire_with(node, NULL, CALL_MS, &lock), "acquire");
    uint64_t held_ns = clock_ns();
    check(coord_unlock(lock, CALL_MS), "release");
    coord_node_close(node);
    return held_ns;
}

void lock_holder_killed(void)
{
    conns_open(1);
    holders_kill(succeed);
    conns_close(1);
}
