/* cron.h - parses a schedule of crontab(5), and finds its ticks. Pure: the caller supplies the time
 * zone as a function. */
#ifndef COORDCTL_COMMANDS_JOB_CRON_H
#define COORDCTL_COMMANDS_JOB_CRON_H

#include <stdbool.h>
#include <stdint.h>

enum { CRON_MINUTE, CRON_HOUR, CRON_DAY, CRON_MONTH, CRON_WEEKDAY, CRON_FIELDS_COUNT };
enum {
    CRON_WHY_BYTES = 192,
    CRON_SEARCH_YEARS_MAX = 40, /* the longest wait for a 29 February on a given weekday */
};

struct cron {
    uint64_t values[CRON_FIELDS_COUNT]; /* bit N is set if the value N matches; Sunday is 0 */
    bool is_fixed_time;                 /* neither the minute nor the hour begins with a star */
    bool takes_either_day;              /* neither the day nor the weekday begins with a star */
};

/* Returns by how many seconds local time is ahead of UTC at that moment. */
typedef int64_t cron_zone(int64_t unix_s);

/* Returns false, with the cause in `why`, if the text is invalid or its date does not exist. */
bool cron_parse(const char *text, struct cron *ret, char why[CRON_WHY_BYTES]);
/* Returns a number other than 0 that is the same for all spellings of a schedule. Records store it,
 * so it must not change. */
uint32_t cron_fingerprint(const struct cron *c);
/* Returns the last tick at or before the time, or 0 if there is none in CRON_SEARCH_YEARS_MAX. */
int64_t cron_last_ms(const struct cron *c, cron_zone *zone, int64_t unix_ms);
/* Returns the first tick after the time, or 0 if there is none in CRON_SEARCH_YEARS_MAX. */
int64_t cron_next_ms(const struct cron *c, cron_zone *zone, int64_t unix_ms);

#endif
