/* timestamp.c - see timestamp.h. */
#include "libcoord/base/timestamp.h"

#include <string.h>

#include "libcoord/base/check.h"

enum { YEAR, MONTH, DAY, HOUR, MINUTE, SECOND, MILLISECOND, FIELDS_COUNT };
enum { FIRST_YEAR = 1970, MINUTE_MS = 60 * 1000, DAY_MS = 24 * 60 * MINUTE_MS };

static const struct field {
    char prefix; /* or 0 */
    int digits_count, min, max;
} fields[FIELDS_COUNT] = {{0, 4, FIRST_YEAR, 9999}, {'-', 2, 1, 12}, {'-', 2, 1, 31},
                          {'T', 2, 0, 23},          {':', 2, 0, 59}, {':', 2, 0, 59},
                          {'.', 3, 0, 999}};

static int64_t leap_years_through(int64_t year)
{
    return year / 4 - year / 100 + year / 400;
}

/* Returns the days from 1970 to the first of the month. Month 13 is the next January. */
static int64_t days_before(int64_t year, int64_t month)
{
    static const int in_common_year[] = {0,   31,  59,  90,  120, 151, 181,
                                         212, 243, 273, 304, 334, 365};
    /* NOLINTNEXTLINE(clang-analyzer-core.UndefinedBinaryOperatorResult): the month is 1 to 13 */
    return (year - FIRST_YEAR) * 365 + in_common_year[month - 1] +
           leap_years_through(month > 2 ? year : year - 1) - leap_years_through(FIRST_YEAR - 1);
}

struct timestamp_date timestamp_date(int64_t unix_ms)
{
    CHECK(unix_ms >= 0 && unix_ms <= TIMESTAMP_MS_MAX);
    int64_t days = unix_ms / DAY_MS, year = FIRST_YEAR + days / 365, month = 12;
    while (days_before(year, 1) > days)
        year--;
    while (month > 1 && days_before(year, month) > days)
        month--;
    return (struct timestamp_date){year, month, days - days_before(year, month) + 1};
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
    int64_t total = days_before(values[YEAR], values[MONTH]) + values[DAY] - 1;
    if (total >= days_before(values[YEAR], values[MONTH] + 1))
        return false;
    for (int i = HOUR; i < FIELDS_COUNT; i++)
        total = total * (fields[i].max + 1) + values[i];
    total -= offset_ms;
    if (total < 0 || total > TIMESTAMP_MS_MAX)
        return false;
    *ret_unix_ms = total;
    return true;
}
