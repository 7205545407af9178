/* tick.h - decides whether a call of a scheduled job runs the work, and for which tick. Pure.
 * coord_once_check applies this rule, and Go, Java and JavaScript reach it through the gateway.
 * docs/reference/scheduled-jobs.md explains it.
 *
 * Invariant: a tick that is due is later than the recorded one. */
#ifndef LIBCOORD_ONCE_TICK_H
#define LIBCOORD_ONCE_TICK_H

#include "libcoord/src/once/record.h"

#define ONCE_DAY_MS        INT64_C(86400000)
#define ONCE_PERIOD_MS_MAX (366 * ONCE_DAY_MS)

/* The times are Unix milliseconds. Either the period or the tick is 0. */
struct once_call {
    int64_t period_ms, tick_ms;
    int64_t called_ms; /* taken before the wait for the lock, so a long wait keeps its tick */
};

enum once_verdict {
    ONCE_DUE,
    ONCE_FINISHED, /* this tick or a later one has finished */
    ONCE_FUTURE,   /* the record is so far ahead that a clock is or was wrong */
};

/* Returns NULL, or a message that names the invalid field. */
const char *once_call_fault(const struct once_call *call);
/* Decides whether the work is due. The call must be valid. Sets *ret_tick_ms only for ONCE_DUE. */
enum once_verdict once_decide(const struct once_call *call, const struct once_record *last,
                              int64_t now_ms, int64_t *ret_tick_ms);

#endif
