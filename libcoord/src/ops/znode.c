/* znode.c - reads ZooKeeper's versions and ACL of a node. */
#include <stdlib.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

static bool take_znode(struct call *c, const Coord__V1__Answer *answer)
{
    if (answer->body_case != COORD__V1__ANSWER__BODY_STAT)
        return false;
    const Coord__V1__ZooKeeperStat *from = answer->stat->zookeeper;
    if (from == NULL)
        return true;
    coord_znode *znode = check_malloc(sizeof *znode);
    *znode = (coord_znode){.revision = answer->revision,
                           .version = from->version,
                           .cversion = from->cversion,
                           .aversion = from->aversion,
                           .container = from->container,
                           .ttl_ms = from->ttl_ms,
                           .acl = check_calloc(from->n_acl, sizeof *znode->acl),
                           .acl_count = from->n_acl};
    stat_take(&znode->stat, answer->stat);
    for (size_t i = 0; i < from->n_acl; i++)
        znode->acl[i] = (coord_znode_acl){from->acl[i]->perms, check_strdup(from->acl[i]->scheme),
                                          check_strdup(from->acl[i]->id)};
    c->result.znode = znode;
    return true;
}

static coord_error answered(struct call *c, coord_error e)
{
    if (e == COORD_OK && c->result.znode == NULL)
        return fail(COORD_ERR_UNSUPPORTED, "path: is not in a ZooKeeper tree");
    return e;
}

static coord_error ask(struct call *c, coord_session *session, const char *path,
                       const coord_read_options *options, int64_t deadline_ms)
{
    Coord__V1__GetStat m = COORD__V1__GET_STAT__INIT;
    coord_freshness freshness = COORD_LEASE;
    coord_error e = call_begin(c, session, deadline_ms);
    if (e == COORD_OK)
        e = path_take(c->client, "path", path, &c->path);
    if (e == COORD_OK)
        e = read_options_check(options, &freshness);
    if (e != COORD_OK)
        return e;
    m.path = c->path;
    call_then(c, answered);
    return op_read(c, READ_OF(STAT, stat, &m), freshness, take_znode);
}

coord_error coord_znode_get(coord_session *session, const char *path,
                            const coord_read_options *options, int64_t deadline_ms,
                            coord_znode **ret_znode)
{
    if (ret_znode == NULL)
        return fail_null("ret_znode");
    struct call c = {.ret = RETURNS(.znode = ret_znode)};
    return call_run(&c, ask(&c, session, path, options, deadline_ms));
}

coord_error coord_znode_get_async(coord_session *session, const char *path,
                                  const coord_read_options *options, int64_t deadline_ms,
                                  coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, ask(c, session, path, options, deadline_ms));
}

void coord_znode_free(coord_znode *znode)
{
    if (znode == NULL)
        return;
    for (size_t i = 0; i < znode->acl_count; i++) {
        free(znode->acl[i].scheme);
        free(znode->acl[i].id);
    }
    free(znode->acl);
    free(znode);
}
