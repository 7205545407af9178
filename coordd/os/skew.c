/* skew.c - see skew.h. */
#include "coordd/os/skew.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "coordd/os/clock.h"
#include "coordd/os/log.h"
#include "libcoord/base/units.h"
#include "libcoord/clock/lease_clock.h"

enum { PERIOD_MS = 2000, PERIODS = 3 }; /* the smallest skew of these periods is reported */

static atomic_int lasting_ppm;

static void publish(int32_t ppm)
{
    bool was_large = abs(atomic_exchange(&lasting_ppm, ppm)) > CLOCK_SKEW_PPM_MAX;
    if (abs(ppm) > CLOCK_SKEW_PPM_MAX && !was_large)
        LOG_WARNING("clock-rates-differ", log_text("raw_clock", ppm > 0 ? "faster" : "slower"),
                    log_number("ppm", (uint64_t)abs(ppm)));
    else if (abs(ppm) <= CLOCK_SKEW_PPM_MAX && was_large)
        LOG_INFO("clock-rates-agree", log_number("ppm", (uint64_t)abs(ppm)));
}

void skew_look(void)
{
    static struct clock_pair last;
    static int64_t due_ns;
    static int32_t periods_ppm[PERIODS];
    static uint32_t count;
    if (clock_now_ns() < due_ns)
        return;
    struct clock_pair now = clock_pair_now();
    if (due_ns != 0)
        periods_ppm[count++ % PERIODS] = clock_skew_ppm(last, now);
    last = now;
    due_ns = clock_now_ns() + ms_to_ns(PERIOD_MS);
    int32_t least = periods_ppm[0];
    for (int i = 1; i < PERIODS; i++)
        least = abs(periods_ppm[i]) < abs(least) ? periods_ppm[i] : least;
    publish(least);
}

int32_t skew_ppm(void)
{
    return atomic_load(&lasting_ppm);
}
