/* margin.c - tells work to stop while a part of the lease, the margin, is still left.
 *
 * A sleeper waits for a condition of its session, so it needs no timer of its own. A healthy
 * session is renewed long before its margin begins, and so does not wake for it. */
#include "libcoord/base/check.h"
#include "libcoord/clock/lease_clock.h"
#include "libcoord/src/keeper/keeper.h"

enum { MARGINS_PER_LEASE = 6 };

static int64_t until_margin_ns(const struct coord_session *s, int64_t now)
{
    return client_session_safe_ns(s->pure, now) -
           ms_to_ns(client_session_ttl_ms(s->pure)) / MARGINS_PER_LEASE;
}

void lock_warn(struct coord_lock *lock, int64_t now)
{
    if (lock != NULL && lock->has_loan && lock->ends_ns == 0)
        lock->ends_ns = now + client_session_safe_ns(lock->node->session->pure, now);
}

void margin_check(struct coord_session *s, int64_t now)
{
    if (!s->has_margin || until_margin_ns(s, now) > 0)
        return;
    for (struct list *at = s->locks.next; at != &s->locks; at = at->next)
        lock_warn(container_of(at, struct coord_lock, place), now);
}

int64_t margin_wake_ns(const struct coord_session *s)
{
    if (!s->has_margin || list_empty(&s->calls.conditions))
        return NEVER_NS;
    int64_t now = now_ns(), left_ns = until_margin_ns(s, now);
    return left_ns > 0 ? now + lease_clock_timeout(left_ns) : NEVER_NS;
}

void lock_take_loan(struct coord_lock *lock)
{
    struct coord_session *s = lock->node->session;
    CHECK(s->keeper != NULL);
    pthread_mutex_lock(&s->mutex);
    lock->has_loan = s->has_margin = true;
    pthread_mutex_unlock(&s->mutex);
}

struct coord_session *lock_give_loan(struct coord_lock *lock)
{
    if (coord_lock_session(lock) == NULL || !lock->has_loan)
        return NULL;
    struct coord_session *s = lock->node->session;
    pthread_mutex_lock(&s->mutex);
    lock->has_loan = false;
    pthread_mutex_unlock(&s->mutex);
    return s;
}

/* ---- sleeping ---- */

/* Returns the outcome of a sleep, or CALL_PENDING. call_until calls this again in the woken thread,
 * so COORD_OK holds even after a pause of the process. */
static coord_error has_slept(const struct call *c)
{
    int64_t now = now_ns();
    c->session->has_margin = true;
    if (lock_is_lost(c->lock, now))
        return COORD_ERR_NOT_HELD;
    if (until_margin_ns(c->session, now) <= 0 || c->lock->doubts_count > 0)
        return COORD_ERR_JEOPARDY;
    if (call_is_cancelled(c))
        return COORD_ERR_CANCELLED;
    return now >= c->deadline_ns ? COORD_OK : CALL_PENDING;
}

static coord_error woken(struct call *c, coord_error e)
{
    if (e == COORD_ERR_TIMEOUT) { /* the time ended just after has_slept had read the clock */
        call_then(c, woken);
        return call_until(c, has_slept);
    }
    if (e == COORD_ERR_NOT_HELD)
        return fail(e, "the lock is lost: it was revoked, or its lease was not renewed in time");
    if (e == COORD_ERR_JEOPARDY)
        return fail(e, "the lock is not safe for a sixth of the lease");
    if (c->lock->has_loan && keeper_refusal(c->session->keeper) != COORD_OK)
        return COORD_ERR_CANCELLED;
    return e;
}

static coord_error begin_sleep(struct call *c, int64_t sleep_ms)
{
    coord_error e = call_begin_node(c, c->lock->node, sleep_ms);
    if (e == COORD_OK && c->lock->has_loan)
        e = keeper_refusal(c->session->keeper);
    if (e != COORD_OK)
        return e;
    call_then(c, woken);
    return call_until(c, has_slept);
}

coord_error coord_lock_sleep(const coord_lock *lock, int64_t sleep_ms)
{
    if (lock == NULL)
        return fail_null("lock");
    if (sleep_ms < COORD_FOREVER)
        return fail(COORD_ERR_INVALID, "sleep_ms: is negative");
    struct call c = {.lock = unconst(lock), .obeys_stop = true};
    return call_run(&c, begin_sleep(&c, sleep_ms));
}
