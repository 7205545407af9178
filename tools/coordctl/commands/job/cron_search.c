/* cron_search.c - finds the ticks of a schedule; see cron.h.
 *
 * The search steps through Unix minutes and converts each to local time, because only that
 * direction is unambiguous. Summer time follows Debian's cron(8): a fixed time that the clock skips
 * is due at the jump, and one that the clock repeats is due only the first time. */
#include "libcoord/base/timestamp.h"
#include "tools/coordctl/commands/job/cron.h"

enum {
    MINUTE_MS = 60000,
    HOUR_MINUTES = 60,
    DAY_MINUTES = 24 * HOUR_MINUTES,
    SHIFT_MINUTES_MAX = 3 * HOUR_MINUTES, /* cron does not take a larger jump for summer time */
    SEARCH_MINUTES_MAX = CRON_SEARCH_YEARS_MAX * 366 * DAY_MINUTES,
    FIRST_WEEKDAY = 4, /* 1970 began on a Thursday */
};

static bool has(const struct cron *c, int field, int64_t value)
{
    return (c->values[field] >> value & 1) != 0;
}

/* Converts minutes since 1970 from UTC to the local clock. */
static int64_t local_of(cron_zone *zone, int64_t minute)
{
    return minute + zone(minute * 60) / 60;
}

/* Returns whether all fields but the minute match. */
static bool matches_hour(const struct cron *c, int64_t local)
{
    if (!has(c, CRON_HOUR, local % DAY_MINUTES / HOUR_MINUTES))
        return false;
    struct timestamp_date date = timestamp_date(local * MINUTE_MS);
    bool day = has(c, CRON_DAY, date.day);
    bool weekday = has(c, CRON_WEEKDAY, (local / DAY_MINUTES + FIRST_WEEKDAY) % 7);
    return has(c, CRON_MONTH, date.month) &&
           (c->takes_either_day ? day || weekday : day && weekday);
}

static bool matches(const struct cron *c, int64_t local)
{
    return has(c, CRON_MINUTE, local % HOUR_MINUTES) && matches_hour(c, local);
}

/* Returns whether the clock has shown this time before, because it was set back. */
static bool is_repeated(cron_zone *zone, int64_t minute)
{
    int64_t local = local_of(zone, minute);
    int64_t shift = local_of(zone, minute - SHIFT_MINUTES_MAX) + SHIFT_MINUTES_MAX - local;
    return shift > 0 && shift <= SHIFT_MINUTES_MAX && local_of(zone, minute - shift) == local;
}

static bool is_tick(const struct cron *c, cron_zone *zone, int64_t minute)
{
    int64_t local = local_of(zone, minute);
    if (!c->is_fixed_time)
        return matches(c, local);
    int64_t skipped = local_of(zone, minute - 1) + 1;
    for (; skipped < local && local - skipped <= SHIFT_MINUTES_MAX; skipped++)
        if (matches(c, skipped))
            return true;
    return matches(c, local) && !is_repeated(zone, minute);
}

/* Returns the distance to the next minute that can be a tick. It passes over the rest of an hour
 * that does not match, unless the clock jumps nearby. */
static int64_t stride(const struct cron *c, cron_zone *zone, int64_t minute, int direction)
{
    int64_t local = local_of(zone, minute);
    if (matches_hour(c, local) ||
        zone((minute - HOUR_MINUTES) * 60) != zone((minute + HOUR_MINUTES) * 60))
        return 1;
    return direction > 0 ? HOUR_MINUTES - local % HOUR_MINUTES : local % HOUR_MINUTES + 1;
}

/* Returns whether the minute is within the years of timestamp.h in every zone. */
static bool is_in_calendar(int64_t minute)
{
    const int64_t margin = INT64_C(2) * DAY_MINUTES;
    return minute > margin && minute < TIMESTAMP_MS_MAX / MINUTE_MS - margin;
}

static int64_t search(const struct cron *c, cron_zone *zone, int64_t first, int direction)
{
    int64_t minute = first;
    while (is_in_calendar(minute) && (minute - first) * direction < SEARCH_MINUTES_MAX) {
        if (is_tick(c, zone, minute))
            return minute * MINUTE_MS;
        minute += direction * stride(c, zone, minute, direction);
    }
    return 0;
}

int64_t cron_last_ms(const struct cron *c, cron_zone *zone, int64_t unix_ms)
{
    return search(c, zone, unix_ms / MINUTE_MS, -1);
}

int64_t cron_next_ms(const struct cron *c, cron_zone *zone, int64_t unix_ms)
{
    return search(c, zone, unix_ms / MINUTE_MS + 1, 1);
}
