/* log.h - one line on stderr for what somebody may want to know later:
 *
 *   2026-03-01T12:00:00.123Z info serving member=2 ballot=131074
 *
 * Only the edge logs: serve, driver and the log thread. A value with a space, a
 * quote or a control character is written in quotes, so a line stays a line and
 * a key=value stays one word to the eye of a program. Each line is one write,
 * so threads do not mix theirs. No thread waits for the log (relay.h): a line that finds
 * no room is dropped and counted, and a later line says how many were. */
#ifndef COORD_OS_LOG_H
#define COORD_OS_LOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    LOG_LINE_BYTES_MAX = 1024, /* what is longer is cut */
    LOG_TIME_BYTES = 64,
};

enum log_level { LOG_LEVEL_ERROR, LOG_LEVEL_WARNING, LOG_LEVEL_INFO };
enum log_style { LOG_STYLE_TEXT, LOG_STYLE_JSON };

struct log_field {
    const char *key;
    const char *text; /* borrowed; NULL: number */
    uint64_t number;
};

static inline struct log_field log_text(const char *key, const char *text)
{
    return (struct log_field){.key = key, .text = text == NULL ? "" : text};
}

static inline struct log_field log_number(const char *key, uint64_t number)
{
    return (struct log_field){.key = key, .number = number};
}

/* The line with its newline and a NUL; returns its length. `out` holds
 * LOG_LINE_BYTES_MAX bytes. */
size_t log_format(char *out, int64_t wall_ms, enum log_level level, const char *event,
                  const struct log_field *fields, size_t count);
/* Its parts: the time with a blank behind it, and the event with its fields, cut to out_bytes.
 * Each ends with a NUL and returns its length. */
size_t log_format_time(char out[LOG_TIME_BYTES], int64_t wall_ms);
size_t log_format_event(char *out, size_t out_bytes, const char *event,
                        const struct log_field *fields, size_t count);

/* Like log_format, but one JSON object with the keys time, level and event, and those of the
 * fields. A key that is taken gets the prefix "field_". Invalid UTF-8 becomes U+FFFD. A line that
 * is cut is still valid, and ends with "truncated":true. */
size_t log_format_json(char *out, int64_t wall_ms, enum log_level level, const char *event,
                       const struct log_field *fields, size_t count);

/* Before the first line, the first thread and relay_begin. If standard error is connected to
 * journald, each line then starts with its priority (sd-daemon(3)). */
void log_begin(enum log_style style);

/* The first field is the cell of the thread's scope (scope.h), if that names one. */
void log_write(enum log_level level, const char *event, const struct log_field *fields,
               size_t count);

#define LOG_FIELDS_(level, event, ...)                               \
    log_write(level, event, (const struct log_field[]){__VA_ARGS__}, \
              sizeof((const struct log_field[]){__VA_ARGS__}) / sizeof(struct log_field))
/* LOG_INFO("serving", log_number("ballot", b)): at least one field. */
#define LOG_INFO(event, ...)    LOG_FIELDS_(LOG_LEVEL_INFO, event, __VA_ARGS__)
#define LOG_WARNING(event, ...) LOG_FIELDS_(LOG_LEVEL_WARNING, event, __VA_ARGS__)
#define LOG_ERROR(event, ...)   LOG_FIELDS_(LOG_LEVEL_ERROR, event, __VA_ARGS__)

#endif
