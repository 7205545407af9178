/* record.h - the content of a scheduled job's node: its last finished tick. Pure.
 *
 * The record is one JSON object without white space, whose members have this order:
 *   {"tick":TIME,"called":TIME,"finished":TIME,"host":TEXT}
 * coordctl's --once-at appends members, and so may a later release. once_record_parse ignores what
 * follows the host. */
#ifndef LIBCOORD_ONCE_RECORD_H
#define LIBCOORD_ONCE_RECORD_H

#include "libcoord/base/bytes.h"

enum {
    ONCE_HOST_BYTES = 65, /* with the NUL; a longer name is cut */
    ONCE_RECORD_BYTES = 256,
};

#define ONCE_NO_RECORD_TEXT                                                 \
    "the node holds something else, and no record of a scheduled job; use " \
    "another path, or empty the node with: coordctl put PATH ''"

/* The times are Unix milliseconds. A job that has never finished has only zeros. */
struct once_record {
    int64_t tick_ms;
    int64_t called_ms; /* when the call that ran the work began */
    int64_t finished_ms;
    char host[ONCE_HOST_BYTES];
};

/* Formats the record in `buffer` and returns the text. A byte of the host becomes '?' if it needs
 * an escape or is not printable ASCII. */
struct slice once_record_format(const struct once_record *r, char buffer[ONCE_RECORD_BYTES]);
/* Returns false if the content is neither empty nor a record. */
bool once_record_parse(struct slice content, struct once_record *ret);

#endif
