/* samples.c - see samples.h. */
#include "tools/bench/samples.h"

#include <stdio.h>
#include <stdlib.h>

void samples_add(struct samples *s, uint64_t ns)
{
    if (s->count == s->capacity) {
        s->capacity = s->capacity == 0 ? 64 : 2 * s->capacity;
        s->us = realloc(s->us, s->capacity * sizeof *s->us);
        if (s->us == NULL) {
            fputs("out of memory\n", stderr);
            abort();
        }
    }
    s->us[s->count++] = (uint32_t)(ns / 1000);
}

void samples_move(struct samples *to, struct samples *from)
{
    for (size_t i = 0; i < from->count; i++)
        samples_add(to, (uint64_t)from->us[i] * 1000);
    samples_release(from);
}

void samples_release(struct samples *s)
{
    free(s->us);
    *s = (struct samples){.us = NULL};
}

static int by_value(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return x < y ? -1 : x > y;
}

/* With two samples, the index of a higher percentile would lie below the median's. */
static uint32_t at_least_median(const struct samples *sorted, size_t index)
{
    return sorted->us[index > sorted->count / 2 ? index : sorted->count / 2];
}

struct percentiles samples_percentiles(struct samples *s)
{
    uint64_t total = 0;
    for (size_t i = 0; i < s->count; i++)
        total += s->us[i];
    qsort(s->us, s->count, sizeof *s->us, by_value);
    /* NOLINTBEGIN(clang-analyzer-core.DivideZero): callers pass at least one sample */
    return (struct percentiles){.p50_us = s->us[s->count / 2],
                                .p90_us = at_least_median(s, (s->count - 1) * 9 / 10),
                                .p99_us =
                                    at_least_median(s, (size_t)((double)(s->count - 1) * 0.99)),
                                .max_us = s->us[s->count - 1],
                                .mean_us = (uint32_t)(total / s->count)};
    /* NOLINTEND(clang-analyzer-core.DivideZero) */
}
