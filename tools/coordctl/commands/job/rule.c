/* rule.c - see rule.h. */
#include "tools/coordctl/commands/job/rule.h"

#include <string.h>

#include "libcoord/base/check.h"

enum {
    EARLY_MS_MAX = 1000, /* a timer may fire so long before its tick */
    SKEW_MS_MAX = 60000, /* another host's clock may be so far ahead */
};

const char *job_find_ticks(struct job_call *call, const struct cron *schedule, cron_zone *zone)
{
    int64_t current_ms = cron_last_ms(schedule, zone, call->called_ms + EARLY_MS_MAX);
    if (!call->is_rerun)
        call->tick_ms = current_ms;
    else if (call->tick_ms > current_ms ||
             cron_last_ms(schedule, zone, call->tick_ms) != call->tick_ms)
        return "--once-for, in UTC unless it has an offset, is no past tick of this schedule";
    call->next_ms = cron_next_ms(schedule, zone, call->tick_ms);
    call->schedule = cron_fingerprint(schedule);
    return call->tick_ms == 0 || call->next_ms == 0 ? "that time never comes in this time zone"
                                                    : NULL;
}

const char *job_host_ahead(const struct job_record *r, int64_t now_ms)
{
    if (r->last.started_ms > now_ms + SKEW_MS_MAX)
        return r->last.host;
    return r->success.called_ms > now_ms + SKEW_MS_MAX ? r->success.host : NULL;
}

/* Returns the time up to which all ticks are finished. The tick of a period is not a tick of the
 * schedule, so a success of another form counts for the tick in which it was called. */
static int64_t finished_until_ms(const struct job_record *r)
{
    int64_t called_ms = r->began_ms == 0 ? r->success.called_ms + EARLY_MS_MAX : 0;
    return called_ms > r->success.tick_ms ? called_ms : r->success.tick_ms;
}

/* Returns whether a later tick than the call's has been started or finished. */
static bool is_overtaken(const struct job_call *call, const struct job_record *r)
{
    return r->last.tick_ms >= call->next_ms || finished_until_ms(r) >= call->next_ms;
}

static enum job_verdict decide_by_tick(const struct job_call *call, const struct job_record *r,
                                       int64_t now_ms)
{
    if (is_overtaken(call, r) && job_host_ahead(r, now_ms) != NULL)
        return JOB_WRONG_CLOCK;
    if (call->tick_ms <= (call->is_rerun ? r->success.tick_ms : finished_until_ms(r)))
        return JOB_FINISHED;
    if (call->is_rerun)
        return JOB_DUE;
    /* The record counts only the starts of the latest tick, so an earlier one must not start. */
    if (now_ms >= call->next_ms || call->tick_ms < r->last.tick_ms)
        return JOB_TOO_LATE;
    bool is_limited = call->tries_max != 0 && call->tick_ms == r->last.tick_ms;
    return is_limited && r->last.tries_count >= call->tries_max ? JOB_NO_TRIES_LEFT : JOB_DUE;
}

/* A schedule has no tick between one tick and its next. After an edit of the schedule, the first
 * call stores the new next tick, so the later calls agree with the record. */
bool job_contradicts_record(const struct job_call *call, const struct job_record *r)
{
    int64_t ours_ms = call->tick_ms, theirs_ms = r->last.tick_ms;
    if (theirs_ms == 0 || theirs_ms == ours_ms)
        return false;
    if (ours_ms > theirs_ms)
        return ours_ms < r->next_ms;
    return theirs_ms < call->next_ms && r->next_ms != call->next_ms;
}

/* For a call that contradicts the record. Returns whether it must leave the job to the callers that
 * agree with the record. A refusal changes nothing, so once those are gone, a tick at or after the
 * record's next one contradicts nothing. */
static bool must_yield(const struct job_call *call, const struct job_record *r, bool is_due,
                       int64_t now_ms)
{
    bool repeats_last = call->tick_ms - r->last.tick_ms <= r->next_ms - call->tick_ms;
    if (r->schedule != call->schedule)
        return false; /* it was edited, or the record does not say */
    if (!is_due)
        return true;
    if (r->last.tick_ms > r->success.tick_ms && call->tries_max == 0)
        return false; /* it takes over a run that has failed */
    /* Otherwise it stands for the next run, which it may only make up. */
    return repeats_last || now_ms < r->next_ms + SKEW_MS_MAX;
}

enum job_verdict job_decide(const struct job_call *call, const struct job_record *r, int64_t now_ms)
{
    enum job_verdict verdict = decide_by_tick(call, r, now_ms);
    if (verdict == JOB_WRONG_CLOCK || call->is_rerun || !job_contradicts_record(call, r))
        return verdict;
    return must_yield(call, r, verdict == JOB_DUE, now_ms) ? JOB_CONTRADICTS : verdict;
}

bool job_note_schedule(const struct job_call *call, struct job_record *r)
{
    if (r->next_ms == call->next_ms || is_overtaken(call, r))
        return false;
    r->next_ms = call->next_ms;
    r->schedule = call->schedule;
    return true;
}

static int one_more(int count)
{
    return count < JOB_COUNT_MAX ? count + 1 : count;
}

void job_note_start(const struct job_call *call, struct job_record *r, uint64_t token,
                    int64_t now_ms)
{
    struct job_start *s = &r->last;
    CHECK(call->tick_ms > r->success.tick_ms);
    if (call->is_rerun && call->tick_ms < s->tick_ms)
        return; /* the later tick keeps its count */
    CHECK(call->tick_ms >= s->tick_ms);
    if (call->tick_ms > s->tick_ms) {
        s->failed_ticks_count =
            s->tick_ms > r->success.tick_ms ? one_more(s->failed_ticks_count) : 0;
        s->tries_count = 0;
    }
    s->tries_count = one_more(s->tries_count);
    CHECK(call->tries_max == 0 || s->tries_count <= call->tries_max);
    s->tick_ms = call->tick_ms;
    s->started_ms = now_ms;
    s->token = token;
    s->exit_code = JOB_NO_EXIT_CODE;
    memcpy(s->host, call->host, sizeof s->host);
    r->next_ms = call->next_ms;
    r->schedule = call->schedule;
}

void job_note_end(const struct job_call *call, struct job_record *r, int exit_code,
                  int64_t began_ms, int64_t now_ms)
{
    if (call->tick_ms == r->last.tick_ms)
        r->last.exit_code = exit_code;
    if (exit_code != 0)
        return;
    r->success = (struct once_record){call->tick_ms, call->called_ms, now_ms, ""};
    memcpy(r->success.host, call->host, sizeof r->success.host);
    r->began_ms = began_ms;
    r->last.failed_ticks_count = 0;
}
