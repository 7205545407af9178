/* verdict.c - see verdict.h. */
#include "tools/coordctl/commands/health/verdict.h"

#include "libcoord/base/check.h"

struct verdict verdict_begin(enum verdict_kind first, int64_t interval_ms, int64_t start_period_ms,
                             int64_t now_ms)
{
    return (struct verdict){.now = first,
                            .interval_ms = interval_ms,
                            .began_ms = now_ms,
                            .counts_from_ms = now_ms + start_period_ms};
}

bool verdict_take(struct verdict *v, bool has_passed, int64_t run_ms)
{
    enum verdict_kind before = v->now;
    if (has_passed) {
        v->now = VERDICT_HEALTHY;
        v->failures_count = 0;
        v->counts_from_ms = v->began_ms;
    } else if (run_ms >= v->counts_from_ms) {
        v->failures_count += v->failures_count < VERDICT_FAILURES;
        if (v->failures_count == VERDICT_FAILURES || before == VERDICT_UNKNOWN)
            v->now = VERDICT_UNHEALTHY;
    }
    if (v->now == before)
        return false;
    CHECK(has_passed == (v->now == VERDICT_HEALTHY));
    CHECK(before != VERDICT_HEALTHY || (v->failures_count > 1 && run_ms >= v->counts_from_ms));
    return true;
}

void verdict_be_strict(struct verdict *v)
{
    v->failures_count = VERDICT_FAILURES - 1;
}

int64_t verdict_next_run_ms(const struct verdict *v, int64_t run_ms)
{
    int64_t pause_ms = VERDICT_START_PAUSE_MS_MIN + (run_ms - v->began_ms) / 2;
    bool is_sooner = run_ms < v->counts_from_ms && pause_ms < v->interval_ms;
    return run_ms + (is_sooner ? pause_ms : v->interval_ms);
}

int64_t verdict_timeout_ms(const struct verdict *v)
{
    return v->interval_ms > VERDICT_TIMEOUT_MS_MIN ? v->interval_ms : VERDICT_TIMEOUT_MS_MIN;
}
