/* write.c - writes, creates and deletes a node by name. */

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

static coord_error begin(struct call *c, coord_session *session, const char *path,
                         const void *content, size_t length, const coord_write_options *options,
                         int64_t deadline_ms, uint32_t flags)
{
    c->in_order = c->is_async;
    coord_error e = call_begin_path(c, session, path, deadline_ms);
    if (e == COORD_OK)
        e = check_content("content", content, length);
    return e != COORD_OK ? e : write_options_check(write_options_or_default(options), flags);
}

static coord_error set(struct call *c, coord_session *session, const char *path,
                       const void *content, size_t length, const coord_write_options *options,
                       int64_t deadline_ms)
{
    coord_error e = begin(c, session, path, content, length, options, deadline_ms,
                          COORD_CREATE | COORD_EPHEMERAL | COORD_PARENTS);
    if (e != COORD_OK)
        return e;
    const coord_write_options *o = write_options_or_default(options);
    if ((o->flags & COORD_EPHEMERAL) == 0)
        return op_put(c, slice_of(content, length), o);
    return op_put_ephemeral(c, slice_of(content, length), o);
}

coord_error coord_set(coord_session *session, const char *path, const void *content, size_t length,
                      const coord_write_options *options, int64_t deadline_ms, coord_stat *ret_stat)
{
    struct call c = {.ret = RETURNS(.stat = ret_stat)};
    return call_run(&c, set(&c, session, path, content, length, options, deadline_ms));
}

coord_error coord_set_async(coord_session *session, const char *path, const void *content,
                            size_t length, const coord_write_options *options, int64_t deadline_ms,
                            coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, set(c, session, path, content, length, options, deadline_ms));
}

static coord_error create(struct call *c, coord_session *session, const char *path,
                          const void *content, size_t length, const coord_write_options *options,
                          int64_t deadline_ms, uint32_t extra_flags)
{
    coord_error e = begin(c, session, path, content, length, options, deadline_ms,
                          COORD_CREATE | COORD_EPHEMERAL | COORD_EXCLUSIVE | COORD_PARENTS);
    if (e != COORD_OK)
        return e;
    coord_write_options o = *write_options_or_default(options);
    if (o.if_content_generation != 0 || o.if_instance != 0)
        return fail(COORD_ERR_INVALID,
                    "options: if_content_generation and if_instance are not valid for a create");
    o.flags |= extra_flags;
    return op_create(c, slice_of(content, length), &o);
}

coord_error coord_create(coord_session *session, const char *path, const void *content,
                         size_t length, const coord_write_options *options, int64_t deadline_ms,
                         coord_stat *ret_stat)
{
    struct call c = {.ret = RETURNS(.stat = ret_stat)};
    return call_run(&c, create(&c, session, path, content, length, options, deadline_ms, 0));
}

coord_error coord_create_async(coord_session *session, const char *path, const void *content,
                               size_t length, const coord_write_options *options,
                               int64_t deadline_ms, coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, create(c, session, path, content, length, options, deadline_ms, 0));
}

coord_error coord_create_sequential(coord_session *session, const char *path, const void *content,
                                    size_t length, const coord_write_options *options,
                                    int64_t deadline_ms, coord_stat *ret_stat, char **ret_path)
{
    if (ret_path == NULL)
        return fail_null("ret_path");
    struct call c = {.ret = RETURNS(.stat = ret_stat, .path = ret_path)};
    return call_run(
        &c, create(&c, session, path, content, length, options, deadline_ms, COORD_SEQUENTIAL));
}

coord_error coord_create_sequential_async(coord_session *session, const char *path,
                                          const void *content, size_t length,
                                          const coord_write_options *options, int64_t deadline_ms,
                                          coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(
        c, create(c, session, path, content, length, options, deadline_ms, COORD_SEQUENTIAL));
}

static coord_error delete_node(struct call *c, coord_session *session, const char *path,
                               const coord_write_options *options, int64_t deadline_ms)
{
    coord_error e = begin(c, session, path, NULL, 0, options, deadline_ms, 0);
    return e != COORD_OK ? e : op_delete(c, write_options_or_default(options), 0);
}

coord_error coord_delete(coord_session *session, const char *path,
                         const coord_write_options *options, int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, delete_node(&c, session, path, options, deadline_ms));
}

coord_error coord_delete_async(coord_session *session, const char *path,
                               const coord_write_options *options, int64_t deadline_ms,
                               coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, delete_node(c, session, path, options, deadline_ms));
}
