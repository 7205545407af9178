/* tick.c - see tick.h.
 *
 * Ticks are the multiples of the period in Unix time. That alone fails for a timer near the start
 * of a tick, which may fire on either side of it: a daily job at 01:00 in Berlin fires at 00:00 UTC
 * in winter, and at 23:00 UTC in summer. So the time of the recorded call decides the close cases.
 * No time zone is needed, and replicas need not agree on one. */
#include "libcoord/src/once/tick.h"

#include "libcoord/base/check.h"
#include "libcoord/base/timestamp.h"

enum {
    /* The tolerance is 1/20 period: 72 minutes for a daily job, enough for summer time. */
    TOLERANCE_PARTS = 20,
    EARLY_MS_MAX = 1000, /* a call this early, within the tolerance, gets the coming tick */
    SKEW_MS_MIN = 60000, /* a recorded call may lead the clock by this, or half a period if more */
};

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

const char *once_call_fault(const struct once_call *call)
{
    if ((call->period_ms != 0) == (call->tick_ms != 0))
        return "period_ms, tick_ms: give one of them";
    if (call->period_ms < 0 || call->period_ms > ONCE_PERIOD_MS_MAX)
        return "period_ms: must be from 1 ms to 366 days";
    if (call->called_ms <= 0 || call->called_ms > TIMESTAMP_MS_MAX - 2 * ONCE_PERIOD_MS_MAX)
        return "called_ms: must be a Unix time in milliseconds";
    /* A future tick blocks the job until its time. The limit leaves room for a local date, which is
     * up to 14 hours ahead of UTC. */
    if (call->tick_ms < 0 || call->tick_ms > call->called_ms + ONCE_DAY_MS)
        return "tick_ms: must be after 1970, and at most a day ahead of the clock";
    return NULL;
}

static int64_t tick_of_period(const struct once_call *call, const struct once_record *last)
{
    int64_t period_ms = call->period_ms, tolerance_ms = period_ms / TOLERANCE_PARTS;
    int64_t at_ms = call->called_ms + (tolerance_ms < EARLY_MS_MAX ? tolerance_ms : EARLY_MS_MAX);
    int64_t tick_ms = at_ms - at_ms % period_ms;
    int64_t since_call_ms = call->called_ms - last->called_ms;
    /* A call at almost the time of the recorded one is the same firing of the timer. */
    if (tick_ms > last->tick_ms && since_call_ms < tolerance_ms && -since_call_ms < tolerance_ms)
        return last->tick_ms;
    /* A call almost a period after the recorded call and its tick is the next firing. */
    if (tick_ms <= last->tick_ms &&
        call->called_ms >= later(last->called_ms, last->tick_ms) + period_ms - tolerance_ms)
        return tick_ms + period_ms;
    return tick_ms;
}

static bool is_from_the_future(const struct once_record *last, int64_t period_ms, int64_t now_ms)
{
    int64_t limit_ms = now_ms + later(period_ms / 2, SKEW_MS_MIN);
    return last->called_ms > limit_ms || last->tick_ms > limit_ms + ONCE_DAY_MS;
}

enum once_verdict once_decide(const struct once_call *call, const struct once_record *last,
                              int64_t now_ms, int64_t *ret_tick_ms)
{
    CHECK(once_call_fault(call) == NULL);
    int64_t tick_ms = call->period_ms != 0 ? tick_of_period(call, last) : call->tick_ms;
    if (tick_ms < last->tick_ms &&
        is_from_the_future(last, call->period_ms, later(now_ms, call->called_ms)))
        return ONCE_FUTURE;
    if (tick_ms <= last->tick_ms)
        return ONCE_FINISHED;
    *ret_tick_ms = tick_ms;
    return ONCE_DUE;
}
