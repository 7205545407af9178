/* lease_clock.c - see lease_clock.h. */
#define _GNU_SOURCE
#include "libcoord/clock/lease_clock.h"

#include <stdatomic.h>
#include <time.h>

#include "libcoord/base/check.h"
#include "libcoord/base/units.h"

enum {
    SLEW_PART = 9,           /* adjtimex(2) allows 10 % by the tick, and 0.05 % by the frequency */
    MEASURE_NS = 100 * 1000, /* no suspend is shorter */
};

static atomic_int_least64_t suspended_ns = INT64_MIN; /* a time namespace can make it negative */
static atomic_int_least64_t measure_at_ns;            /* CLOCK_BOOTTIME */

int64_t kernel_clock_ns(int clock)
{
    struct timespec t;
    CHECK(clock_gettime(clock, &t) == 0);
    return (int64_t)t.tv_sec * NS_PER_S + t.tv_nsec;
}

/* A delay between the two readings only makes the difference too small, so the largest one is the
 * best, and errors do not add up. */
static void measure_suspend(int64_t boot_ns)
{
    int64_t seen_ns = boot_ns - kernel_clock_ns(CLOCK_MONOTONIC);
    int64_t known_ns = atomic_load(&suspended_ns);
    while (seen_ns > known_ns && !atomic_compare_exchange_weak(&suspended_ns, &known_ns, seen_ns))
        continue;
    atomic_store(&measure_at_ns, boot_ns + MEASURE_NS);
}

int64_t lease_clock_ns(void)
{
    int64_t boot_ns = kernel_clock_ns(CLOCK_BOOTTIME);
    if (boot_ns >= atomic_load(&measure_at_ns))
        measure_suspend(boot_ns);
    return kernel_clock_ns(CLOCK_MONOTONIC_RAW) + atomic_load(&suspended_ns);
}

int64_t lease_clock_timeout(int64_t span)
{
    return span > 0 ? span - span / SLEW_PART : span;
}

int64_t kernel_unix_ms(void)
{
    return kernel_clock_ns(CLOCK_REALTIME) / 1000000;
}
