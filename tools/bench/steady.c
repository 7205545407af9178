/* steady.c - writes at a fixed rate. Each is timed from when it was due, so a stall counts for
 * all the writes that it delays. */
#define _GNU_SOURCE
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/prctl.h>

#include "tools/bench/measure.h"

enum {
    UNANSWERED_MAX = 1000, /* further writes wait in the generator */
    OVERTIME_S = 2,        /* after the last write was due, no more are sent */
    DRAIN_S = 30,
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct samples latencies;
static atomic_uint unanswered;

static void record(uint64_t due_ns)
{
    uint64_t took_ns = clock_ns() - due_ns;
    pthread_mutex_lock(&mutex);
    samples_add(&latencies, took_ns);
    pthread_mutex_unlock(&mutex);
}

void steady_answered(uint64_t due_ns)
{
    record(due_ns);
    unanswered--;
}

/* Returns how many writes were sent. The others count with the time that they have waited. */
static uint32_t drive(const struct steady_service *service, uint32_t per_second, double seconds)
{
    uint32_t count = (uint32_t)(seconds * per_second), sent = 0;
    uint64_t began = clock_ns(), until = began + (uint64_t)((seconds + OVERTIME_S) * NS_PER_S);
    unsigned seed = count + options.repetition;
    for (uint32_t i = 0; i < count;) {
        uint64_t now = clock_ns(), due = began + (uint64_t)i * NS_PER_S / per_second;
        if (now > until) {
            record(due);
            i++;
        } else if (now < due || unanswered == UNANSWERED_MAX) {
            service->wait(now < due ? (uint32_t)(due - now) : NS_PER_MS);
        } else {
            unanswered++;
            sent++;
            service->write(i++ % STEADY_CLIENTS, (uint32_t)rand_r(&seed) % count_or(STEADY_KEYS),
                           due);
        }
    }
    while (unanswered > 0) {
        if (clock_ns() > until + (uint64_t)DRAIN_S * NS_PER_S)
            die("%u writes got no answer", atomic_load(&unanswered));
        service->wait(NS_PER_MS);
    }
    return sent;
}

void steady_measure(const struct steady_service *service, uint32_t per_second)
{
    (void)prctl(PR_SET_TIMERSLACK, 1000UL); /* by default, a wait may end 50 us late */
    (void)drive(service, per_second, LEAD_IN_MS / 1000.0);
    latencies.count = 0;
    meter_start();
    uint32_t sent = drive(service, per_second, options.seconds);
    meter_stop(sent, true);
    report("\"unsent\":%zu,", latencies.count - sent);
    report_shape(STEADY_CLIENTS, UNANSWERED_MAX);
    report_latencies("", &latencies);
    samples_release(&latencies);
}
