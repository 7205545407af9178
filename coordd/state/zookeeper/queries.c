/* queries.c - reads of ZooKeeper trees. See zookeeper.h. */
#include <string.h>

#include "coordd/state/zookeeper/inner.h"

bool zk_any(const struct state *s)
{
    return s->zookeeper.nodes_count != 0;
}

struct zk_counts zk_counts(const struct state *s)
{
    const struct zk_trees *t = &s->zookeeper;
    return (struct zk_counts){t->nodes_count, t->ephemerals_count, t->sessions_count,
                              t->reapable.count};
}

bool zk_covers(const struct state *s, struct slice path)
{
    struct slice rest;
    return zk_any(s) && node_deepest(s, path, &rest)->znode != NULL;
}

const struct znode *zk_find(const struct state *s, struct slice path)
{
    const struct node *node = node_find(s, path);
    return node == NULL ? NULL : node->znode;
}

enum zk_tree zk_tree_at(const struct state *s, struct slice root)
{
    const struct znode *z = zk_find(s, root);
    if (z == NULL || (z->fields.flags & ZNODE_ROOT) == 0)
        return ZK_TREE_NONE;
    return (z->fields.flags & ZNODE_IMPORTING) != 0 ? ZK_TREE_IMPORTS : ZK_TREE_SERVES;
}

struct zk_stat zk_stat_of(const struct znode *z)
{
    const struct node *node = z->node;
    uint32_t children_count = (uint32_t)node->children.count;
    return (struct zk_stat){.czxid = node->instance,
                            .mzxid = node->content_generation,
                            .pzxid = node->children_generation,
                            .ctime_ms = node->created_ms,
                            .mtime_ms = z->fields.mtime_ms,
                            .owner = node->ephemeral == NULL ? 0 : node->ephemeral->owner->id,
                            .version = z->fields.version,
                            .cversion = (int32_t)(2 * z->fields.creations - children_count),
                            .aversion = z->fields.aversion,
                            .data_bytes = node->content == NULL ? 0 : node->content->length,
                            .children_count = children_count};
}

const struct zk_acl *zk_acl_of(const struct znode *z)
{
    return z->fields.acl;
}

struct slice zk_data_of(const struct znode *z)
{
    return (z->fields.flags & ZNODE_NULL_DATA) != 0 ? slice_of(NULL, 0) : node_content(z->node);
}

struct slice zk_name_of(const struct znode *z)
{
    return node_name(z->node);
}

struct slice zk_path_of(const struct znode *z, char room[ZK_PATH_BYTES])
{
    return node_path(z->node, room);
}

uint64_t zk_descendants_of(const struct znode *z)
{
    return z->descendants_count;
}

uint64_t zk_names_bytes_of(const struct znode *z)
{
    return z->names_bytes;
}

const struct znode *zk_child_above(const struct znode *z, struct slice name)
{
    const struct node *child = node_child_above(z->node, name);
    return child == NULL ? NULL : child->znode;
}

const struct znode *zk_next_child(const struct znode *z, const struct znode *previous)
{
    const struct avl_node *next =
        previous == NULL ? avl_first(&z->node->children) : avl_next(&previous->node->sibling);
    return next == NULL ? NULL : container_of(next, struct node, sibling)->znode;
}

const struct znode *zk_next_ephemeral(const struct state *s, uint64_t session,
                                      const struct znode *previous)
{
    const struct session *owner = previous == NULL ? sessions_find(s, session) : NULL;
    const struct avl_node *next = NULL;
    if (previous != NULL)
        next = avl_next(&previous->node->ephemeral->by_instance);
    else if (owner != NULL)
        next = avl_first(&owner->ephemerals);
    return next == NULL ? NULL : container_of(next, struct ephemeral, by_instance)->node->znode;
}

bool zk_is_due(const struct znode *z, uint64_t time_ms)
{
    const struct znode_fields *f = &z->fields;
    if (z->node->children.count > 0)
        return false;
    if ((f->flags & ZNODE_CONTAINER) != 0)
        return f->creations != 0;
    return f->ttl_ms != 0 && time_ms > f->mtime_ms && time_ms - f->mtime_ms > f->ttl_ms;
}

bool zk_session_authentic(const struct state *s, uint64_t session, struct slice password)
{
    const struct session *found = sessions_find(s, session);
    return found != NULL && found->zookeeper && session_has_secret(found, password);
}

/* ---- for native clients ---- */

static char *text_of(struct arena *arena, struct slice text, const char *suffix)
{
    char *copy = arena_take(arena, text.length + strlen(suffix) + 1);
    memcpy(copy, text.data, text.length);
    memcpy(copy + text.length, suffix, strlen(suffix) + 1);
    return copy;
}

Coord__V1__ZooKeeperStat *znode_describe(const struct znode *z, struct arena *arena)
{
    Coord__V1__ZooKeeperStat *m = arena_take(arena, sizeof *m);
    struct zk_stat stat = zk_stat_of(z);
    struct zk_acl_entry entry;
    coord__v1__zoo_keeper_stat__init(m);
    m->version = stat.version;
    m->cversion = stat.cversion;
    m->aversion = stat.aversion;
    m->container = (z->fields.flags & ZNODE_CONTAINER) != 0;
    m->ttl_ms = z->fields.ttl_ms;
    m->root = (z->fields.flags & ZNODE_ROOT) != 0;
    m->importing = (z->fields.flags & ZNODE_IMPORTING) != 0;
    m->acl = arena_take(arena, ZK_ACL_ENTRIES_MAX * sizeof(Coord__V1__ZooKeeperAcl *));
    for (struct reader r = zk_acl_reader(z->fields.acl); zk_acl_next(&r, &entry);) {
        Coord__V1__ZooKeeperAcl *shown = m->acl[m->n_acl++] = arena_take(arena, sizeof *shown);
        coord__v1__zoo_keeper_acl__init(shown);
        shown->perms = entry.perms;
        shown->scheme = text_of(arena, entry.scheme, "");
        shown->id = strcmp(shown->scheme, "digest") == 0
                        ? text_of(arena, zk_digest_user(entry.id), ":x")
                        : text_of(arena, entry.id, "");
    }
    return m;
}
