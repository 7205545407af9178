/* units.h - numbers, durations and endpoints as people write them. Pure. */
#ifndef COMMON_UNITS_H
#define COMMON_UNITS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "libcoord/base/units_parse.h"

enum {
    UNITS_DURATION_MS_MAX = 24 * 60 * 60 * 1000,
    UNITS_TIME_BYTES = 32,
    UNITS_IDS_MAX = 16, /* a cell has no more members */
};

/* A duration of at most a day. */
bool units_parse_duration_ms(const char *text, int64_t *ret_ms);

/* A duration rounded down for a reader: "250 ms", "90 s", "14 min", "24 h", "3 days". */
void units_format_span(uint64_t ms, char text[UNITS_TIME_BYTES]);

/* One word that parses as a duration: "11989ms" up to a minute, then "1h59m59s" or "29d23h0m5s". */
void units_format_lease(uint64_t ms, char text[UNITS_TIME_BYTES]);

struct member_ids {
    uint32_t list[UNITS_IDS_MAX];
    uint32_t count;
};
/* Appends comma-separated member ids. False if one is invalid or repeated, or does not fit. */
bool units_parse_ids(const char *text, struct member_ids *ids);

/* A list of "host:port", "[address]:port" or "unix:/path". Returns NULL,
 * or a phrase that says what is wrong. Names are not looked up. */
const char *units_check_endpoints(const char *text);

/* Unix time as 2006-01-02T15:04:05.678Z; "-" for 0. */
void units_format_time(uint64_t unix_ms, char text[UNITS_TIME_BYTES]);

/* Bytes that can stand in a text as they are: UTF-8 without a NUL. */
bool units_is_text(const void *data, size_t length);

enum { UNITS_CELL_NAME_BYTES = 80 }; /* a longer name is cut, and stays too long for a cell */
/* Copies the NAME of /ls/NAME/... and returns it. NULL if the path names no cell, or `local`. */
const char *units_path_cell(const char *path, char ret[UNITS_CELL_NAME_BYTES]);
/* A path as the cell names it: without the cell's own name, "/ls/...". */
const char *units_path_inside(const char *path);

/* The absolute form of a path, without ".", ".." and empty components. The caller frees it. */
char *units_path_resolve(const char *directory, const char *path);

/* The columns that a UTF-8 text takes on a terminal: see width.h. */
size_t units_columns(const char *text);

/* How many letters must be put, removed, replaced or swapped with the next to make the one
 * word of the other; much, if one is longer than any command. */
size_t units_distance(const char *a, const char *b);

/* Decodes padded base64 in place. False if the text is none. */
bool units_parse_base64(char *text, size_t *ret_length);
/* Base64 with padding, NUL-terminated, to be freed. */
char *units_base64(const void *data, size_t length);

#endif
