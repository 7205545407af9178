/* locks.c - the recipe for locks and elections: each makes a node that ends with its
 * session and has the next number; the lowest has the lock, and each of the others
 * watches the one before its own. */
#define _GNU_SOURCE
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "tests/bench/peers/zookeeper/load.h"

/* Finds the greatest name below this one in a list of children; false if there is none. */
static bool name_before(struct reply children, const char *name, char found[PATH_BYTES])
{
    char child[PATH_BYTES];
    found[0] = '\0';
    for (uint32_t left = reply_number(&children); left > 0; left--) {
        reply_text(&children, child);
        if (strcmp(child, name) < 0 && strcmp(child, found) > 0)
            memcpy(found, child, sizeof child);
    }
    return found[0] != '\0';
}

/* The create and the first listing are sent together. */
static void ask_to_queue(struct conn *c, const char *lock)
{
    char path[PATH_BYTES];
    (void)snprintf(path, sizeof path, "%s/", lock);
    ask_create(c, path, 0, EPHEMERAL | SEQUENTIAL);
    ask_children(c, lock);
}

/* Puts the path of its node into `mine`: to delete it is to release the lock. */
static void await_lock(struct conn *c, const char *lock, char mine[PATH_BYTES])
{
    char path[2 * PATH_BYTES], before[PATH_BYTES];
    struct reply created = conn_reply(c, 0);
    reply_text(&created, mine);
    while (name_before(conn_reply(c, 0), mine + strlen(lock) + 1, before)) {
        (void)snprintf(path, sizeof path, "%s/%s", lock, before);
        c->events = 0;
        ask_get(c, path, true);
        if (conn_reply(c, NO_NODE).error == 0) /* a missing node leaves no watch */
            conn_await_event(c);
        ask_children(c, lock);
    }
}

static void acquire(struct conn *c, const char *lock, char mine[PATH_BYTES])
{
    ask_to_queue(c, lock);
    await_lock(c, lock, mine);
}

static void release(struct conn *c, const char *mine)
{
    ask_delete(c, mine);
    (void)conn_reply(c, 0);
}

void lock_cycle(void)
{
    struct samples all = {.us = NULL};
    uint32_t count = CYCLES_UNCOUNTED + count_or(CYCLES_COUNT);
    char mine[PATH_BYTES];
    links_open(1);
    node_make(conns, "/bench/lock-cycle");
    for (uint32_t i = 0; i < count; i++) {
        if (i == CYCLES_UNCOUNTED)
            meter_start();
        uint64_t began = clock_ns();
        acquire(conns, "/bench/lock-cycle", mine);
        release(conns, mine);
        if (i >= CYCLES_UNCOUNTED)
            samples_add(&all, clock_ns() - began);
    }
    meter_stop(all.count, true);
    report_shape(1, 1);
    report_latencies("", &all);
    samples_release(&all);
    links_close(1);
}

/* Runs a thread for each of the first connections. */
static void in_threads(void *(*run)(void *), uint32_t count)
{
    pthread_t threads[CONTENDERS];
    for (uint32_t i = 0; i < count; i++)
        if (pthread_create(&threads[i], NULL, run, &conns[i]) != 0)
            die("no thread");
    for (uint32_t i = 0; i < count; i++)
        pthread_join(threads[i], NULL);
}

/* ---- one lock that all want ---- */

static struct {
    uint64_t until_ns;
    atomic_int holders;
} contest;

static void *contend(void *argument)
{
    struct conn *c = argument;
    char mine[PATH_BYTES];
    for (uint64_t began = clock_ns(); began <= contest.until_ns; began = clock_ns()) {
        acquire(c, "/bench/lock-contended", mine);
        samples_add(&c->latencies, clock_ns() - began);
        if (atomic_fetch_add(&contest.holders, 1) != 0)
            die("two holders at once");
        atomic_fetch_sub(&contest.holders, 1);
        release(c, mine);
    }
    return NULL;
}

void lock_contended(void)
{
    struct samples all = {.us = NULL};
    links_open(CONTENDERS);
    node_make(conns, "/bench/lock-contended");
    meter_start();
    contest.until_ns = clock_ns() + (uint64_t)(options.seconds * NS_PER_S);
    in_threads(contend, CONTENDERS);
    for (uint32_t i = 0; i < CONTENDERS; i++)
        samples_move(&all, &conns[i].latencies);
    meter_stop(all.count, true);
    report_shape(CONTENDERS, CONTENDERS);
    report_latencies("", &all);
    samples_release(&all);
    links_close(CONTENDERS);
}

/* ---- a lock for each order ---- */

/* The lock's own node is created and deleted in the recipe's two round trips. */
static void lock_order(uint32_t client, const char *path)
{
    struct conn *c = &conns[client];
    char mine[PATH_BYTES];
    ask_create(c, path, 0, 0);
    ask_to_queue(c, path);
    (void)conn_reply(c, 0);
    await_lock(c, path, mine);
    ask_delete(c, mine);
    ask_delete(c, path);
    (void)conn_reply(c, 0);
    (void)conn_reply(c, 0);
}

static void orders_of(uint32_t clients)
{
    links_open(clients);
    node_make(conns, ORDERS_PATH);
    orders_measure(clients, lock_order);
    links_close(clients);
}

void lock_orders(void)
{
    orders_of(ORDER_CLIENTS);
}

void lock_orders_16(void)
{
    orders_of(ORDER_CLIENTS_FEW);
}

/* ---- elections ---- */

static struct {
    pthread_mutex_t mutex;
    uint64_t left_ns; /* when the last leader decided to go */
    bool closes;
    struct samples all;
} turns = {.mutex = PTHREAD_MUTEX_INITIALIZER};

/* False if there were enough of them. */
static bool won(uint64_t now)
{
    uint32_t count = count_or(TRANSFERS_COUNT);
    pthread_mutex_lock(&turns.mutex);
    if (turns.left_ns != 0 && turns.all.count < count)
        samples_add(&turns.all, now - turns.left_ns);
    bool going = turns.all.count < count;
    pthread_mutex_unlock(&turns.mutex);
    return going;
}

static void *stand(void *argument)
{
    struct conn *c = argument;
    for (bool going = true; going;) {
        char mine[PATH_BYTES];
        acquire(c, "/bench/election", mine);
        going = won(clock_ns());
        if (going)
            sleep_ms(LEAD_MS);
        pthread_mutex_lock(&turns.mutex);
        turns.left_ns = clock_ns();
        pthread_mutex_unlock(&turns.mutex);
        if (turns.closes) {
            conn_close(c);
            conn_open(c, c->server, LEASE_MS);
        } else {
            release(c, mine);
        }
    }
    return NULL;
}

static void elect(bool closes)
{
    links_open(CANDIDATES);
    node_make(conns, "/bench/election");
    turns.closes = closes;
    meter_start();
    in_threads(stand, CANDIDATES);
    meter_stop(turns.all.count, false);
    report_shape(CANDIDATES, CANDIDATES);
    report_latencies("", &turns.all);
    samples_release(&turns.all);
    links_close(CANDIDATES);
}

void election(void)
{
    elect(false);
}

void election_close(void)
{
    elect(true);
}

/* ---- a holder is killed ---- */

static const char held_lock[] = "/bench/holder-killed";

void lock_hold(void)
{
    char mine[PATH_BYTES];
    conn_open(conns, server_placed(0), 1); /* the server raises it to its minimum */
    acquire(conns, held_lock, mine);
    holder_announce(conns->lease_ms);
    conns->events = 0;
    conn_await_event(conns);
    die("the holder got an event without a watch");
}

static uint64_t succeed(void)
{
    char mine[PATH_BYTES];
    acquire(conns, held_lock, mine);
    uint64_t held_ns = clock_ns();
    release(conns, mine);
    return held_ns;
}

void lock_holder_killed(void)
{
    links_open(1);
    node_make(conns, held_lock);
    holders_kill(succeed);
    links_close(1);
}
