/* cpu_wait.c - see cpu_wait.h. */
#include "coordd/os/cpu_wait.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/fitness.h"
#include "libcoord/base/units.h"

enum {
    READ_MS = 1, /* reading the CPU clock is a system call, so short rounds share a reading */
    /* A sample costs an idle server a wake-up, so samples are rare until one is long. */
    CALM_GAP_MS = 700,
    STARVED_GAP_MS = 100,
    SPREAD_MS = 200, /* keeps the samples out of step with the period of a quota */
};

static atomic_uint_least64_t mean_us = 1;

static int by_value(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

static void publish(const struct cpu_wait *w)
{
    enum { COUNTED = CPU_WAIT_SAMPLES - CPU_WAIT_OUTLIERS };
    int64_t sorted_ns[CPU_WAIT_SAMPLES], sum_ns = 0;
    memcpy(sorted_ns, w->samples_ns, sizeof sorted_ns);
    qsort(sorted_ns, CPU_WAIT_SAMPLES, sizeof *sorted_ns, by_value);
    for (int i = 0; i < COUNTED; i++)
        sum_ns += sorted_ns[i];
    atomic_store(&mean_us, (uint64_t)ns_max(sum_ns / COUNTED / 1000, 1));
}

static void plan(struct cpu_wait *w, int64_t now_ns)
{
    int64_t gap_ms = CALM_GAP_MS;
    for (int i = 0; i < CPU_WAIT_SAMPLES; i++)
        if (w->samples_ns[i] / 1000 >= FITNESS_STARVED_US)
            gap_ms = STARVED_GAP_MS;
    w->due_ns =
        now_ns + ms_to_ns(gap_ms) + (int64_t)prng_below(&w->prng, (uint64_t)ms_to_ns(SPREAD_MS));
}

void cpu_wait_init(struct cpu_wait *w, uint64_t seed, int64_t now_ns, int64_t (*used_ns)(void))
{
    *w = (struct cpu_wait){.used_ns = used_ns, .read_ns = now_ns, .read_used_ns = used_ns()};
    prng_init(&w->prng, seed);
    publish(w);
    plan(w, now_ns);
}

void cpu_wait_count(struct cpu_wait *w, int64_t now_ns)
{
    if (now_ns < w->due_ns && now_ns - w->read_ns < ms_to_ns(READ_MS))
        return;
    int64_t worked_ns = w->used_ns() - w->read_used_ns;
    w->read_ns = now_ns;
    w->read_used_ns += worked_ns;
    if (now_ns < w->due_ns)
        return;
    int64_t waited_ns = ns_max(now_ns - w->due_ns - worked_ns, 0);
    w->samples_ns[w->count++ % CPU_WAIT_SAMPLES] = waited_ns;
    histogram_add(&w->all, waited_ns);
    publish(w);
    plan(w, now_ns);
}

uint64_t cpu_wait_us(void)
{
    return atomic_load(&mean_us);
}
