/* health.h - derives the state of a job from its record and its lock, for `job ls`. Pure. */
#ifndef COORDCTL_COMMANDS_JOB_HEALTH_H
#define COORDCTL_COMMANDS_JOB_HEALTH_H

#include "tools/coordctl/commands/job/record.h"

/* The states from HEALTH_FAILED on are trouble. docs/reference/scheduled-jobs.md defines them. */
enum health {
    HEALTH_OK,
    HEALTH_NEW,
    HEALTH_RUNNING,
    HEALTH_PAUSED,
    HEALTH_FAILED,
    HEALTH_OVERDUE,
    HEALTH_HUNG,
    HEALTH_FUTURE,
};

struct listed_job {
    char *path; /* owned */
    struct job_record record;
    int64_t created_ms;
    uint64_t token; /* of the lock's holder at the moment when the record was read; 0: none */
    char *holder;   /* owned; the host that holds the lock, or who keeps it; NULL: nobody */
    int64_t held_since_ms;
    bool is_kept;
    int64_t kept_until_ms;
    char *kept_note; /* owned; NULL unless `is_kept` */
    enum health health;
};

struct health_limits {
    int64_t grace_ms;   /* for a job with a known schedule */
    int64_t max_age_ms; /* for the other jobs; 0: no limit */
};

enum health health_of(const struct listed_job *job, struct health_limits limits, int64_t now_ms);
bool health_is_trouble(enum health h);
const char *health_word(enum health h);

#endif
