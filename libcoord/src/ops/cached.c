/* cached.c - reads with COORD_CACHED. The rules of the cache are in session/session_cache.c. */

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

static uint64_t higher(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* The cache does not follow locks. */
static void hide_lock(coord_stat *stat)
{
    stat->lock_generation = 0;
    stat->lock_exclusive = stat->lock_shared = stat->lock_delayed = stat->transient = false;
    stat->elected = COORD_ELECTED_NO;
    stat->lock_holders_count = stat->lock_waiters_count = 0;
    stat->modified_revision = higher(higher(stat->instance, stat->content_generation),
                                     higher(stat->acl_generation, stat->children_generation));
}

static coord_error answered(struct call *c, coord_error e)
{
    if (c->node != NULL &&
        (e == COORD_ERR_NO_NODE || (e == COORD_OK && c->result.stat.instance != c->node->instance)))
        return fail(COORD_ERR_INSTANCE_GONE, "instance: that node was deleted");
    hide_lock(&c->result.stat);
    return e;
}

/* False: the cache has no answer. CC1 needs the lease only at the start of the read. */
static bool find(struct call *c, call_take *take, coord_error *ret)
{
    struct coord_session *s = c->session;
    pthread_mutex_lock(&s->mutex);
    const Coord__V1__Answer *kept =
        s->closed ? NULL : client_session_cached(s->pure, op_path(c), c->began_ns);
    if (kept != NULL)
        *ret = call_take_answer(c, kept, take);
    c->behind = s->cached_behind;
    pthread_mutex_unlock(&s->mutex);
    return kept != NULL;
}

coord_error op_cached(struct call *c, call_take *take)
{
    coord_error e = COORD_OK;
    call_then(c, answered);
    if (find(c, take, &e)) {
        c->reports_later = true;
        if (!c->is_async && c->behind > 0)
            dispatch_await(&c->client->dispatch, c->behind, c->deadline_ns);
        return e;
    }
    Coord__V1__Get m = COORD__V1__GET__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    m.path = op_path(c);
    read.cache = true;
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &m;
    return call_read(c, &read, take);
}
