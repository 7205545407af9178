/* histogram.h - counts durations in buckets whose bounds double, from 64 us to 16.8 s.
 *
 * A zeroed one is empty. Adding costs about fifteen instructions. */
#ifndef COORD_BASE_HISTOGRAM_H
#define COORD_BASE_HISTOGRAM_H

#include <stdint.h>

enum {
    HISTOGRAM_FIRST_US = 64,
    HISTOGRAM_BOUNDS = 19, /* one more bucket takes all longer durations */
};

struct histogram {
    uint64_t counts[HISTOGRAM_BOUNDS + 1];
    uint64_t sum_us;
};

/* The durations in this bucket and in the earlier ones are below it. */
static inline uint64_t histogram_bound_us(uint32_t bucket)
{
    return (uint64_t)HISTOGRAM_FIRST_US << bucket;
}

static inline uint32_t histogram_bucket(uint64_t us)
{
    uint32_t bucket = 63 - (uint32_t)__builtin_clzll(us / (HISTOGRAM_FIRST_US / 2) | 1);

    return bucket < HISTOGRAM_BOUNDS ? bucket : HISTOGRAM_BOUNDS;
}

/* `ns` is not negative. */
static inline void histogram_add(struct histogram *h, int64_t ns)
{
    uint64_t us = (uint64_t)ns / 1000;

    h->counts[histogram_bucket(us)]++;
    h->sum_us += us;
}

static inline uint64_t histogram_count(const struct histogram *h)
{
    uint64_t count = 0;

    for (uint32_t i = 0; i <= HISTOGRAM_BOUNDS; i++)
        count += h->counts[i];
    return count;
}

#endif
