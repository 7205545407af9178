/* timestamp.h - Unix milliseconds as ISO 8601 text, from the year 1970 to 9999. */
#ifndef COORD_BASE_TIMESTAMP_H
#define COORD_BASE_TIMESTAMP_H

#include <stdbool.h>
#include <stdint.h>

#define TIMESTAMP_MS_MAX INT64_C(253402300799999)
enum { TIMESTAMP_BYTES = sizeof "2006-01-02T15:04:05.678Z" };

struct timestamp_date {
    int64_t year, month, day; /* the month and the day count from 1 */
};

/* Returns the date in UTC. The time must be from 0 to TIMESTAMP_MS_MAX. */
struct timestamp_date timestamp_date(int64_t unix_ms);
/* Writes the time in UTC. It must be from 0 to TIMESTAMP_MS_MAX. */
void timestamp_format(int64_t unix_ms, char ret[TIMESTAMP_BYTES]);
/* Reads what timestamp_format writes. The text may end after any field from the month on. After the
 * hour or a later field, it may have Z or an offset such as +01:00. Without one, it is UTC. */
bool timestamp_parse(const char *text, int64_t *ret_unix_ms);

#endif
