/* orders.c - many clients that each take a lock for one order after the other. */
#include <pthread.h>
#include <stdio.h>

#include "tools/bench/measure.h"

struct worker {
    pthread_t thread;
    void (*cycle)(uint32_t client, const char *path);
    uint32_t client;
    uint64_t until_ns;
    struct samples latencies;
};

static void *work(void *argument)
{
    struct worker *w = argument;
    char path[64];
    for (uint64_t began = clock_ns(); began < w->until_ns; began = clock_ns()) {
        (void)snprintf(path, sizeof path, ORDERS_PATH "/%llx-%u", (unsigned long long)began,
                       w->client);
        w->cycle(w->client, path);
        samples_add(&w->latencies, clock_ns() - began);
    }
    return NULL;
}

static void drive(uint32_t count, void (*cycle)(uint32_t, const char *), double seconds,
                  struct samples *all)
{
    struct worker workers[ORDER_CLIENTS];
    uint64_t until_ns = clock_ns() + (uint64_t)(seconds * NS_PER_S);
    for (uint32_t i = 0; i < count; i++) {
        workers[i] = (struct worker){.cycle = cycle, .client = i, .until_ns = until_ns};
        if (pthread_create(&workers[i].thread, NULL, work, &workers[i]) != 0)
            die("cannot start a thread");
    }
    for (uint32_t i = 0; i < count; i++) {
        pthread_join(workers[i].thread, NULL);
        samples_move(all, &workers[i].latencies);
    }
}

void orders_measure(uint32_t clients, void (*cycle)(uint32_t client, const char *path))
{
    struct samples all = {.us = NULL};
    drive(clients, cycle, LEAD_IN_MS / 1000.0, &all);
    all.count = 0;
    meter_start();
    drive(clients, cycle, options.seconds, &all);
    meter_stop(all.count, true);
    report_shape(clients, clients);
    report_latencies("", &all);
    samples_release(&all);
}
