/* handle.c - handles on nodes: bound to the instance that was opened. */
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

enum {
    MAKE_FLAGS = COORD_CREATE | COORD_EPHEMERAL | COORD_EXCLUSIVE | COORD_PARENTS,
    OPEN_FLAGS = MAKE_FLAGS | COORD_CACHING,
    OPEN_TRIES_MAX = 16, /* a node that is made and deleted again and again */
};

/* ---- opening ---- */

static call_step create_if_missing;

static coord_error find(struct call *c)
{
    call_then(c, create_if_missing);
    return (c->flags & COORD_EXCLUSIVE) != 0 ? COORD_ERR_NO_NODE : op_stat(c, COORD_LEASE);
}

static coord_error created(struct call *c, coord_error e)
{
    bool overtaken = e == COORD_ERR_NODE_EXISTS && (c->flags & COORD_EXCLUSIVE) == 0;
    return overtaken && ++c->tries < OPEN_TRIES_MAX ? find(c) : e;
}

static coord_error create_if_missing(struct call *c, coord_error e)
{
    if (e != COORD_ERR_NO_NODE || (c->flags & COORD_CREATE) == 0)
        return e;
    coord_write_options o = COORD_WRITE_OPTIONS_INIT;
    o.flags = c->flags & (COORD_EPHEMERAL | COORD_PARENTS);
    call_then(c, created);
    return op_create(c, slice_of("", 0), &o);
}

static coord_error make_handle(struct call *c, coord_error e)
{
    if (e != COORD_OK)
        return e;
    if (c->result.stat.size == 0)
        return call_odd_answer();
    struct coord_node *node = node_new(c->session, c->path);
    node->instance = c->result.stat.instance;
    node->caches = (c->flags & COORD_CACHING) != 0;
    c->path = NULL;
    c->node = node;
    return COORD_OK;
}

static coord_error opened(struct call *c, coord_error e)
{
    if (e == COORD_OK)
        c->result.node = node_ref(c->node);
    return e;
}

static coord_error open_node(struct call *c, coord_session *session, const char *path,
                             uint32_t flags, int64_t deadline_ms)
{
    coord_error e = call_begin_path(c, session, path, deadline_ms);
    if (e != COORD_OK)
        return e;
    if ((flags & ~(uint32_t)OPEN_FLAGS) != 0)
        return fail(COORD_ERR_INVALID, "flags: 0x%x are unknown", flags & ~(uint32_t)OPEN_FLAGS);
    if ((flags & MAKE_FLAGS) != 0 && (flags & COORD_CREATE) == 0)
        return fail(
            COORD_ERR_INVALID,
            "flags: COORD_EPHEMERAL, COORD_EXCLUSIVE and COORD_PARENTS require COORD_CREATE");
    c->flags = flags;
    call_then(c, opened);
    call_then(c, make_handle);
    return find(c);
}

coord_error coord_open(coord_session *session, const char *path, uint32_t flags,
                       int64_t deadline_ms, coord_node **ret_node)
{
    if (ret_node == NULL)
        return fail_null("ret_node");
    struct call c = {.ret = RETURNS(.node = ret_node)};
    return call_run(&c, open_node(&c, session, path, flags, deadline_ms));
}

coord_error coord_open_async(coord_session *session, const char *path, uint32_t flags,
                             int64_t deadline_ms, coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, open_node(c, session, path, flags, deadline_ms));
}

struct coord_node *node_new(struct coord_session *session, char *path)
{
    struct coord_node *node = check_calloc(1, sizeof *node);
    node->session = session_ref(session);
    node->path = path;
    return node_ref(node);
}

struct coord_node *node_ref(struct coord_node *node)
{
    atomic_fetch_add(&node->references, 1);
    return node;
}

void coord_node_close(coord_node *node)
{
    if (node == NULL || atomic_fetch_sub(&node->references, 1) != 1)
        return;
    session_unref(node->session);
    free(node->path);
    free(node);
}

const char *coord_node_path(const coord_node *node)
{
    return node == NULL || client_is_inherited(node->session->client) ? "" : node->path;
}

/* ---- reading and writing ---- */

static coord_error get(struct call *c, coord_node *node, int64_t deadline_ms)
{
    coord_error e = call_begin_node(c, node, deadline_ms);
    return e != COORD_OK ? e : op_get(c, node->caches ? COORD_CACHED : COORD_LEASE);
}

coord_error coord_node_get(coord_node *node, int64_t deadline_ms, void **ret_content,
                           size_t *ret_length, coord_stat *ret_stat)
{
    if (ret_content == NULL || ret_length == NULL)
        return fail_null(ret_content == NULL ? "ret_content" : "ret_length");
    struct call c = {.ret =
                         RETURNS(.content = ret_content, .length = ret_length, .stat = ret_stat)};
    return call_run(&c, get(&c, node, deadline_ms));
}

coord_error coord_node_get_async(coord_node *node, int64_t deadline_ms, coord_done_callback *done,
                                 void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, get(c, node, deadline_ms));
}

static coord_error set(struct call *c, coord_node *node, const void *content, size_t length,
                       const coord_write_options *options, int64_t deadline_ms)
{
    coord_error e = call_begin_node(c, node, deadline_ms);
    if (e == COORD_OK)
        e = check_content("content", content, length);
    if (e == COORD_OK)
        e = write_options_check(write_options_or_default(options), 0);
    if (e != COORD_OK)
        return e;
    coord_write_options o = *write_options_or_default(options);
    if (o.if_instance != 0 && o.if_instance != node->instance)
        return fail(COORD_ERR_INVALID, "options: if_instance differs from the handle's instance");
    o.if_instance = node->instance;
    c->in_order = c->is_async;
    return op_put(c, slice_of(content, length), &o);
}

coord_error coord_node_set(coord_node *node, const void *content, size_t length,
                           const coord_write_options *options, int64_t deadline_ms,
                           coord_stat *ret_stat)
{
    struct call c = {.ret = RETURNS(.stat = ret_stat)};
    return call_run(&c, set(&c, node, content, length, options, deadline_ms));
}

coord_error coord_node_set_async(coord_node *node, const void *content, size_t length,
                                 const coord_write_options *options, int64_t deadline_ms,
                                 coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, set(c, node, content, length, options, deadline_ms));
}

static coord_error deleted(struct call *c, coord_error e)
{
    const uint64_t *handle = c->state;
    lock_doubt_over(c->session, *handle, e);
    return e;
}

static coord_error delete_node(struct call *c, coord_node *node, int64_t deadline_ms)
{
    coord_error e = call_begin_node(c, node, deadline_ms);
    if (e != COORD_OK)
        return e;
    coord_write_options o = COORD_WRITE_OPTIONS_INIT;
    o.if_instance = node->instance;
    /* The lock ends with the node, and another client may lock a new one before the answer. */
    uint64_t *handle = call_state(c, sizeof *handle);
    *handle = atomic_load(&node->holding);
    lock_doubt(node->session, *handle);
    c->in_order = c->is_async;
    call_then(c, deleted);
    return op_delete(c, &o, *handle);
}

coord_error coord_node_delete(coord_node *node, int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, delete_node(&c, node, deadline_ms));
}

coord_error coord_node_delete_async(coord_node *node, int64_t deadline_ms,
                                    coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, delete_node(c, node, deadline_ms));
}
