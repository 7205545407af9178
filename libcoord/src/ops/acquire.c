/* acquire.c - acquires a lock.
 *
 * Each acquire has a handle number that the session never uses again, so a late release or cancel
 * cannot affect a later grant. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

enum { DELAY_MS_MAX = 60000, TRY_DEADLINE_MS = 10000 };

static bool take_grant(struct call *c, const Coord__V1__Answer *answer)
{
    c->lock->sequencer = sequencer_granted(answer);
    if (c->lock->sequencer != NULL) /* otherwise release_unless_safe releases the lock */
        c->lock->generation = answer->granted->generation;
    return true;
}

static bool take_transient(struct call *c, const Coord__V1__Answer *answer)
{
    if (answer->body_case == COORD__V1__ANSWER__BODY_GRANTED && c->node->instance != 0)
        c->node->instance = answer->granted->instance;
    return take_grant(c, answer);
}

static bool take_permit(struct call *c, const Coord__V1__Answer *answer)
{
    if (answer->body_case == COORD__V1__ANSWER__BODY_GRANTED) {
        free(c->node->path);
        c->node->path = check_strdup(answer->granted->path);
    }
    return take_grant(c, answer);
}

/* Gives the lock its handle and adds it to the session. This precedes the request, because a
 * revocation can arrive ahead of the grant. */
static void link_lock(struct coord_lock *lock)
{
    struct coord_session *s = lock->node->session;
    pthread_mutex_lock(&s->mutex);
    if ((++s->last_handle & HANDLE_ELECTS_NOBODY) != 0)
        s->last_handle += HANDLE_ELECTS_NOBODY; /* the count skips that bit */
    lock->handle = s->last_handle | (lock->elects ? 0 : HANDLE_ELECTS_NOBODY);
    list_append(&s->locks, &lock->place);
    pthread_mutex_unlock(&s->mutex);
    atomic_store(&lock->node->holding, lock->handle);
}

static void retract_value(struct coord_node *node, uint64_t generation)
{
    Coord__V1__Sequencer grant = COORD__V1__SEQUENCER__INIT;
    grant.path = node->path;
    grant.generation = generation;
    struct client_event event = {.kind = CLIENT_EVENT_RETRACT, .grant = &grant};
    pthread_mutex_lock(&node->session->mutex);
    session_step(node->session, &event);
    pthread_mutex_unlock(&node->session->mutex);
}

static coord_error hand_out(struct call *c, coord_error e)
{
    struct coord_lock *lock = c->lock;
    if (e == COORD_OK && !lock->withheld)
        e = lock_hand_out(lock); /* if this fails, the session handles the release */
    if (e == COORD_OK) {
        c->result.lock = lock;
        return COORD_OK;
    }
    if (lock->elects && lock->generation != 0)
        retract_value(lock->node, lock->generation);
    lock_free(lock);
    return e;
}

static coord_error release_unless_safe(struct call *c, coord_error e)
{
    if (e == COORD_OK)
        return e;
    lock_release_in_background(c->lock);
    return e == COORD_ERR_TIMEOUT
               ? fail(e, "the lock was granted while the session was in jeopardy")
               : e;
}

static coord_error granted(struct call *c, coord_error e)
{
    if (e != COORD_OK)
        return e;
    call_then(c, release_unless_safe);
    /* The lease may have run out since the answer arrived. */
    return c->lock->sequencer == NULL ? call_odd_answer() : call_until_safe(c);
}

coord_error lock_acquire(struct call *c, const struct lock_wish *wish)
{
    coord_error e = lock_new(c->node, &c->lock);
    if (e != COORD_OK)
        return e;
    c->lock->elects = wish->elects;
    c->lock->withheld = wish->withheld;
    link_lock(c->lock);
    Coord__V1__Acquire m = COORD__V1__ACQUIRE__INIT;
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    m.path = c->node->path;
    m.handle = c->lock->handle;
    m.instance = wish->transient ? 0 : c->node->instance;
    m.transient = wish->transient;
    m.permits = wish->permits;
    m.mode =
        wish->shared ? COORD__V1__LOCK_MODE__LOCK_SHARED : COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE;
    m.wait = wish->wait;
    m.lock_delay_ms = wish->delay_ms;
    if (wish->elects) {
        m.on_grant_case = COORD__V1__ACQUIRE__ON_GRANT_CONTENT;
        m.content = message_data(wish->content);
    }
    write.op_case = COORD__V1__WRITE__OP_ACQUIRE;
    write.acquire = &m;
    write.stops_admissions = !wish->in_turn;
    write.awaits_permits = !wish->in_turn && !wish->to_keep;
    /* A handle without an instance asks by path, so the acquire may create a missing node. */
    write.creates_node = c->node->instance == 0;
    call_then(c, hand_out);
    call_then(c, granted);
    if (wish->permits != 0)
        return call_write(c, &write, take_permit);
    return call_write(c, &write, wish->transient ? take_transient : take_grant);
}

struct lock_wish lock_wish_of(const coord_lock_options *o, bool wait)
{
    return (struct lock_wish){.wait = wait,
                              .shared = o->shared,
                              .transient = o->transient,
                              .to_keep = (o->flags & COORD_TO_KEEP) != 0,
                              .delay_ms = o->delay_ms};
}

coord_error lock_options_check(const coord_lock_options *o)
{
    if (o->size != sizeof *o)
        return fail(COORD_ERR_INVALID, "options: size does not match coord_lock_options");
    if (o->delay_ms > DELAY_MS_MAX)
        return fail(COORD_ERR_INVALID, "options: delay_ms is above %d", DELAY_MS_MAX);
    if ((o->flags & ~(uint64_t)COORD_TO_KEEP) != 0)
        return fail(COORD_ERR_INVALID, "options: flags has an unknown bit");
    if (o->try_deadline_ms < COORD_FOREVER)
        return fail(COORD_ERR_INVALID, "options: try_deadline_ms is negative");
    return COORD_OK;
}

int64_t lock_deadline_ms(const coord_lock_options *o, int64_t timeout_ms)
{
    if (timeout_ms != 0)
        return timeout_ms;
    return o->try_deadline_ms != 0 ? o->try_deadline_ms : TRY_DEADLINE_MS;
}

static coord_error begin(struct call *c, coord_node *node, const coord_lock_options *o, bool wait,
                         int64_t deadline_ms)
{
    o = lock_options_or_default(o);
    coord_error e = lock_options_check(o);
    if (e == COORD_OK)
        e = call_begin_node(c, node, deadline_ms);
    if (e != COORD_OK)
        return e;
    const struct lock_wish wish = lock_wish_of(o, wait);
    return lock_acquire(c, &wish);
}

static coord_error acquire(struct call *c, coord_node *node, const coord_lock_options *o,
                           int64_t timeout_ms)
{
    if (timeout_ms < COORD_FOREVER)
        return fail(COORD_ERR_INVALID, "timeout_ms: is negative");
    o = lock_options_or_default(o);
    return begin(c, node, o, timeout_ms != 0, lock_deadline_ms(o, timeout_ms));
}

coord_error coord_lock_acquire(coord_node *node, int64_t timeout_ms, coord_lock **ret_lock)
{
    if (ret_lock == NULL)
        return fail_null("ret_lock");
    struct call c = {.ret = RETURNS(.lock = ret_lock)};
    return call_run(&c, acquire(&c, node, NULL, timeout_ms));
}

coord_error coord_lock_acquire_async(coord_node *node, int64_t timeout_ms,
                                     coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, acquire(c, node, NULL, timeout_ms));
}

coord_error coord_lock_acquire_with(coord_node *node, const coord_lock_options *options,
                                    int64_t timeout_ms, coord_lock **ret_lock)
{
    if (ret_lock == NULL)
        return fail_null("ret_lock");
    struct call c = {.ret = RETURNS(.lock = ret_lock)};
    return call_run(&c, acquire(&c, node, options, timeout_ms));
}

coord_error coord_lock_acquire_with_async(coord_node *node, const coord_lock_options *options,
                                          int64_t timeout_ms, coord_done_callback *done,
                                          void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, acquire(c, node, options, timeout_ms));
}

coord_error coord_trylock(coord_node *node, int64_t deadline_ms, coord_lock **ret_lock)
{
    if (ret_lock == NULL)
        return fail_null("ret_lock");
    struct call c = {.ret = RETURNS(.lock = ret_lock)};
    return call_run(&c, begin(&c, node, NULL, false, deadline_ms));
}

coord_error coord_trylock_async(coord_node *node, int64_t deadline_ms, coord_done_callback *done,
                                void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, begin(c, node, NULL, false, deadline_ms));
}

coord_error coord_trylock_with(coord_node *node, const coord_lock_options *options,
                               int64_t deadline_ms, coord_lock **ret_lock)
{
    if (ret_lock == NULL)
        return fail_null("ret_lock");
    struct call c = {.ret = RETURNS(.lock = ret_lock)};
    return call_run(&c, begin(&c, node, options, false, deadline_ms));
}

coord_error coord_trylock_with_async(coord_node *node, const coord_lock_options *options,
                                     int64_t deadline_ms, coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, begin(c, node, options, false, deadline_ms));
}
