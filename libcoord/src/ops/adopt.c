/* adopt.c - a lock that the session holds, though this process did not acquire it.
 *
 * The list of locks says which handles the session holds. What is found there is linked
 * to the session while its answer is being taken in, so that a later REVOKED finds it. That answer
 * may be out of date: the lock can have been released or revoked while it was under way, or
 * kept in jeopardy. A second listing, asked for after the lock was linked, confirms it. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/inner.h"

/* No handle of a lock; keeps the coord_node for us until we know which it is. */
#define HANDLE_RESERVED UINT64_MAX

struct adoption {
    struct coord_lock *lock;
    uint64_t handle; /* 0: any */
    bool found;
};

/* session.mutex is held. */
static bool is_known(const struct coord_session *s, uint64_t handle)
{
    for (const struct list *at = s->locks.next; at != &s->locks; at = at->next)
        if (container_of(at, const struct coord_lock, place)->handle == handle)
            return true;
    return false;
}

static bool is_ours(const struct adoption *a, const Coord__V1__LockClaim *holder)
{
    return holder->session == a->lock->node->session->id && !holder->revoking;
}

static bool is_meant(const struct adoption *a, const Coord__V1__LockClaim *holder)
{
    if (!is_ours(a, holder) || is_known(a->lock->node->session, holder->handle))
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

static void take_lock(void *context, const Coord__V1__Answer *answer)
{
    struct adoption *a = context;
    struct coord_lock *lock = a->lock;
    struct coord_node *node = lock->node;
    const Coord__V1__LockState *state = state_of(node, answer);
    for (size_t i = 0; state != NULL && i < state->n_holders && !a->found; i++) {
        const Coord__V1__LockClaim *holder = state->holders[i];
        if (!is_meant(a, holder))
            continue;
        bool exclusive = holder->mode == COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE;
        a->found = true;
        lock->handle = holder->handle;
        lock->generation = holder->generation;
        lock->sequencer = sequencer_text(node->session->client->cell, node->instance, exclusive,
                                         holder->generation, node->path);
        list_append(&node->session->locks, &lock->place);
    }
}

static void confirm_lock(void *context, const Coord__V1__Answer *answer)
{
    struct adoption *a = context;
    const Coord__V1__LockState *state = state_of(a->lock->node, answer);
    for (size_t i = 0; state != NULL && i < state->n_holders; i++)
        a->found |= is_ours(a, state->holders[i]) && state->holders[i]->handle == a->lock->handle;
}

static coord_error list_holders(const struct call *call, call_take *take, struct adoption *a)
{
    Coord__V1__ListLocks m = COORD__V1__LIST_LOCKS__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    m.path = a->lock->node->path;
    m.session = a->lock->node->session->id;
    m.limit = 1; /* the first at a path and below is the path's own */
    read.op_case = COORD__V1__READ__OP_LOCKS;
    read.locks = &m;
    a->found = false;
    return call_read(call, &read, take, a);
}

/* That it is the lock of the instance which was opened. */
static coord_error check_instance(const struct call *call, const struct coord_node *node)
{
    Coord__V1__GetStat m = COORD__V1__GET_STAT__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    m.path = node->path;
    m.instance = node->instance;
    read.op_case = COORD__V1__READ__OP_STAT;
    read.stat = &m;
    return call_read(call, &read, NULL, NULL);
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

/* COORD_OK also if the session holds none: a->found tells. */
static coord_error find(const struct call *call, struct adoption *a)
{
    while (true) {
        coord_error e = list_holders(call, take_lock, a);
        if (e != COORD_OK || !a->found)
            return e;
        e = list_holders(call, confirm_lock, a);
        if (e != COORD_OK || a->found)
            return e;
        unlink_lock(a->lock); /* the session may hold another share */
    }
}

static coord_error adopt(struct adoption *a, int64_t deadline_ms)
{
    struct coord_node *node = a->lock->node;
    struct call call = call_begin(node->session, deadline_ms);
    coord_error e = find(&call, a);
    if (e == COORD_OK)
        e = check_instance(&call, node);
    if (e != COORD_OK)
        return e;
    if (!a->found)
        return fail(COORD_ERR_NOT_HELD, "the session holds no such lock");
    e = call_until_safe(&call);
    if (e != COORD_OK)
        return fail(e, "the session is in jeopardy");
    atomic_store(&node->holding, a->lock->handle);
    return lock_hand_out(a->lock);
}

coord_error coord_lock_adopt(coord_node *node, uint64_t handle, int64_t deadline_ms,
                             coord_lock **ret_lock)
{
    detail_clear();
    if (node == NULL || ret_lock == NULL)
        return fail(COORD_ERR_INVALID, "%s: is NULL", node == NULL ? "node" : "ret_lock");
    coord_error e = check_call(node->session->client, deadline_ms);
    if (e != COORD_OK)
        return e;
    uint_fast64_t none = 0;
    if (!atomic_compare_exchange_strong(&node->holding, &none, HANDLE_RESERVED))
        return fail(COORD_ERR_INVALID, "node: this handle already holds or waits for the lock");
    struct coord_lock *lock = check_calloc(1, sizeof *lock);
    struct adoption a = {.lock = lock, .handle = handle};
    lock->node = node;
    list_init(&lock->place);
    e = adopt(&a, deadline_ms);
    if (e != COORD_OK) { /* it stays held: it was so before */
        unlink_lock(lock);
        atomic_store(&node->holding, 0);
        lock_free(lock);
        return e;
    }
    *ret_lock = lock;
    return COORD_OK;
}
