/* health.c - see health.h. */
#include "tools/coordctl/commands/job/health.h"

#include "tools/coordctl/commands/job/rule.h"

/* A retry of the same tick clears a failure, but the start of the next tick does not. Otherwise a
 * job whose failing runs follow each other without a gap would always look healthy. */
static bool has_failed(const struct listed_job *job)
{
    const struct job_start *last = &job->record.last;
    bool is_running = last->exit_code == JOB_NO_EXIT_CODE && job->token == last->token;
    return last->tick_ms > job->record.success.tick_ms &&
           (!is_running || last->failed_ticks_count > 0);
}

static enum health with_schedule(const struct listed_job *job, int64_t grace_ms, int64_t now_ms)
{
    if (now_ms > job->record.next_ms + grace_ms)
        return job->token != 0 ? HEALTH_HUNG : HEALTH_OVERDUE;
    if (has_failed(job))
        return HEALTH_FAILED;
    return job->token != 0 ? HEALTH_RUNNING : HEALTH_OK;
}

static enum health without_schedule(const struct listed_job *job, int64_t max_age_ms,
                                    int64_t now_ms)
{
    const struct once_record *success = &job->record.success;
    int64_t age_ms = now_ms - (success->tick_ms != 0 ? success->finished_ms : job->created_ms);
    if (max_age_ms != 0 && age_ms > max_age_ms)
        return job->holder != NULL && now_ms - job->held_since_ms > max_age_ms ? HEALTH_HUNG
                                                                               : HEALTH_OVERDUE;
    if (job->token != 0)
        return HEALTH_RUNNING;
    return success->tick_ms != 0 ? HEALTH_OK : HEALTH_NEW;
}

enum health health_of(const struct listed_job *job, struct health_limits limits, int64_t now_ms)
{
    if (job->is_kept)
        return HEALTH_PAUSED;
    if (job_host_ahead(&job->record, now_ms + limits.grace_ms) != NULL)
        return HEALTH_FUTURE;
    return job->record.next_ms != 0 ? with_schedule(job, limits.grace_ms, now_ms)
                                    : without_schedule(job, limits.max_age_ms, now_ms);
}

bool health_is_trouble(enum health h)
{
    return h >= HEALTH_FAILED;
}

const char *health_word(enum health h)
{
    static const char *const words[] = {
        [HEALTH_OK] = "ok",         [HEALTH_NEW] = "new",       [HEALTH_RUNNING] = "running",
        [HEALTH_PAUSED] = "paused", [HEALTH_FAILED] = "failed", [HEALTH_OVERDUE] = "overdue",
        [HEALTH_HUNG] = "hung",     [HEALTH_FUTURE] = "future"};
    return words[h];
}
