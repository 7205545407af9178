/* adopt.c - a lock that the session holds, though this process did not acquire it.
 *
 * The list of locks says which handles the session holds. What is found there is linked
 * to the session while its answer is being taken in, so that a later REVOKED finds it. That answer
 * may be out of date: the lock can have been released or revoked while it was under way, or
 * kept in jeopardy. A second listing, asked for after the lock was linked, confirms it. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/candidacy.h"
#include "libcoord/src/ops/ops.h"

struct adoption {
    uint64_t handle; /* 0: any */
    bool found;
};

static bool is_ours(const struct call *c, const Coord__V1__LockClaim *holder)
{
    return holder->session == c->session->id && !holder->revoking;
}

static bool is_meant(const struct call *c, const Coord__V1__LockClaim *holder)
{
    const struct adoption *a = c->state;
    if (!is_ours(c, holder) || lock_of(c->session, holder->handle) != NULL)
        return false;
    return a->handle == 0 || a->handle == holder->handle;
}

/* NULL if the listing does not show the lock of this node. */
static const Coord__V1__LockState *state_of(const struct coord_node *node,
                                            const Coord__V1__Answer *answer)
{
    if (answer->body_case != COORD__V1__ANSWER__BODY_LOCKS || answer->locks->n_locks == 0 ||
        strcmp(answer->locks->locks[0]->path, node->path) != 0)
        return NULL;
    return answer->locks->locks[0];
}

static bool take_lock(struct call *c, const Coord__V1__Answer *answer)
{
    struct adoption *a = c->state;
    struct coord_lock *lock = c->lock;
    struct coord_node *node = lock->node;
    const Coord__V1__LockState *state = state_of(node, answer);
    for (size_t i = 0; state != NULL && i < state->n_holders && !a->found; i++) {
        const Coord__V1__LockClaim *holder = state->holders[i];
        if (!is_meant(c, holder))
            continue;
        bool exclusive = holder->mode == COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE;
        a->found = true;
        lock->handle = holder->handle;
        lock->generation = holder->generation;
        lock->elects = c->session->resumes_locks && candidacy_of_claim(holder);
        lock->sequencer = sequencer_text(node->session->client->cell, node->instance, exclusive,
                                         holder->generation, node->path);
        list_append(&node->session->locks, &lock->place);
    }
    return true;
}

static bool confirm_lock(struct call *c, const Coord__V1__Answer *answer)
{
    struct adoption *a = c->state;
    const Coord__V1__LockState *state = state_of(c->lock->node, answer);
    for (size_t i = 0; state != NULL && i < state->n_holders; i++)
        a->found |= is_ours(c, state->holders[i]) && state->holders[i]->handle == c->lock->handle;
    return true;
}

/* Undoes take_lock. */
static void unlink_lock(struct coord_lock *lock)
{
    struct coord_session *s = lock->node->session;
    pthread_mutex_lock(&s->mutex);
    list_remove(&lock->place);
    lock->lost = false;
    pthread_mutex_unlock(&s->mutex);
    free(lock->sequencer);
    lock->sequencer = NULL;
}

static coord_error list_holders(struct call *c, call_take *take, call_step *next)
{
    struct adoption *a = c->state;
    a->found = false;
    call_then(c, next);
    return op_first_lock(c, c->session->id, take);
}

static call_step listed;

static coord_error confirmed(struct call *c, coord_error e)
{
    struct adoption *a = c->state;
    if (e != COORD_OK || a->found)
        return e;
    unlink_lock(c->lock); /* the session may hold another share */
    return list_holders(c, take_lock, listed);
}

static coord_error listed(struct call *c, coord_error e)
{
    const struct adoption *a = c->state;
    return e != COORD_OK || !a->found ? e : list_holders(c, confirm_lock, confirmed);
}

static coord_error explain_jeopardy(struct call *c, coord_error e)
{
    (void)c;
    return e == COORD_ERR_TIMEOUT ? fail(e, "the session is in jeopardy") : e;
}

static coord_error instance_checked(struct call *c, coord_error e)
{
    const struct adoption *a = c->state;
    if (e != COORD_OK)
        return e;
    if (!a->found)
        return fail(COORD_ERR_NOT_HELD, "the session holds no such lock");
    call_then(c, explain_jeopardy);
    return call_until_safe(c);
}

/* The lock must be that of the instance which was opened. */
static coord_error check_instance(struct call *c, coord_error e)
{
    call_then(c, instance_checked);
    return e != COORD_OK ? e : op_stat(c, COORD_LEASE);
}

static coord_error hand_out(struct call *c, coord_error e)
{
    if (e == COORD_OK) {
        atomic_store(&c->node->holding, c->lock->handle);
        e = lock_hand_out(c->lock);
    }
    if (e == COORD_OK)
        c->result.lock = c->lock;
    else
        lock_free(c->lock); /* the session holds it as before */
    return e;
}

static coord_error adopt(struct call *c, coord_node *node, uint64_t handle, int64_t deadline_ms)
{
    coord_error e = call_begin_node(c, node, deadline_ms);
    if (e == COORD_OK)
        e = lock_new(node, &c->lock);
    if (e != COORD_OK)
        return e;
    struct adoption *a = call_state(c, sizeof *a);
    a->handle = handle;
    call_then(c, hand_out);
    call_then(c, check_instance);
    return list_holders(c, take_lock, listed);
}

coord_error coord_lock_adopt(coord_node *node, uint64_t handle, int64_t deadline_ms,
                             coord_lock **ret_lock)
{
    if (ret_lock == NULL)
        return fail_null("ret_lock");
    struct call c = {.ret = RETURNS(.lock = ret_lock)};
    return call_run(&c, adopt(&c, node, handle, deadline_ms));
}

coord_error coord_lock_adopt_async(coord_node *node, uint64_t handle, int64_t deadline_ms,
                                   coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, adopt(c, node, handle, deadline_ms));
}
