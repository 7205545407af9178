/* flow.c - writes and reads: one after the other, and many under way.
 *
 * A slot has one call under way: its callback begins the next, until the time is
 * up. The clock stops when the last slot has its answer. */
#define _GNU_SOURCE
#include <stdlib.h>

#include "tools/bench/bench.h"

enum kind { WRITE, READ, FIRST_WRITES /* and the other slots make stale reads */ };

static const coord_read_options stale = {sizeof stale, COORD_STALE};

struct slot {
    struct conn *conn;
    uint64_t began_ns;
    unsigned random;
    enum kind kind;
};

static struct {
    uint64_t until_ns;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    uint32_t slots_left;
} flow = {.mutex = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};

/* For values of another size, because others count on the size of each key. */
static const char own_size_path[] = "/bench/value";

static void begin(struct slot *slot);

static void on_done(void *context, const coord_result *result)
{
    struct slot *slot = context;
    if (result->error != COORD_OK)
        die("%s: %s: %s", slot->kind == WRITE ? "write" : "read", coord_error_name(result->error),
            result->detail);
    if (slot->kind == READ && result->length != VALUE_BYTES)
        die("read %zu bytes", result->length);
    /* All callbacks of a connection run in one thread. */
    samples_add(&slot->conn->latencies, clock_ns() - slot->began_ns);
    begin(slot);
}

static void slot_over(void)
{
    pthread_mutex_lock(&flow.mutex);
    if (--flow.slots_left == 0)
        pthread_cond_signal(&flow.changed);
    pthread_mutex_unlock(&flow.mutex);
}

static void begin(struct slot *slot)
{
    coord_session *s = slot->conn->session;
    char path[32];
    coord_error e;
    slot->began_ns = clock_ns();
    if (slot->began_ns > flow.until_ns) {
        slot_over();
        return;
    }
    key_path((uint32_t)rand_r(&slot->random) % KEYS, path);
    if (slot->kind == WRITE && options.value_bytes != VALUE_BYTES)
        e = coord_set_async(s, own_size_path, value, options.value_bytes, NULL, CALL_MS, on_done,
                            slot);
    else if (slot->kind == WRITE)
        e = coord_set_async(s, path, value, VALUE_BYTES, NULL, CALL_MS, on_done, slot);
    else if (options.stale)
        e = coord_get_with_async(s, path, &stale, CALL_MS, on_done, slot);
    else
        e = coord_get_async(s, path, CALL_MS, on_done, slot);
    check(e, path);
}

static void drive(enum kind kind, uint32_t clients, uint32_t count, double seconds)
{
    struct slot *slots = allocate(count, sizeof *slots);
    flow.slots_left = count;
    flow.until_ns = clock_ns() + (uint64_t)(seconds * NS_PER_S);
    for (uint32_t i = 0; i < count; i++) {
        slots[i].conn = &conns[i % clients];
        slots[i].random = i + 1;
        slots[i].kind = kind != FIRST_WRITES ? kind : i == 0 ? WRITE : READ;
        begin(&slots[i]);
    }
    pthread_mutex_lock(&flow.mutex);
    while (flow.slots_left > 0)
        pthread_cond_wait(&flow.changed, &flow.mutex);
    pthread_mutex_unlock(&flow.mutex);
    free(slots);
}

static void many(enum kind kind, uint32_t clients, uint32_t inflight)
{
    struct samples all = {.us = NULL};
    struct servers before, after;
    size_t operations = 0;
    keys_make();
    conns_open(clients);
    if (options.value_bytes != VALUE_BYTES)
        coord_node_close(node_open(conns[0].session, own_size_path));
    drive(kind, clients, inflight, LEAD_IN_MS / 1000.0);
    for (uint32_t i = 0; i < clients; i++)
        conns[i].latencies.count = 0;
    bool counts_slots = kind == WRITE && servers_look(&before);
    meter_start();
    drive(kind, clients, inflight, options.seconds);
    for (uint32_t i = 0; i < clients; i++)
        operations += conns[i].latencies.count;
    meter_stop(operations, true);
    if (counts_slots && servers_look(&after) && after.applied > before.applied)
        report("\"writes_per_slot\":%.1f,",
               (double)operations / (double)(after.applied - before.applied));
    for (uint32_t i = 0; i < (kind == FIRST_WRITES ? 1 : clients); i++)
        samples_move(&all, &conns[i].latencies);
    report_shape(clients, inflight);
    report_latencies("", &all);
    samples_release(&all);
    conns_close(clients);
}

void warm_up(double seconds)
{
    if (seconds <= 0)
        return;
    keys_make();
    conns_open(10);
    drive(WRITE, 10, 1000, seconds * 4 / 7);
    drive(READ, 10, 1000, seconds * 3 / 7);
    conns_close(10);
}

static void once(enum kind kind, coord_session *s, const char *path)
{
    void *content = NULL;
    size_t length;
    if (kind == WRITE) {
        check(coord_set(s, path, value, options.value_bytes, NULL, CALL_MS, NULL), path);
    } else {
        check(options.stale
                  ? coord_get_with(s, path, &stale, CALL_MS, &content, &length, NULL, NULL)
                  : coord_get(s, path, CALL_MS, &content, &length, NULL),
              path);
        if (length != options.value_bytes)
            die("read %zu bytes", length);
        coord_free(content);
    }
}

static void one_by_one(enum kind kind, uint32_t count, uint32_t pause_ms)
{
    struct samples all = {.us = NULL};
    char key[32];
    const char *path = options.value_bytes == VALUE_BYTES ? key : own_size_path;
    keys_make();
    conns_open(1);
    if (options.value_bytes == VALUE_BYTES)
        key_path(0, key);
    else
        coord_node_close(node_open(conns[0].session, path));
    once(WRITE, conns[0].session, path);
    for (uint32_t i = 0; i < LATENCY_UNCOUNTED; i++)
        once(kind, conns[0].session, path);
    meter_start();
    for (uint32_t i = 0; i < count; i++) {
        if (pause_ms > 0)
            sleep_ms(pause_ms);
        uint64_t began = clock_ns();
        once(kind, conns[0].session, path);
        samples_add(&all, clock_ns() - began);
    }
    meter_stop(all.count, true);
    report_shape(1, 1);
    report("\"value_bytes\":%u,", options.value_bytes);
    report_latencies("", &all);
    samples_release(&all);
    conns_close(1);
}

void write_latency(void)
{
    one_by_one(WRITE, count_or(LATENCY_COUNT), 0);
}

void read_latency(void)
{
    one_by_one(READ, count_or(LATENCY_COUNT), 0);
}

void read_after_pause(void)
{
    one_by_one(READ, count_or(PAUSES_COUNT), PAUSE_MS);
}

void write_throughput_1000(void)
{
    many(WRITE, 10, 1000);
}

void write_throughput_100x1(void)
{
    many(WRITE, 100, 100);
}

void write_beside_readers(void)
{
    options.stale = true;
    many(FIRST_WRITES, READERS + 1, READERS + 1);
}

/* As told; as many as the connections, at least. */
static void many_as_told(enum kind kind)
{
    many(kind, options.clients, options.inflight);
}

void write_throughput(void)
{
    many_as_told(WRITE);
}

void read_throughput(void)
{
    many_as_told(READ);
}

void read_throughput_1000(void)
{
    many(READ, 10, 1000);
}

void read_throughput_100x1(void)
{
    many(READ, 100, 100);
}

/* ---- at a fixed rate ---- */

static void on_written(void *due_ns, const coord_result *result)
{
    if (result->error != COORD_OK)
        die("write: %s: %s", coord_error_name(result->error), result->detail);
    steady_answered(*(uint64_t *)due_ns);
    free(due_ns);
}

static void write_due(uint32_t client, uint32_t key, uint64_t due_ns)
{
    uint64_t *context = allocate(1, sizeof *context);
    char path[32];
    *context = due_ns;
    key_path(key, path);
    check(coord_set_async(conns[client].session, path, value, VALUE_BYTES, NULL, CALL_MS,
                          on_written, context),
          path);
}

static void sleep_ns(uint32_t ns)
{
    (void)nanosleep(&(struct timespec){.tv_nsec = ns}, NULL);
}

static void write_steady(uint32_t per_second)
{
    conns_open(STEADY_CLIENTS);
    steady_measure(&(struct steady_service){write_due, sleep_ns}, per_second);
    conns_close(STEADY_CLIENTS);
}

void write_steady_10(void)
{
    write_steady(10);
}

void write_steady_100(void)
{
    write_steady(100);
}

void write_steady_3000(void)
{
    write_steady(3000);
}

void write_steady_10000(void)
{
    write_steady(10000);
}
