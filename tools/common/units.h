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

#endif
