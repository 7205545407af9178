/* record.c - see record.h. */
#include "libcoord/src/once/record.h"

#include <stdio.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/base/timestamp.h"

static bool is_plain(char c)
{
    return c >= ' ' && c <= '~' && c != '"' && c != '\\';
}

struct slice once_record_format(const struct once_record *r, char buffer[ONCE_RECORD_BYTES])
{
    char tick[TIMESTAMP_BYTES], called[TIMESTAMP_BYTES], finished[TIMESTAMP_BYTES];
    char host[ONCE_HOST_BYTES] = "";
    timestamp_format(r->tick_ms, tick);
    timestamp_format(r->called_ms, called);
    timestamp_format(r->finished_ms, finished);
    for (size_t i = 0; i < sizeof host - 1 && r->host[i] != '\0'; i++)
        host[i] = (char)(is_plain(r->host[i]) ? r->host[i] : '?');
    int length = snprintf(buffer, ONCE_RECORD_BYTES,
                          "{\"tick\":\"%s\",\"called\":\"%s\",\"finished\":\"%s\",\"host\":\"%s\"}",
                          tick, called, finished, host);
    CHECK(length > 0 && length < ONCE_RECORD_BYTES);
    return slice_of(buffer, (size_t)length);
}

/* Reads `opening` and the text up to the next quote, and advances past that quote. */
static bool take_text(struct slice *rest, const char *opening, char *ret, size_t ret_bytes)
{
    size_t at = strlen(opening), length = 0;
    if (rest->length < at || memcmp(rest->data, opening, at) != 0)
        return false;
    while (at < rest->length && length < ret_bytes - 1 && is_plain((char)rest->data[at]))
        ret[length++] = (char)rest->data[at++];
    ret[length] = '\0';
    if (at == rest->length || rest->data[at] != '"')
        return false;
    *rest = slice_of(rest->data + at + 1, rest->length - at - 1);
    return true;
}

static bool take_time(struct slice *rest, const char *opening, int64_t *ret_ms)
{
    char text[TIMESTAMP_BYTES];
    return take_text(rest, opening, text, sizeof text) && timestamp_parse(text, ret_ms);
}

bool once_record_parse(struct slice content, struct once_record *ret)
{
    struct once_record r = {.tick_ms = 0};
    if (content.length > 0 && !(take_time(&content, "{\"tick\":\"", &r.tick_ms) &&
                                take_time(&content, ",\"called\":\"", &r.called_ms) &&
                                take_time(&content, ",\"finished\":\"", &r.finished_ms) &&
                                take_text(&content, ",\"host\":\"", r.host, sizeof r.host)))
        return false;
    *ret = r;
    return true;
}
