/* units.c - see units.h. */
#define _GNU_SOURCE
#include "tools/common/units.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "libcoord/base/endpoints.h"

enum { PORT_MAX = 65535 };

bool units_parse_ids(const char *text, struct member_ids *ids)
{
    for (;; text++) {
        uint64_t id;
        text = units_parse_digits(text, &id);
        if (text == NULL || id == 0 || id > UINT32_MAX || ids->count == UNITS_IDS_MAX)
            return false;
        for (uint32_t i = 0; i < ids->count; i++)
            if (ids->list[i] == id)
                return false;
        ids->list[ids->count++] = (uint32_t)id;
        if (*text != ',')
            return *text == '\0';
    }
}

void units_format_span(uint64_t ms, char text[UNITS_TIME_BYTES])
{
    static const char *const names[] = {"ms", "s", "min", "h", "days"};
    static const uint64_t factors[] = {1000, 60, 60, 24};
    unsigned long long value = ms;
    size_t unit = 0;
    for (; unit < sizeof(factors) / sizeof(factors[0]) && value >= 2 * factors[unit]; unit++)
        value /= factors[unit];
    snprintf(text, UNITS_TIME_BYTES, "%llu %s", value, names[unit]);
}

void units_format_lease(uint64_t ms, char text[UNITS_TIME_BYTES])
{
    unsigned long long s = ms / 1000, m = s / 60, h = m / 60;
    if (ms <= 60 * 1000)
        snprintf(text, UNITS_TIME_BYTES, "%llums", (unsigned long long)ms);
    else if (h == 0)
        snprintf(text, UNITS_TIME_BYTES, "%llum%llus", m, s % 60);
    else if (h < 24)
        snprintf(text, UNITS_TIME_BYTES, "%lluh%llum%llus", h, m % 60, s % 60);
    else
        snprintf(text, UNITS_TIME_BYTES, "%llud%lluh%llum%llus", h / 24, h % 24, m % 60, s % 60);
}

bool units_parse_duration_ms(const char *text, int64_t *ret_ms)
{
    return units_parse_duration_up_to(text, UNITS_DURATION_MS_MAX, ret_ms);
}

/* One endpoint of the list. */
static const char *check_endpoint(const char *text, size_t length)
{
    static const char abstract[] = "unix-abstract:";
    if (length > strlen(abstract) && memcmp(text, abstract, strlen(abstract)) == 0)
        return NULL;
    if (length > 5 && memcmp(text, "unix:", 5) == 0)
        return text[5] == '/' ? NULL : "the path of a unix: endpoint is not absolute";
    if (memmem(text, length, "://", 3) != NULL)
        return "an endpoint must be host:port, not a URL";
    const char *colon = memrchr(text, ':', length);
    if (colon == NULL)
        return "an endpoint has no port";
    size_t host_length = (size_t)(colon - text);
    if (host_length == 0)
        return "an endpoint has no host";
    bool bracketed = text[0] == '[' && colon[-1] == ']' && host_length > 2;
    if (!bracketed && memchr(text, ':', host_length) != NULL)
        return "an IPv6 address needs brackets, as in [::1]:7400";
    if (!bracketed && strcspn(text, " []") < host_length)
        return "an endpoint must be host:port, [address]:port or unix:/path";

    uint64_t port = 0;
    const char *end = units_parse_digits(colon + 1, &port);
    if (end != text + length || port == 0 || port > PORT_MAX)
        return "a port must be a number from 1 to 65535";
    return NULL;
}

const char *units_check_endpoints(const char *text)
{
    const char *wrong = endpoints_next(&text) == 0 ? "the list is empty" : NULL;
    for (size_t length; wrong == NULL && (length = endpoints_next(&text)) > 0; text += length)
        wrong = check_endpoint(text, length);
    return wrong;
}

void units_format_time(uint64_t unix_ms, char text[UNITS_TIME_BYTES])
{
    time_t seconds = (time_t)(unix_ms / 1000);
    struct tm broken_down;
    char date[UNITS_TIME_BYTES];
    if (unix_ms == 0 || gmtime_r(&seconds, &broken_down) == NULL ||
        strftime(date, sizeof(date), "%Y-%m-%dT%H:%M:%S", &broken_down) == 0) {
        snprintf(text, UNITS_TIME_BYTES, "-");
        return;
    }
    snprintf(text, UNITS_TIME_BYTES, "%.20s.%03uZ", date, (unsigned)(unix_ms % 1000));
}
