/* read.c - reads a node by name. */

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

static coord_error read_node(struct call *c, coord_error (*op)(struct call *, coord_freshness),
                             coord_session *session, const char *path,
                             const coord_read_options *options, int64_t deadline_ms)
{
    coord_freshness freshness = COORD_LEASE;
    coord_error e = call_begin_path(c, session, path, deadline_ms);
    if (e == COORD_OK)
        e = read_options_check(options, &freshness);
    return e != COORD_OK ? e : op(c, freshness);
}

coord_error coord_get(coord_session *session, const char *path, int64_t deadline_ms,
                      void **ret_content, size_t *ret_length, coord_stat *ret_stat)
{
    if (ret_content == NULL || ret_length == NULL)
        return fail_null(ret_content == NULL ? "ret_content" : "ret_length");
    struct call c = {.ret =
                         RETURNS(.content = ret_content, .length = ret_length, .stat = ret_stat)};
    return call_run(&c, read_node(&c, op_get, session, path, NULL, deadline_ms));
}

coord_error coord_get_async(coord_session *session, const char *path, int64_t deadline_ms,
                            coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, read_node(c, op_get, session, path, NULL, deadline_ms));
}

coord_error coord_get_with(coord_session *session, const char *path,
                           const coord_read_options *options, int64_t deadline_ms,
                           void **ret_content, size_t *ret_length, coord_stat *ret_stat,
                           uint64_t *ret_revision)
{
    if (ret_content == NULL || ret_length == NULL)
        return fail_null(ret_content == NULL ? "ret_content" : "ret_length");
    struct call c = {.ret = RETURNS(.content = ret_content, .length = ret_length, .stat = ret_stat,
                                    .revision = ret_revision)};
    return call_run(&c, read_node(&c, op_get, session, path, options, deadline_ms));
}

coord_error coord_get_with_async(coord_session *session, const char *path,
                                 const coord_read_options *options, int64_t deadline_ms,
                                 coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, read_node(c, op_get, session, path, options, deadline_ms));
}

coord_error coord_stat_get(coord_session *session, const char *path, int64_t deadline_ms,
                           coord_stat *ret_stat)
{
    if (ret_stat == NULL)
        return fail_null("ret_stat");
    struct call c = {.ret = RETURNS(.stat = ret_stat)};
    return call_run(&c, read_node(&c, op_stat, session, path, NULL, deadline_ms));
}

coord_error coord_stat_get_async(coord_session *session, const char *path, int64_t deadline_ms,
                                 coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, read_node(c, op_stat, session, path, NULL, deadline_ms));
}

coord_error coord_stat_get_with(coord_session *session, const char *path,
                                const coord_read_options *options, int64_t deadline_ms,
                                coord_stat *ret_stat, uint64_t *ret_revision)
{
    if (ret_stat == NULL)
        return fail_null("ret_stat");
    struct call c = {.ret = RETURNS(.stat = ret_stat, .revision = ret_revision)};
    return call_run(&c, read_node(&c, op_stat, session, path, options, deadline_ms));
}

coord_error coord_stat_get_with_async(coord_session *session, const char *path,
                                      const coord_read_options *options, int64_t deadline_ms,
                                      coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, read_node(c, op_stat, session, path, options, deadline_ms));
}

static coord_error get_stale(struct call *c, coord_client *client, const char *path,
                             int64_t deadline_ms)
{
    coord_error e = call_begin_client(c, client, deadline_ms);
    if (e == COORD_OK)
        e = path_take(client, "path", path, &c->path);
    return e != COORD_OK ? e : op_get(c, COORD_STALE);
}

coord_error coord_get_stale(coord_client *client, const char *path, int64_t deadline_ms,
                            void **ret_content, size_t *ret_length, coord_stat *ret_stat,
                            uint64_t *ret_revision)
{
    if (ret_content == NULL || ret_length == NULL)
        return fail_null(ret_content == NULL ? "ret_content" : "ret_length");
    struct call c = {.ret = RETURNS(.content = ret_content, .length = ret_length, .stat = ret_stat,
                                    .revision = ret_revision)};
    return call_run(&c, get_stale(&c, client, path, deadline_ms));
}

coord_error coord_get_stale_async(coord_client *client, const char *path, int64_t deadline_ms,
                                  coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, get_stale(c, client, path, deadline_ms));
}
