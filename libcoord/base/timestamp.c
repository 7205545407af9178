/* timestamp.c - see timestamp.h. */
#define _GNU_SOURCE
#include "libcoord/base/timestamp.h"

#include <string.h>
#include <time.h>

#include "libcoord/base/check.h"

enum { YEAR, MONTH, DAY, HOUR, MINUTE, SECOND, MILLISECOND, FIELDS_COUNT };
enum { FIRST_YEAR = 1970, TM_FIRST_YEAR = 1900 };
enum { DAY_S = 24 * 60 * 60, MINUTE_MS = 60 * 1000, DAY_MS = 1000 * DAY_S };

static const struct field {
    char prefix; /* or 0 */
    int digits_count, min, max;
} fields[FIELDS_COUNT] = {{0, 4, FIRST_YEAR, 9999}, {'-', 2, 1, 12}, {'-', 2, 1, 31},
                          {'T', 2, 0, 23},          {':', 2, 0, 59}, {':', 2, 0, 59},
                          {'.', 3, 0, 999}};

/* This file asks libc only about noon. Under a zone such as right/UTC, gmtime_r and timegm count
 * leap seconds, and the machines of one job would read its record differently. */
struct timestamp_date timestamp_date(int64_t unix_ms)
{
    CHECK(unix_ms >= 0 && unix_ms <= TIMESTAMP_MS_MAX);
    const time_t noon = unix_ms / DAY_MS * DAY_S + DAY_S / 2;
    struct tm parts;
    CHECK(gmtime_r(&noon, &parts) != NULL);
    return (struct timestamp_date){parts.tm_year + TM_FIRST_YEAR, parts.tm_mon + 1, parts.tm_mday};
}

void timestamp_format(int64_t unix_ms, char ret[TIMESTAMP_BYTES])
{
    struct timestamp_date date = timestamp_date(unix_ms);
    int64_t values[FIELDS_COUNT] = {[YEAR] = date.year, [MONTH] = date.month, [DAY] = date.day};
    int64_t rest = unix_ms % DAY_MS;
    for (int i = MILLISECOND; i >= HOUR; i--) {
        values[i] = rest % (fields[i].max + 1);
        rest /= fields[i].max + 1;
    }
    for (int i = 0; i < FIELDS_COUNT; i++) {
        if (fields[i].prefix != 0)
            *ret++ = fields[i].prefix;
        for (int k = fields[i].digits_count - 1; k >= 0; k--, values[i] /= 10)
            ret[k] = (char)('0' + values[i] % 10);
        ret += fields[i].digits_count;
    }
    memcpy(ret, "Z", sizeof "Z");
}

/* Reads the digits of a field, and advances past them. */
static bool take_digits(const char **at, const struct field *f, int64_t *ret)
{
    int64_t value = 0;
    for (int k = 0; k < f->digits_count; k++, ++*at) {
        if (**at < '0' || **at > '9')
            return false;
        value = 10 * value + (**at - '0');
    }
    *ret = value;
    return value >= f->min && value <= f->max;
}

static bool parse_zone(const char *at, int64_t *ret_offset_ms)
{
    int64_t hours, minutes, sign = *at == '-' ? -1 : 1;
    if (*at != '+' && *at != '-')
        return *at == '\0' || strcmp(at, "Z") == 0;
    at++;
    if (!take_digits(&at, &fields[HOUR], &hours))
        return false;
    at += *at == ':';
    if (!take_digits(&at, &fields[MINUTE], &minutes) || *at != '\0')
        return false;
    *ret_offset_ms = sign * (60 * hours + minutes) * MINUTE_MS;
    return true;
}

bool timestamp_parse(const char *text, int64_t *ret_unix_ms)
{
    int64_t values[FIELDS_COUNT] = {[MONTH] = 1, [DAY] = 1}, offset_ms = 0;
    int count = 0;
    for (; count < FIELDS_COUNT && (count == 0 || *text == fields[count].prefix); count++) {
        text += count > 0;
        if (!take_digits(&text, &fields[count], &values[count]))
            return false;
    }
    if (count <= MONTH || (count <= HOUR && *text != '\0') || !parse_zone(text, &offset_ms))
        return false;
    struct tm noon = {.tm_year = (int)values[YEAR] - TM_FIRST_YEAR,
                      .tm_mon = (int)values[MONTH] - 1,
                      .tm_mday = (int)values[DAY],
                      .tm_hour = 12};
    int64_t total = timegm(&noon) / DAY_S;
    if (noon.tm_mday != values[DAY]) /* the month has no such day */
        return false;
    for (int i = HOUR; i < FIELDS_COUNT; i++)
        total = total * (fields[i].max + 1) + values[i];
    total -= offset_ms;
    if (total < 0 || total > TIMESTAMP_MS_MAX)
        return false;
    *ret_unix_ms = total;
    return true;
}
