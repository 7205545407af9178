/* samples.h - collects latencies and computes their percentiles. `coordctl bench` and the load
 * generators share it, so that their figures mean the same. */
#ifndef COORD_BENCH_SAMPLES_H
#define COORD_BENCH_SAMPLES_H

#include <stddef.h>
#include <stdint.h>

struct samples {
    uint32_t *us; /* owned */
    size_t count, capacity;
};
/* Appends one latency. Ends the process if it is out of memory. */
void samples_add(struct samples *s, uint64_t ns);
/* Appends all of `from` to `to`, and releases `from`. */
void samples_move(struct samples *to, struct samples *from);
void samples_release(struct samples *s);

struct percentiles {
    uint32_t p50_us, p90_us, p99_us, max_us, mean_us;
};
/* Sorts the samples, of which there must be at least one. Of n samples, p50 is element n/2, and
 * p99 is element floor(0.99 (n - 1)). */
struct percentiles samples_percentiles(struct samples *s);

#endif
