/* claim.c - locks and leaderships that are asked for again in each session of a keeper. They follow
 * the rules of the other languages' clients (docs/reference/clients.md). */
#include <stdio.h>

#include "libcoord/src/keeper/keeper.h"

enum {
    RESIGN_MS = 3000,
    SHORT_TERM_MS = 1000, /* while terms are shorter, the pause before a campaign grows */
};

struct claim {
    coord_keeper *keeper; /* counted */
    const char *path;     /* borrowed for the call, like `options` and `value` */
    const coord_lock_options *options;
    bool elects, is_try;
    const void *value;
    size_t length;
    int64_t deadline_ns;
};

/* Checks the arguments first, so that a wrong one is reported without waiting for a cell. */
static coord_error claim_check(const struct claim *claim)
{
    coord_error e = keeper_check(claim->keeper);
    if (e == COORD_OK)
        e = lock_options_check(claim->options);
    if (e == COORD_OK)
        e = check_content("value", claim->value, claim->length);
    if (e != COORD_OK)
        return e;
    if (claim->elects && claim->options->shared)
        return fail(COORD_ERR_INVALID, "options: an election cannot use a shared lock");
    return keeper_check_path(claim->keeper, claim->path);
}

static bool is_temporary(coord_error e)
{
    return e == COORD_ERR_EXPIRED || e == COORD_ERR_JEOPARDY || e == COORD_ERR_NOT_HELD ||
           e == COORD_ERR_THROTTLED || e == COORD_ERR_UNAVAILABLE || e == COORD_ERR_TIMEOUT ||
           e == COORD_ERR_MAYBE_APPLIED || e == COORD_ERR_CANCELLED || e == COORD_ERR_INSTANCE_GONE;
}

static coord_error claim_ask(const struct claim *claim, coord_session *s, coord_lock **ret_lock)
{
    if (claim->elects) {
        coord_election *election = NULL;
        struct call c = {.ret = RETURNS(.election = &election), .obeys_stop = true};
        coord_error e = call_run(&c, op_campaign(&c, s, claim->path, claim->value, claim->length,
                                                 claim->options, COORD_FOREVER));
        if (e == COORD_OK)
            *ret_lock = election_into_lock(election);
        return e;
    }
    int64_t left_ms = claim->deadline_ns == NEVER_NS
                          ? COORD_FOREVER
                          : ns_max(claim->deadline_ns - now_ns(), 0) / NS_PER_MS + 1;
    coord_lock_options options = *claim->options;
    options.try_deadline_ms = left_ms;
    struct call c = {.ret = RETURNS(.lock = ret_lock), .obeys_stop = true};
    return call_run(&c,
                    op_lock_paths(&c, s, &claim->path, 1, &options, claim->is_try ? 0 : left_ms));
}

/* Borrows a session and asks for the lock once. The lock takes over the loan of that session. */
static coord_error claim_attempt(const struct claim *claim, coord_lock **ret_lock)
{
    coord_session *session = NULL;
    coord_lock *lock = NULL;
    coord_error e = keeper_borrow(claim->keeper, claim->deadline_ns, &session);
    if (e == COORD_OK)
        e = claim_ask(claim, session, &lock);
    if (e != COORD_OK) {
        coord_keeper_return(session);
        return e;
    }
    lock_take_loan(lock);
    if (coord_lock_sleep(lock, 0) != COORD_OK) {
        (void)coord_unlock_async(lock, COORD_FOREVER, NULL, NULL);
        return fail(COORD_ERR_NOT_HELD, "the lock was lost as soon as it was granted");
    }
    *ret_lock = lock;
    return COORD_OK;
}

/* Reports `e` with the thread's error detail, and pauses. */
static void claim_back_off(const struct claim *claim, coord_error e, int64_t *pause_ms)
{
    pthread_mutex_lock(&claim->keeper->mutex);
    keeper_report_path(claim->keeper, e, claim->path, coord_error_detail());
    pthread_mutex_unlock(&claim->keeper->mutex);
    int64_t until_ns = deadline_of(keeper_next_pause_ms(pause_ms));
    keeper_pause(claim->keeper, ns_min(until_ns, claim->deadline_ns));
}

static coord_error claim_acquire(const struct claim *claim, coord_lock **ret_lock)
{
    for (int64_t pause_ms = KEEPER_PAUSE_MS_MIN;;) {
        coord_error e = claim_attempt(claim, ret_lock);
        if (!is_temporary(e))
            return e;
        if (keeper_refusal(claim->keeper) != COORD_OK)
            return COORD_ERR_CANCELLED;
        if (now_ns() >= claim->deadline_ns)
            return e == COORD_ERR_UNAVAILABLE || e == COORD_ERR_THROTTLED ? e : COORD_ERR_TIMEOUT;
        claim_back_off(claim, e, &pause_ms);
    }
}

coord_error coord_keeper_lock(coord_keeper *keeper, const char *path,
                              const coord_lock_options *options, int64_t timeout_ms,
                              coord_lock **ret_lock)
{
    if (keeper == NULL || ret_lock == NULL)
        return fail_null(keeper == NULL ? "keeper" : "ret_lock");
    if (timeout_ms < COORD_FOREVER)
        return fail(COORD_ERR_INVALID, "timeout_ms: is negative");
    options = lock_options_or_default(options);
    const struct claim claim = {.keeper = keeper_ref(keeper),
                                .path = path,
                                .options = options,
                                .is_try = timeout_ms == 0,
                                .deadline_ns = deadline_of(lock_deadline_ms(options, timeout_ms))};
    coord_error e = claim_check(&claim);
    if (e == COORD_OK)
        e = claim_acquire(&claim, ret_lock);
    keeper_unref(keeper);
    return e;
}

/* ---- leading ---- */

/* Resigns after work that has ended without a loss, and returns the result of coord_lead. */
static coord_error resign(coord_keeper *k, coord_lock *lock, coord_error outcome, int64_t began_ns)
{
    char detail[DETAIL_BYTES]; /* the release overwrites the thread's detail */
    (void)snprintf(detail, sizeof detail, "%s", coord_error_detail());
    bool is_stopped = keeper_refusal(k) != COORD_OK;
    if (is_stopped && work_was_interrupted(lock, outcome, began_ns))
        outcome = COORD_OK;
    (void)coord_unlock(lock, is_stopped ? keeper_farewell_ms(k) : RESIGN_MS);
    if (outcome != COORD_OK)
        return fail(outcome, "%s", detail);
    detail_clear();
    return is_stopped ? keeper_refusal(k) : COORD_OK;
}

/* Fails with COORD_ERR_NOT_HELD for a lost leadership. The new detail names the work's error, but
 * omits the thread's old detail, which may come from a different call. */
static coord_error fail_as_lost(coord_error outcome)
{
    if (outcome == COORD_OK)
        return fail(COORD_ERR_NOT_HELD, "the leadership was lost");
    return fail(COORD_ERR_NOT_HELD, "the leadership was lost; the work returned %s",
                coord_error_name(outcome));
}

static coord_error lead(const struct claim *claim, coord_lead_callback *work, void *context)
{
    for (int64_t pause_ms = KEEPER_PAUSE_MS_MIN;;) {
        coord_lock *lock = NULL;
        coord_error e = claim_acquire(claim, &lock);
        if (e != COORD_OK)
            return e;
        int64_t began_ns = now_ns();
        e = work(context, lock);
        if (!coord_lock_lost(lock) &&
            !work_means_loss(lock, e, keeper_is_stopped(claim->keeper), began_ns))
            return resign(claim->keeper, lock, e, began_ns);
        (void)coord_unlock_async(lock, COORD_FOREVER, NULL, NULL);
        coord_error outcome = e;
        e = check_process(claim->keeper->client); /* the work may have returned in a child */
        if (e != COORD_OK)
            return e;
        if (now_ns() - began_ns > ms_to_ns(SHORT_TERM_MS))
            pause_ms = KEEPER_PAUSE_MS_MIN;
        claim_back_off(claim, fail_as_lost(outcome), &pause_ms);
    }
}

coord_error coord_lead(coord_keeper *keeper, const char *path, const void *value, size_t length,
                       const coord_lock_options *options, coord_lead_callback *work, void *context)
{
    if (keeper == NULL || work == NULL)
        return fail_null(keeper == NULL ? "keeper" : "work");
    const struct claim claim = {.keeper = keeper_ref(keeper),
                                .path = path,
                                .options = lock_options_or_default(options),
                                .elects = true,
                                .value = value,
                                .length = length,
                                .deadline_ns = NEVER_NS};
    coord_error e = claim_check(&claim);
    if (e == COORD_OK)
        e = lead(&claim, work, context);
    keeper_unref(keeper);
    return e;
}
