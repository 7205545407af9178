/* record.h - the record of a job, with the members that `lock --once-at` appends. Pure.
 *
 * The first four members are those of libcoord's record and describe the last success, so that
 * every client reads them. docs/reference/scheduled-jobs.md has the format. */
#ifndef COORDCTL_COMMANDS_JOB_RECORD_H
#define COORDCTL_COMMANDS_JOB_RECORD_H

#include "libcoord/src/once/record.h"

enum {
    JOB_NO_EXIT_CODE = -1,
    JOB_COUNT_MAX = 1000000, /* a count in the record stops here */
};

/* The last start of the command. Its tick is 0 if no start is recorded. */
struct job_start {
    int64_t tick_ms, started_ms;
    char host[ONCE_HOST_BYTES];
    uint64_t token;         /* of the lock under which it ran */
    int tries_count;        /* the starts of this tick, including this one */
    int failed_ticks_count; /* the earlier ticks that were started since the last success */
    int exit_code;          /* JOB_NO_EXIT_CODE until the run has reported its end */
};

/* The times are Unix milliseconds. */
struct job_record {
    struct once_record success;
    int64_t began_ms; /* when the successful run began; 0 unless --once-at has recorded it */
    int64_t next_ms;  /* the next tick; 0 if the schedule is unknown */
    struct job_start last;
    uint32_t schedule; /* the fingerprint of the one that gave next_ms; 0 if it is unknown */
};

/* Returns false if the content is neither empty nor a record. */
bool job_record_parse(struct slice content, struct job_record *ret);
/* Returns the text of a record that has `next_ms`. The caller frees it. */
char *job_record_format(const struct job_record *r);
/* Returns how long the last success took. Without `began_ms`, that includes its wait for the lock.
 */
int64_t job_record_duration_ms(const struct job_record *r);

#endif
