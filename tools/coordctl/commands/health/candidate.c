/* candidate.c - see candidate.h. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/health/candidate.h"

#include <string.h>
#include <unistd.h>

#include "libcoord/src/api/cause.h"
#include "tools/common/arrivals.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/signals.h"
#include "tools/coordctl/commands/health/checker.h"
#include "tools/coordctl/commands/lock/hold.h"
#include "tools/coordctl/commands/lock/options.h"

enum { SILENT_MS = 1000 }; /* of waiting in the queue; then a person is told for whom */

struct candidate {
    struct cell *cell;         /* borrowed */
    const struct arguments *a; /* borrowed */
    struct checker *checker;   /* owned */
    bool tries_once;           /* it waits for one verdict, and not for the lock */
    int64_t end_ms;            /* of --wait; INT64_MAX: none */
    bool is_told;              /* to end, by a signal */

    /* The library's thread sets these, and then notes `answered`. */
    struct arrivals answered;
    coord_error error;
    char detail[256];
    unsigned cause;
    coord_election *election; /* owned, or NULL */
};

static void pause_for(struct candidate *c, int64_t timeout_ms)
{
    c->is_told |= signals_is_end(signals_wait(timeout_ms));
}

static bool is_fit(const struct candidate *c)
{
    return checker_verdict(c->checker) == VERDICT_HEALTHY;
}

static bool must_end(const struct candidate *c)
{
    return c->is_told || atomic_load(&c->cell->session_lost);
}

/* Returns -1 if there is no limit. */
static int64_t wait_left_ms(const struct candidate *c)
{
    int64_t left_ms = c->end_ms - signals_now_ms();
    return c->end_ms == INT64_MAX ? -1 : left_ms > 0 ? left_ms : 0;
}

static bool await_fitness(struct candidate *c)
{
    while (!must_end(c) && !is_fit(c)) {
        if (c->tries_once ? checker_verdict(c->checker) == VERDICT_UNHEALTHY : wait_left_ms(c) == 0)
            return false;
        pause_for(c, c->tries_once ? -1 : wait_left_ms(c));
    }
    return !must_end(c);
}

static void on_answer(void *context, const coord_result *result)
{
    struct candidate *c = context;
    c->error = result->error;
    c->election = result->election;
    snprintf(c->detail, sizeof(c->detail), "%s", result->detail);
    c->cause = detail_cause();
    arrivals_note(&c->answered);
    signals_wake();
}

/* Sets c->error, which is COORD_ERR_CANCELLED if the candidate has left the queue. */
static void campaign(struct candidate *c)
{
    const char *path = c->a->operands[0], *value = option_text(c->a, &option_value);
    const coord_lock_options options = hold_options(c->a);
    arrivals_begin(&c->answered);
    coord_error error = coord_campaign_with_async(c->cell->session, path, value, strlen(value),
                                                  &options, wait_left_ms(c), on_answer, c);
    if (error != COORD_OK)
        on_answer(c, &(coord_result){.error = error, .detail = coord_error_detail()});
    bool is_silent = isatty(STDERR_FILENO);
    for (int64_t since_ms = signals_now_ms(); !arrivals_has_any(&c->answered);) {
        if (c->is_told || !is_fit(c)) {
            coord_cancel(c->cell->session, c);
        } else if (is_silent && signals_now_ms() - since_ms >= SILENT_MS) {
            hold_say_who_holds(c->cell, path);
            is_silent = false;
        }
        pause_for(c, is_silent ? SILENT_MS : -1);
    }
    arrivals_await(&c->answered, 1);
}

/* The last pass may be an interval old, and a standby can have lost its data since. */
static bool confirm_fitness(struct candidate *c)
{
    checker_confirm(c->checker);
    while (!must_end(c) && is_fit(c) && !checker_is_confirmed(c->checker))
        pause_for(c, -1);
    return !must_end(c) && checker_is_confirmed(c->checker);
}

static int win(struct candidate *c)
{
    const char *path = c->a->operands[0];
    while (await_fitness(c)) {
        campaign(c);
        if (c->error == COORD_OK && confirm_fitness(c))
            return EXIT_DONE;
        if (c->error == COORD_OK)
            (void)coord_resign(c->election, c->cell->deadline_ms);
        else if (c->error != COORD_ERR_CANCELLED && !must_end(c))
            return hold_not_acquired(c->cell, path, c->error, c->detail, c->cause);
        atomic_store(&c->cell->lock_taken, false); /* it spoke of the lock that was given back */
    }
    if (must_end(c))
        return hold_not_acquired(c->cell, path,
                                 c->is_told ? COORD_ERR_CANCELLED : COORD_ERR_EXPIRED, "", 0);
    return text_fail(EXIT_NOT_ACQUIRED, "%s: not acquired: the check does not pass", path);
}

int candidate_win(struct cell *cell, const struct arguments *a, coord_election **ret)
{
    int64_t wait_ms = option_is_set(a, &option_try) ? 0 : option_ms(a, &option_wait);
    struct candidate c = {.cell = cell,
                          .a = a,
                          .tries_once = wait_ms == 0,
                          .end_ms = wait_ms < 0 ? INT64_MAX : signals_now_ms() + wait_ms};
    int code = hold_check_cell(cell, a); /* an unfit candidate would hide a wrong path for ever */
    if (code != EXIT_DONE)
        return code;
    c.checker = checker_start_for_candidate(a);
    code = win(&c);
    checker_stop(c.checker);
    if (code == EXIT_DONE)
        *ret = c.election;
    return code;
}
