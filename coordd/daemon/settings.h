/* settings.h - key = value, from a command line or from a file.
 *
 * A program lists its settings in a table that says where each value goes;
 * --lease-ms 500 and `lease_ms = 500` are the same setting. Every error names
 * the flag, or the file, line and key. */
#ifndef COORD_DAEMON_SETTINGS_H
#define COORD_DAEMON_SETTINGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "libcoord/base/err.h"

enum {
    SETTING_TEXT_BYTES_MAX = 4096, /* of a value, with its NUL */
    SETTINGS_WHY_BYTES = 512,
    SETTINGS_MAX = 64, /* in one table */
};

/* Formats the reason into `why`, and is ERR_INVALID. */
#define settings_refuse(why, ...) \
    ((void)snprintf(why, SETTINGS_WHY_BYTES, __VA_ARGS__), ERR_INVALID)

enum setting_kind {
    SETTING_TEXT,     /* char[SETTING_TEXT_BYTES_MAX] */
    SETTING_PATH,     /* the same: a file or folder, whose special characters are kept */
    SETTING_NUMBER,   /* uint64_t, decimal, low <= value <= high */
    SETTING_DURATION, /* the same in milliseconds, written like 500ms, 1h30m or 7d */
    SETTING_DELAY,    /* a duration, or `never` for SETTING_NEVER */
    SETTING_FLAG,     /* bool: an option without a value; in a file, 0 or 1 */
    SETTING_OPERAND,  /* text: the one argument that is not an option */
};
#define SETTING_NEVER UINT64_MAX

struct setting {
    const char *key; /* with underscores */
    enum setting_kind kind;
    bool in_file; /* may stand in a file, too */
    void *value;  /* borrowed; NULL: the key is the process's, and this is the file of one cell */
    uint64_t low, high;
};

/* ERR_INVALID and `why` (SETTINGS_WHY_BYTES) if not all is well. */
MUST_USE enum err settings_take_arguments(const struct setting *settings, size_t count, int argc,
                                          char **argv, char *why);
/* ERR_NO_NODE if there is no such file. */
MUST_USE enum err settings_take_file(const struct setting *settings, size_t count, const char *path,
                                     char *why);
/* The same for a file's text. `path` is for the error. */
MUST_USE enum err settings_take_text(const struct setting *settings, size_t count, const char *path,
                                     const char *text, char *why);
/* The value on the last line that sets `key`, if there is one. Other lines may be wrong. */
bool settings_find_value(const char *text, const char *key, char ret[SETTING_TEXT_BYTES_MAX]);
/* A text file of up to 1 MiB, as UTF-8. The caller frees *ret, also after a failure. */
MUST_USE enum err settings_read_text(const char *path, char **ret, char *why);

#endif
