/* cached.c - reads that mostly ask nobody (COORD_CACHED). What may be kept, and for how
 * long it counts, the pure session knows: session_cache.c. */
#include <stdlib.h>

#include "libcoord/src/inner.h"

/* False: it is not kept. *ret_behind: what is told before, as of struct waiter. */
static bool find(struct coord_session *s, const char *path, call_take *take, void *context,
                 uint64_t *ret_behind, coord_error *ret)
{
    pthread_mutex_lock(&s->mutex);
    const Coord__V1__Answer *kept =
        s->closed ? NULL : client_session_cached(s->pure, path, now_ns());
    if (kept != NULL && kept->status == COORD__V1__STATUS__OK)
        take(context, kept);
    if (kept != NULL)
        *ret = kept->status == COORD__V1__STATUS__OK
                   ? COORD_OK
                   : fail((coord_error)kept->status, "%s", kept->message);
    *ret_behind = s->cached_behind;
    pthread_mutex_unlock(&s->mutex);
    return kept != NULL;
}

coord_error cached_read(struct coord_session *s, char *path, int64_t deadline_ms, call_take *take,
                        void *context)
{
    coord_error e;
    uint64_t behind;
    if (find(s, path, take, context, &behind, &e)) {
        if (behind > 0)
            dispatch_await(&s->client->dispatch, behind, deadline_of(deadline_ms));
        return e;
    }
    Coord__V1__Get m = COORD__V1__GET__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    m.path = path;
    read.cache = true;
    read.op_case = COORD__V1__READ__OP_GET;
    read.get = &m;
    struct call call = call_begin(s, deadline_ms);
    return call_read_cached(&call, &read, take, context);
}

static uint64_t higher(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

void cached_stat(coord_stat *stat)
{
    stat->lock_generation = 0;
    stat->lock_exclusive = stat->lock_shared = stat->lock_delayed = false;
    stat->lock_holders_count = stat->lock_waiters_count = 0;
    stat->modified_revision = higher(higher(stat->instance, stat->content_generation),
                                     higher(stat->acl_generation, stat->children_generation));
}

coord_error cached_node_get(struct coord_node *node, int64_t deadline_ms, struct content *ret)
{
    struct content content = {.data = NULL};
    coord_error e = cached_read(node->session, node->path, deadline_ms, content_take, &content);
    if (e == COORD_ERR_NO_NODE || (e == COORD_OK && content.stat.instance != node->instance)) {
        free(content.data);
        return fail(COORD_ERR_INSTANCE_GONE, "instance: that node was deleted");
    }
    if (e != COORD_OK)
        return e;
    if (content.data == NULL)
        return call_odd_answer();
    cached_stat(&content.stat);
    *ret = content;
    return COORD_OK;
}
