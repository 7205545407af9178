/* moment.c - see moment.h. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/past/moment.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "libcoord/base/timestamp.h"
#include "libcoord/base/units.h"
#include "libcoord/clock/lease_clock.h"
#include "tools/common/text.h"

#define NO_MOMENT "is no revision, no age such as 2h, and no time such as 03:12 or 2027-01-08T03:12"

enum { DAY_S = 24 * 60 * 60, TM_FIRST_YEAR = 1900 };

const struct option_row option_at = {.name = "at",
                                     .kind = OPTION_TEXT,
                                     .argument = "WHEN",
                                     .help = "as it was at this time, age or revision",
                                     .excludes = "before"};

const struct option_row option_before = {.name = "before",
                                         .kind = OPTION_NUMBER,
                                         .argument = "REVISION",
                                         .help = "as it was just before this revision"};

static struct tm local_parts(int64_t unix_ms)
{
    struct tm parts = {0};
    tzset();
    (void)localtime_r(&(time_t){(time_t)(unix_ms / 1000)}, &parts);
    return parts;
}

/* Turns a reading of the local clock into a Unix time. Around a change of the zone's offset, a
 * reading has two times or none. */
static const char *from_local(int64_t clock_ms, int64_t *ret_ms)
{
    int64_t found_ms = -1;
    for (int side = -1; side <= 1; side += 2) {
        long offset_s = local_parts(clock_ms + INT64_C(1000) * side * DAY_S).tm_gmtoff;
        int64_t time_ms = clock_ms - INT64_C(1000) * offset_s;
        if (local_parts(time_ms).tm_gmtoff != offset_s)
            continue;
        if (found_ms >= 0 && found_ms != time_ms)
            return "is ambiguous, because the clocks were set back; give the date and the offset, "
                   "as in 2026-10-25T02:30+02:00";
        found_ms = time_ms;
    }
    *ret_ms = found_ms;
    return found_ms > 0 ? NULL : "does not exist in the local time zone";
}

/* Reads a time on the date of `day`. `time` may be "". */
static bool parse_on(const struct tm *day, const char *time, int64_t *ret_clock_ms)
{
    char text[2 * MOMENT_TEXT_BYTES];
    const char *start = time[0] == '\0' ? "" : time[1] == ':' ? "T0" : "T";
    snprintf(text, sizeof(text), "%04d-%02d-%02d%s%.30s", day->tm_year + TM_FIRST_YEAR,
             day->tm_mon + 1, day->tm_mday, start, time);
    return (time[0] == '\0' || strchr(time, ':') != NULL) && timestamp_parse(text, ret_clock_ms);
}

/* Reads the date with which the text begins, if any. Returns the rest, or NULL. */
static const char *take_date(const char *text, struct tm *day, bool *ret_has_year)
{
    static const char *const formats[] = {"%Y-%m-%d", "%b %d %Y", "%b %d"};
    for (size_t i = 0; i < sizeof(formats) / sizeof(formats[0]); i++) {
        struct tm read = *day;
        const char *rest = strptime(text, formats[i], &read);
        if (rest != NULL && strchr(" T", *rest) != NULL) {
            *day = read;
            *ret_has_year = strchr(formats[i], 'Y') != NULL;
            return rest + (*rest != '\0');
        }
    }
    return NULL;
}

static const char *parse_time(const char *text, int64_t now_ms, int64_t *ret_ms)
{
    struct tm day = local_parts(now_ms);
    bool has_year = false;
    const char *rest = take_date(text, &day, &has_year), *time = rest != NULL ? rest : text;
    bool has_zone = strpbrk(time, "Z+-") != NULL;
    int64_t clock_ms, clock_now_ms = now_ms + (has_zone ? 0 : 1000 * local_parts(now_ms).tm_gmtoff);

    if ((rest == NULL && time[0] == '\0') || !parse_on(&day, time, &clock_ms))
        return NO_MOMENT;
    if (rest == NULL) {
        clock_ms += INT64_C(1000) * DAY_S; /* with a zone, its day may be ahead of ours */
        while (clock_ms > clock_now_ms)
            clock_ms -= INT64_C(1000) * DAY_S;
    } else if (!has_year && clock_ms > clock_now_ms) {
        day.tm_year--;
        if (!parse_on(&day, time, &clock_ms))
            return NO_MOMENT;
    }
    *ret_ms = clock_ms;
    return has_zone ? NULL : from_local(clock_ms, ret_ms);
}

const char *moment_parse(const char *text, int64_t now_ms, coord_moment *ret)
{
    int64_t time_ms = 0, age_ms;
    *ret = (coord_moment){0};
    if (units_parse_u64(text, &ret->revision))
        return ret->revision > 0 ? NULL : "is no revision";
    const char *wrong = NULL;
    if (units_parse_duration_up_to(text, (uint64_t)now_ms - 1, &age_ms))
        time_ms = now_ms - age_ms;
    else
        wrong = parse_time(text, now_ms, &time_ms);
    *ret = (coord_moment){.time_ms = (uint64_t)time_ms};
    return wrong != NULL      ? wrong
           : time_ms > now_ms ? "is in the future"
           : time_ms <= 0     ? NO_MOMENT
                              : NULL;
}

int moment_of_option(const struct arguments *a, const struct option_row *row, coord_moment *ret)
{
    const char *text = option_text(a, row), *wrong = moment_parse(text, kernel_unix_ms(), ret);
    return wrong == NULL ? EXIT_DONE
                         : text_fail(EXIT_USAGE, "--%s: '%s' %s", row->name, text, wrong);
}

bool moment_is_given(const struct arguments *a)
{
    return option_text(a, &option_at) != NULL || option_number(a, &option_before) != 0;
}

int moment_of(const struct arguments *a, coord_moment *ret)
{
    if (option_text(a, &option_at) != NULL)
        return moment_of_option(a, &option_at, ret);
    *ret = (coord_moment){.revision = option_number(a, &option_before) - 1};
    return ret->revision > 0 ? EXIT_DONE
                             : text_fail(EXIT_USAGE, "--before: 1 is the first revision");
}

static void format(uint64_t unix_ms, bool has_seconds, char text[MOMENT_TEXT_BYTES])
{
    const struct tm then = local_parts((int64_t)unix_ms), now = local_parts(kernel_unix_ms());
    size_t length = 0;
    if (!has_seconds || then.tm_year != now.tm_year || then.tm_yday != now.tm_yday) {
        length = strftime(text, MOMENT_TEXT_BYTES, "%b ", &then);
        length += (size_t)snprintf(text + length, MOMENT_TEXT_BYTES - length, "%d ", then.tm_mday);
    }
    if (then.tm_year != now.tm_year)
        length += strftime(text + length, MOMENT_TEXT_BYTES - length, "%Y ", &then);
    (void)strftime(text + length, MOMENT_TEXT_BYTES - length, has_seconds ? "%H:%M:%S" : "%H:%M",
                   &then);
}

void moment_format_minute(uint64_t unix_ms, char text[MOMENT_TEXT_BYTES])
{
    format(unix_ms, false, text);
}

void moment_format_second(uint64_t unix_ms, char text[MOMENT_TEXT_BYTES])
{
    format(unix_ms, true, text);
}
