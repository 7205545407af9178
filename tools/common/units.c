/* units.c - see units.h. */
#define _GNU_SOURCE
#include "tools/common/units.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "libcoord/base/endpoints.h"
#include "libcoord/base/utf8.h"
#include "tools/common/memory.h"
#include "tools/common/width.h"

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

bool units_is_text(const void *data, size_t length)
{
    return utf8_is_text(data, length);
}

size_t units_columns(const char *text)
{
    return width_of(text, strlen(text));
}

static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

bool units_parse_base64(char *text, size_t *ret_length)
{
    size_t digits = strspn(text, alphabet), padding = strspn(text + digits, "="), length = 0;
    if (text[digits + padding] != '\0' || padding > 2 || (digits + padding) % 4 != 0)
        return false;
    uint32_t bits = 0;
    for (size_t i = 0; i < digits; i++) {
        bits = (bits & 0xff) << 6 | (uint32_t)(strchr(alphabet, text[i]) - alphabet);
        if (i % 4 != 0)
            text[length++] = (char)(bits >> (6 - 2 * (i % 4)) & 0xff);
    }
    *ret_length = length;
    return true;
}

char *units_base64(const void *data, size_t length)
{
    const uint8_t *in = data;
    char *text = memory_resize(NULL, (length + 2) / 3 * 4 + 1, 1);
    char *out = text;
    for (size_t i = 0; i < length; i += 3) {
        size_t left = length - i;
        uint32_t group = (uint32_t)in[i] << 16;
        group |= left > 1 ? (uint32_t)in[i + 1] << 8 : 0;
        group |= left > 2 ? in[i + 2] : 0;
        *out++ = alphabet[group >> 18 & 63];
        *out++ = alphabet[group >> 12 & 63];
        *out++ = left > 1 ? alphabet[group >> 6 & 63] : '=';
        *out++ = left > 2 ? alphabet[group & 63] : '=';
    }
    *out = '\0';
    return text;
}

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

enum { WORD_BYTES_MAX = 32 };

size_t units_distance(const char *a, const char *b)
{
    /* of[i][j]: between the first i letters of a and the first j of b */
    size_t of[WORD_BYTES_MAX + 1][WORD_BYTES_MAX + 1], a_length = strlen(a), b_length = strlen(b);
    if (a_length > WORD_BYTES_MAX || b_length > WORD_BYTES_MAX)
        return SIZE_MAX;
    for (size_t i = 0; i <= a_length; i++) {
        for (size_t j = 0; j <= b_length; j++) {
            of[i][j] = i + j;
            if (i == 0 || j == 0)
                continue;
            bool same = a[i - 1] == b[j - 1];
            of[i][j] = smaller(smaller(of[i - 1][j], of[i][j - 1]) + 1, of[i - 1][j - 1] + !same);
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                of[i][j] = smaller(of[i][j], of[i - 2][j - 2] + 1);
        }
    }
    return of[a_length][b_length];
}

char *units_path_resolve(const char *directory, const char *path)
{
    char *whole = memory_join(path[0] == '/' ? "" : directory, "/", path), *out = whole;
    for (const char *at = whole; *at != '\0';) {
        size_t length = strcspn(++at, "/");
        if (length == 2 && strncmp(at, "..", 2) == 0) {
            while (out > whole && *--out != '/')
                continue;
        } else if (length > 1 || (length == 1 && *at != '.')) {
            *out++ = '/';
            memmove(out, at, length);
            out += length;
        }
        at += length;
    }
    out[out == whole] = '\0'; /* the root keeps its slash */
    return whole;
}

const char *units_path_cell(const char *path, char ret[UNITS_CELL_NAME_BYTES])
{
    size_t length = strncmp(path, "/ls/", 4) == 0 ? strcspn(path + 4, "/") : 0;
    if (length == 0 || (length == strlen("local") && strncmp(path + 4, "local", length) == 0))
        return NULL;
    length = length < UNITS_CELL_NAME_BYTES ? length : UNITS_CELL_NAME_BYTES - 1;
    memcpy(ret, path + 4, length);
    ret[length] = '\0';
    return ret;
}

const char *units_path_inside(const char *path)
{
    if (strncmp(path, "/ls/", 4) != 0)
        return path;
    const char *rest = strchr(path + 4, '/');
    return rest != NULL ? rest : "/";
}
