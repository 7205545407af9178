/* rule.h - decides whether a call of `lock --once-at` starts its command, and how the call changes
 * the job's record. Pure. docs/reference/scheduled-jobs.md explains the rules.
 *
 * Invariant: a start is for a later tick than the last success. The starts of a tick never exceed
 * the call's limit. */
#ifndef COORDCTL_COMMANDS_JOB_RULE_H
#define COORDCTL_COMMANDS_JOB_RULE_H

#include "tools/coordctl/commands/job/cron.h"
#include "tools/coordctl/commands/job/record.h"

/* The times are Unix milliseconds. */
struct job_call {
    int64_t called_ms;
    int64_t tick_ms, next_ms;
    int tries_max; /* 0: no limit */
    bool is_rerun; /* the caller has named the tick, so it may run after the next one has begun */
    char host[ONCE_HOST_BYTES];
    uint32_t schedule; /* its cron_fingerprint */
};

enum job_verdict {
    JOB_DUE,
    JOB_FINISHED, /* this tick or a later one has succeeded */
    JOB_TOO_LATE, /* the next tick has begun */
    JOB_NO_TRIES_LEFT,
    JOB_WRONG_CLOCK, /* the record is from the future */
    JOB_CONTRADICTS, /* a caller in another time zone makes this run */
};

/* Sets the call's tick and the next one. A rerun has its tick already. Returns NULL, or a phrase
 * that says why the call has no tick. */
const char *job_find_ticks(struct job_call *call, const struct cron *schedule, cron_zone *zone);
enum job_verdict job_decide(const struct job_call *call, const struct job_record *r,
                            int64_t now_ms);
/* Returns whether the record must come from another schedule or time zone than the call's. */
bool job_contradicts_record(const struct job_call *call, const struct job_record *r);
/* Returns the host that has written a time more than a minute after `now_ms`, or NULL. */
const char *job_host_ahead(const struct job_record *r, int64_t now_ms);

/* Stores the call's next tick, unless the job is past it. Returns whether the record has changed.
 */
bool job_note_schedule(const struct job_call *call, struct job_record *r);
/* Counts a start. The call must be due. */
void job_note_start(const struct job_call *call, struct job_record *r, uint64_t token,
                    int64_t now_ms);
/* Stores the exit code. With 0, the call's tick becomes the last success. */
void job_note_end(const struct job_call *call, struct job_record *r, int exit_code,
                  int64_t began_ms, int64_t now_ms);

#endif
