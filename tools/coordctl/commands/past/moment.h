/* moment.h - moments of the past, as people write and read them. Times are in the local zone. */
#ifndef COORDCTL_COMMANDS_PAST_MOMENT_H
#define COORDCTL_COMMANDS_PAST_MOMENT_H

#include "tools/coordctl/cli/command.h"

enum { MOMENT_TEXT_BYTES = 40 };

extern const struct option_row option_at, option_before;

#define MOMENT_HELP                                                                    \
    "WHEN is a revision, an age such as 2h, or a time such as 03:12, 'Jan 8 11:30',\n" \
    "'2027-01-08 11:30' or 2027-01-08T11:30Z. A time without a zone is local.\n"

/* Returns NULL, or a phrase that says what is wrong. A time without a day or a year is the latest
 * such time. */
const char *moment_parse(const char *text, int64_t now_ms, coord_moment *ret);
/* The same for an option, at the present time. Prints its error, and returns an exit code. */
int moment_of_option(const struct arguments *a, const struct option_row *row, coord_moment *ret);

/* These two look at --at and --before. */
bool moment_is_given(const struct arguments *a);
int moment_of(const struct arguments *a, coord_moment *ret);

/* "Jan 8 11:30", with the year if that is not the present one. */
void moment_format_minute(uint64_t unix_ms, char text[MOMENT_TEXT_BYTES]);
/* "03:14:55", with the day if that is not today. */
void moment_format_second(uint64_t unix_ms, char text[MOMENT_TEXT_BYTES]);

#endif
