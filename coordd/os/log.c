/* log.c - see log.h. */
#define _GNU_SOURCE
#include "coordd/os/log.h"

#include <errno.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "coordd/os/clock.h"
#include "coordd/os/scope.h"
#include "libcoord/base/text_escape.h"
#include "libcoord/base/utf8.h"

/* A line under construction. Once full it takes nothing more. */
struct line {
    char *out;
    size_t length, length_max;
};

static void put(struct line *l, const char *text, size_t length)
{
    size_t room = l->length_max - l->length;
    if (length > room)
        length = room;
    memcpy(l->out + l->length, text, length);
    l->length += length;
}

static void put_string(struct line *l, const char *text)
{
    put(l, text, strlen(text));
}

/* The length of the control character at `text`, or 0. A tab counts, as it separates fields. */
static size_t control_bytes(const char *text)
{
    uint32_t code;
    size_t length = utf8_decode(text, strnlen(text, 4), &code);
    return length > 0 && (code == '\t' || text_needs_escape(code)) ? length : 0;
}

static bool is_plain(const char *text)
{
    if (*text == '\0')
        return false;
    for (const char *c = text; *c != '\0'; c++) {
        if (*c == ' ' || *c == '"' || *c == '\\' || *c == '=' || control_bytes(c) > 0)
            return false;
    }
    return true;
}

static void put_quoted(struct line *l, const char *text)
{
    put(l, "\"", 1);
    for (const char *c = text, *control_end = text; *c != '\0'; c++) {
        char escaped[8];
        if (c >= control_end)
            control_end = c + control_bytes(c);
        if (*c == '"' || *c == '\\') {
            put(l, "\\", 1);
            put(l, c, 1);
        } else if (c < control_end) {
            (void)snprintf(escaped, sizeof escaped, "\\x%02x", (unsigned char)*c);
            put_string(l, escaped);
        } else {
            put(l, c, 1);
        }
    }
    put(l, "\"", 1);
}

size_t log_format_time(char out[LOG_TIME_BYTES], int64_t wall_ms)
{
    time_t seconds = (time_t)(wall_ms / 1000);
    struct tm utc;
    if (gmtime_r(&seconds, &utc) == NULL)
        memset(&utc, 0, sizeof utc);
    size_t length = strftime(out, LOG_TIME_BYTES, "%Y-%m-%dT%H:%M:%S", &utc);
    (void)snprintf(out + length, LOG_TIME_BYTES - length, ".%03dZ ", (int)(wall_ms % 1000));
    return strlen(out);
}

size_t log_format_event(char *out, size_t out_bytes, const char *event,
                        const struct log_field *fields, size_t count)
{
    struct line l = {.out = out, .length_max = out_bytes - 1};
    put_string(&l, event);
    for (size_t i = 0; i < count; i++) {
        char number[24];
        put(&l, " ", 1);
        put_string(&l, fields[i].key);
        put(&l, "=", 1);
        if (fields[i].text == NULL) {
            (void)snprintf(number, sizeof number, "%" PRIu64, fields[i].number);
            put_string(&l, number);
        } else if (is_plain(fields[i].text)) {
            put_string(&l, fields[i].text);
        } else {
            put_quoted(&l, fields[i].text);
        }
    }
    out[l.length] = '\0';
    return l.length;
}

size_t log_format(char *out, int64_t wall_ms, enum log_level level, const char *event,
                  const struct log_field *fields, size_t count)
{
    static const char *const levels[] = {
        [LOG_LEVEL_ERROR] = "error ", [LOG_LEVEL_WARNING] = "warning ", [LOG_LEVEL_INFO] = "info "};
    struct line l = {.out = out, .length_max = LOG_LINE_BYTES_MAX - 1 /* the newline */};
    l.length = log_format_time(out, wall_ms);
    put_string(&l, levels[level]);
    l.length += log_format_event(out + l.length, l.length_max - l.length, event, fields, count);
    out[l.length++] = '\n';
    out[l.length] = '\0';
    return l.length;
}

/* Lines for which nobody made room. They are counted until one can be told of them. */
static atomic_uint_least64_t dropped;

static void tell_dropped(void)
{
    char line[LOG_LINE_BYTES_MAX];
    uint64_t count = atomic_exchange(&dropped, 0);
    if (count == 0)
        return;
    const struct log_field fields[] = {
        log_number("dropped", count),
        log_text("text", "log lines were dropped because the reader of the log stalled")};
    size_t length = log_format(line, clock_wall_ms(), LOG_LEVEL_WARNING, "log", fields, 2);
    if (write(STDERR_FILENO, line, length) < 0)
        atomic_fetch_add(&dropped, count);
}

void log_write(enum log_level level, const char *event, const struct log_field *fields,
               size_t count)
{
    char line[LOG_LINE_BYTES_MAX], head[LOG_LINE_BYTES_MAX];
    const struct scope *scope = scope_current();
    const char *cell = scope == NULL ? NULL : scope->cell;
    if (cell != NULL) {
        (void)log_format_event(head, sizeof head, event,
                               (struct log_field[]){log_text("cell", cell)}, 1);
        event = head;
    }
    tell_dropped();
    size_t length = log_format(line, clock_wall_ms(), level, event, fields, count);
    if (write(STDERR_FILENO, line, length) < 0 && errno == EAGAIN)
        atomic_fetch_add(&dropped, 1);
}
