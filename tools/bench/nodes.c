/* nodes.c - many new nodes, and the memory of the servers that hold them. */
#include <stdio.h>

#include "tools/bench/bench.h"

enum {
    NODES_1M = 1000000,
    FOLDER_NODES = 1000,
};

static struct {
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    uint32_t begun, done, count;
    void (*name)(uint32_t number, char path[32]);
} making = {.mutex = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};

static void path_in_folder(uint32_t number, char path[32])
{
    (void)snprintf(path, 32, "/bench/nodes/%u/%u", number / FOLDER_NODES, number % FOLDER_NODES);
}

/* An odd factor gives each number its own name. */
static void path_scattered(uint32_t number, char path[32])
{
    (void)snprintf(path, 32, "/bench/scattered/%08x", number * 2654435761U);
}

static void make_next(struct conn *c);

static void on_made(void *context, const coord_result *result)
{
    if (result->error != COORD_OK)
        die("make a node: %s: %s", coord_error_name(result->error), result->detail);
    pthread_mutex_lock(&making.mutex);
    if (++making.done == making.count)
        pthread_cond_signal(&making.changed);
    pthread_mutex_unlock(&making.mutex);
    make_next(context);
}

static void make_next(struct conn *c)
{
    coord_write_options create = COORD_WRITE_OPTIONS_INIT;
    char path[32];
    pthread_mutex_lock(&making.mutex);
    uint32_t number = making.begun;
    making.begun += number < making.count;
    pthread_mutex_unlock(&making.mutex);
    if (number == making.count)
        return;
    create.flags = COORD_CREATE | COORD_PARENTS;
    making.name(number, path);
    check(coord_set_async(c->session, path, value, VALUE_BYTES, &create, CALL_MS, on_made, c),
          path);
}

static void make(uint32_t count, void (*name)(uint32_t, char[32]))
{
    uint64_t before_kib = servers_rss_kib();
    making.count = count;
    making.name = name;
    conns_open(MAKERS);
    meter_start();
    for (uint32_t i = 0; i < MAKERS * MADE_AT_ONCE; i++)
        make_next(&conns[i % MAKERS]);
    pthread_mutex_lock(&making.mutex);
    while (making.done < count)
        pthread_cond_wait(&making.changed, &making.mutex);
    pthread_mutex_unlock(&making.mutex);
    sleep_ms(REST_MS);
    meter_stop(count, false);
    report_shape(MAKERS, MAKERS * MADE_AT_ONCE);
    report("\"nodes\":%u,\"servers_bytes_per_node\":%.0f,", (unsigned)count,
           ((double)servers_rss_kib() - (double)before_kib) * 1024 / count);
    conns_close(MAKERS);
}

void nodes_100k(void)
{
    make(count_or(NODES_100K), path_in_folder);
}

void nodes_1m(void)
{
    make(count_or(NODES_1M), path_in_folder);
}

void nodes_scattered(void)
{
    make(count_or(NODES_100K), path_scattered);
}

void write_keys(void)
{
    make(count_or(STEADY_KEYS), key_path);
}

static void fill_one(uint32_t filler)
{
    coord_write_options create = COORD_WRITE_OPTIONS_INIT;
    char path[32];
    create.flags = COORD_CREATE | COORD_PARENTS;
    for (uint32_t i = filler; i < count_or(KEYS); i += FILLED_AT_ONCE) {
        (void)snprintf(path, sizeof path, "/bench/filled/%u", i);
        check(coord_set(conns[0].session, path, value, options.value_bytes, &create, CALL_MS, NULL),
              path);
    }
}

void fill(void)
{
    conns_open(1);
    in_parallel(FILLED_AT_ONCE, fill_one);
    conns_close(1);
}
