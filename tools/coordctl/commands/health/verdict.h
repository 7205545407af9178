/* verdict.h - turns the results of a health check into a verdict, and says when the next run is
 * due. Pure. docs/reference/health-checks.md explains the rules.
 *
 * Invariant: only a run that has passed makes the verdict healthy. A healthy verdict ends only
 * after VERDICT_FAILURES failures in a row, none of which began in the start period, or after one
 * that follows verdict_be_strict. */
#ifndef COORDCTL_COMMANDS_HEALTH_VERDICT_H
#define COORDCTL_COMMANDS_HEALTH_VERDICT_H

#include <stdbool.h>
#include <stdint.h>

enum {
    VERDICT_FAILURES = 2,
    VERDICT_TIMEOUT_MS_MIN = 2000, /* so that a short interval does not fail a busy machine */
    VERDICT_START_PAUSE_MS_MIN = 100,
};

enum verdict_kind { VERDICT_UNKNOWN, VERDICT_HEALTHY, VERDICT_UNHEALTHY };

struct verdict {
    enum verdict_kind now;
    int64_t interval_ms;
    int64_t began_ms;
    int64_t counts_from_ms; /* the end of the start period; the first pass brings it forward */
    int failures_count;     /* counted ones since the last pass, up to VERDICT_FAILURES */
};

struct verdict verdict_begin(enum verdict_kind first, int64_t interval_ms, int64_t start_period_ms,
                             int64_t now_ms);
/* Takes the result of the run that began at run_ms. Returns whether the verdict has changed. */
bool verdict_take(struct verdict *v, bool has_passed, int64_t run_ms);
/* Lets the next run decide alone. */
void verdict_be_strict(struct verdict *v);
/* Returns when the run after the one of run_ms is due. That is sooner in the start period. */
int64_t verdict_next_run_ms(const struct verdict *v, int64_t run_ms);
/* Returns how long a run may take. */
int64_t verdict_timeout_ms(const struct verdict *v);

#endif
