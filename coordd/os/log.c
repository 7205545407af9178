/* log.c - see log.h. */
#define _GNU_SOURCE
#include "coordd/os/log.h"

#include <errno.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "coordd/os/clock.h"
#include "coordd/os/scope.h"
#include "libcoord/base/check.h"
#include "libcoord/base/text_escape.h"
#include "libcoord/base/utf8.h"

enum { FIELDS_MAX = 32, PRIORITY_BYTES = 3 };

static const struct {
    const char *name, *priority;
} levels[] = {[LOG_LEVEL_ERROR] = {"error", "<3>"},
              [LOG_LEVEL_WARNING] = {"warning", "<4>"},
              [LOG_LEVEL_INFO] = {"info", "<6>"}};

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
    struct line l = {.out = out, .length_max = LOG_LINE_BYTES_MAX - 1 /* the newline */};
    l.length = log_format_time(out, wall_ms);
    put_string(&l, levels[level].name);
    put(&l, " ", 1);
    l.length += log_format_event(out + l.length, l.length_max - l.length, event, fields, count);
    out[l.length++] = '\n';
    out[l.length] = '\0';
    return l.length;
}

/* ---- JSON ---- */

static bool put_whole(struct line *l, const char *text)
{
    bool fits = strlen(text) <= l->length_max - l->length;
    if (fits)
        put_string(l, text);
    return fits;
}

/* The inside of a string. False: it was cut between two characters. */
static bool put_json_text(struct line *l, const char *text)
{
    while (*text != '\0') {
        char one[12] = "\\ufffd";
        uint32_t code;
        size_t length = utf8_decode(text, strnlen(text, 4), &code);
        if (length > 0 && (code == '\t' || text_needs_escape(code)))
            (void)snprintf(one, sizeof one, "\\u%04" PRIx32, code);
        else if (length > 0)
            (void)snprintf(one, sizeof one, "%s%.*s", code == '"' || code == '\\' ? "\\" : "",
                           (int)length, text);
        if (!put_whole(l, one))
            return false;
        text += length > 0 ? length : 1;
    }
    return true;
}

static bool is_key_taken(const struct log_field *fields, size_t index)
{
    static const char *const own[] = {"time", "level", "event", "truncated"};
    bool taken = false;
    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++)
        taken |= strcmp(fields[index].key, own[i]) == 0;
    for (size_t i = 0; i < index; i++)
        taken |= strcmp(fields[index].key, fields[i].key) == 0;
    return taken;
}

/* False: it was cut, or left out. A closing quote may lie one byte beyond length_max. */
static bool put_json_field(struct line *l, const struct log_field *field, bool renamed)
{
    size_t before = l->length;
    char value[24] = "\"";
    if (field->text == NULL)
        (void)snprintf(value, sizeof value, "%" PRIu64, field->number);
    if (!put_whole(l, renamed ? ",\"field_" : ",\"") || !put_json_text(l, field->key) ||
        !put_whole(l, "\":") || !put_whole(l, value)) {
        l->length = before;
        return false;
    }
    if (field->text == NULL)
        return true;
    bool is_whole = put_json_text(l, field->text) && l->length < l->length_max;
    l->out[l->length++] = '"';
    return is_whole;
}

size_t log_format_json(char *out, int64_t wall_ms, enum log_level level, const char *event,
                       const struct log_field *fields, size_t count)
{
    static const char cut_end[] = ",\"truncated\":true}\n";
    struct line l = {.out = out, .length_max = LOG_LINE_BYTES_MAX - sizeof cut_end - 1};
    char time[LOG_TIME_BYTES];
    time[log_format_time(time, wall_ms) - 1] = '\0';
    l.length = (size_t)snprintf(out, l.length_max, "{\"time\":\"%s\",\"level\":\"%s\"", time,
                                levels[level].name);
    const struct log_field first = log_text("event", event);
    bool is_whole = put_json_field(&l, &first, false);
    for (size_t i = 0; i < count && is_whole; i++)
        is_whole = put_json_field(&l, &fields[i], is_key_taken(fields, i));
    l.length_max = LOG_LINE_BYTES_MAX - 1;
    put_string(&l, is_whole ? "}\n" : cut_end);
    out[l.length] = '\0';
    return l.length;
}

/* ---- writing ---- */

/* Standard error belongs to the process, and so do these. */
static enum log_style chosen_style;
static bool has_priorities;

/* A child inherits the variable even if its output goes elsewhere (systemd.exec(5)). */
static bool is_journal(int fd)
{
    const char *named = getenv("JOURNAL_STREAM");
    struct stat about;
    char own[48];
    if (named == NULL || fstat(fd, &about) != 0)
        return false;
    (void)snprintf(own, sizeof own, "%ju:%ju", (uintmax_t)about.st_dev, (uintmax_t)about.st_ino);
    return strcmp(named, own) == 0;
}

void log_begin(enum log_style style)
{
    chosen_style = style;
    has_priorities = is_journal(STDERR_FILENO);
}

/* False, with errno, if it was not written. */
static bool write_line(enum log_level level, const char *event, const struct log_field *fields,
                       size_t count)
{
    char line[PRIORITY_BYTES + LOG_LINE_BYTES_MAX];
    size_t length = has_priorities ? PRIORITY_BYTES : 0;
    memcpy(line, levels[level].priority, length);
    length += (chosen_style == LOG_STYLE_JSON ? log_format_json : log_format)(
        line + length, clock_wall_ms(), level, event, fields, count);
    return write(STDERR_FILENO, line, length) >= 0;
}

/* Lines for which nobody made room. They are counted until one can be told of them. */
static atomic_uint_least64_t dropped;

static void tell_dropped(void)
{
    uint64_t count = atomic_exchange(&dropped, 0);
    if (count == 0)
        return;
    const struct log_field fields[] = {
        log_number("dropped", count),
        log_text("text", "log lines were dropped because the reader of the log stalled")};
    if (!write_line(LOG_LEVEL_WARNING, "log", fields, 2))
        atomic_fetch_add(&dropped, count);
}

void log_write(enum log_level level, const char *event, const struct log_field *fields,
               size_t count)
{
    struct log_field with_cell[1 + FIELDS_MAX];
    const struct scope *scope = scope_current();
    const char *cell = scope == NULL ? NULL : scope->cell;
    if (cell != NULL) {
        CHECK(count <= FIELDS_MAX);
        with_cell[0] = log_text("cell", cell);
        for (size_t i = 0; i < count; i++)
            with_cell[1 + i] = fields[i];
        fields = with_cell;
        count++;
    }
    tell_dropped();
    if (!write_line(level, event, fields, count) && errno == EAGAIN)
        atomic_fetch_add(&dropped, 1);
}
