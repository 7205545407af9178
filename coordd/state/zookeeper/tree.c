/* tree.c - the commands that make a tree, fill it from a running ZooKeeper, and reap its containers
 * and TTL nodes. */
#include <stdio.h>

#include "coordd/state/zookeeper/inner.h"

enum {
    IMPORT_NODES_MAX = 1000,
    IMPORT_BYTES_MAX = 2 * 1024 * 1024,
    IMPORT_ZXID_BITS = 50, /* so that the revision stays below that of any later epoch */
    BUILT_IN_NODES = 3,
};

/* ---- init ---- */

static const char deepest_built_in[] = "/zookeeper/config";

static struct node *add(struct step *step, struct node *parent, const char *name)
{
    return node_add(step->state, parent, slice_of_string(name), NULL, step_revision(step));
}

/* As in ZooKeeper, the built-in nodes use up no sequential number. */
static void make_tree(struct step *step, struct node *root, bool importing)
{
    struct state *s = step->state;
    struct znode_fields fields = {.flags = ZNODE_ROOT | (importing ? ZNODE_IMPORTING : 0),
                                  .mtime_ms = s->time_ms,
                                  .acl = zk_acl_for_anyone(s, ZK_ALL)};
    znode_attach(s, root, &fields);
    struct node *top = add(step, root, "zookeeper");
    struct node *config = add(step, top, "config");
    (void)add(step, top, "quota");
    root->znode->fields.creations = top->znode->fields.creations = 0;
    fields = config->znode->fields;
    fields.acl = zk_acl_for_anyone(s, ZK_READ);
    znode_change(s, config, &fields);
}

static enum err judge_room(struct step *step, const char *path, struct slice rest)
{
    char room[ZK_PATH_BYTES];
    struct slice deepest, component;
    uint64_t missing = 0;
    if (zk_path_join_within(&limits_hard, slice_of_string(path), slice_of_string(deepest_built_in),
                            room, &deepest) != ERR_OK)
        return step_refuse(step, ERR_TOO_LARGE, "path: leaves no room for /zookeeper/config");
    while (path_next(&rest, &component))
        missing++;
    /* A quota counts at most one new node for each level of the path, so the probe gets a dummy
     * level for each built-in node. */
    char probe[ZK_PATH_BYTES + 2 * BUILT_IN_NODES];
    (void)snprintf(probe, sizeof probe, "%s/././.", path);
    return quota_judge(step, probe, missing + BUILT_IN_NODES, 0);
}

static enum err command_init(struct step *step, const Coord__V1__ZooKeeperInit *c)
{
    struct state *s = step->state;
    struct slice path = slice_of_string(c->path), rest, component;
    struct node *node = node_deepest(s, path, &rest), *first = NULL;
    char room[ZK_PATH_BYTES];
    if (rest.length == 0)
        return step_refuse(step, ERR_NODE_EXISTS,
                           zk_tree_at(s, path) == ZK_TREE_NONE
                               ? "path: exists, and is not a ZooKeeper tree"
                               : "path: is a ZooKeeper tree already");
    if (node->znode != NULL)
        return step_refuse(step, ERR_INVALID, "path: lies in a ZooKeeper tree; trees do not nest");
    if (node->ephemeral != NULL)
        return step_refuse(step, ERR_EPHEMERAL, "path: an ephemeral node has no children");
    enum err e = judge_room(step, c->path, rest);
    if (e != ERR_OK)
        return e;
    uint32_t made = BUILT_IN_NODES;
    for (; path_next(&rest, &component); made++) {
        node = node_add(s, node, component, NULL, step_revision(step));
        first = first == NULL ? node : first;
    }
    make_tree(step, node, c->importing);
    for (struct node *n = first; made > 0; made--, n = node_next(n)) {
        struct slice stat = step_event(step, STATE_EVENT_CREATED, node_path(n, room), n);
        if (n == node)
            step->stat = stat;
    }
    step_audit_admin(step, NULL);
    return ERR_OK;
}

static enum err check_init(const Coord__V1__ZooKeeperInit *c, const struct checking *k)
{
    return check_path(c->path, k);
}

static enum err may_init(struct step *step, const Coord__V1__ZooKeeperInit *c)
{
    return need(step, c->path, ACL_ADMIN);
}

/* An init also affects every path below its own. The write set is incomplete, because only the
 * caller knows which of those paths are cached. */
static void touch_init(struct touching *t, const Coord__V1__ZooKeeperInit *c)
{
    struct slice path = slice_of_string(c->path), rest;
    (void)node_deepest(t->state, path, &rest);
    size_t existing = path.length - rest.length;
    t->complete = false;
    touch(t, path, true);
    while (!path_is_root(path)) {
        path = path_parent(path);
        touch(t, path, path.length >= existing);
    }
}

/* ---- import ---- */

static enum err refuse_node(struct step *step, enum err e, const char *path, const char *why)
{
    char text[LIMIT_PATH_BYTES + 101];
    (void)snprintf(text, sizeof text, "%s: %s", path, why);
    return step_refuse(step, e, step_keep_text(step, slice_of_string(text)));
}

static struct node *add_imported(struct step *step, struct node *parent, struct slice name)
{
    /* The parent's imported counter already includes this child. */
    struct znode_fields as_imported = parent->znode->fields;
    struct node *node = node_add(step->state, parent, name, NULL, step_revision(step));
    znode_put_fields(step->state, parent, &as_imported);
    return node;
}

static enum err import_node(struct step *step, struct slice root, const Coord__V1__ZooKeeperNode *c)
{
    struct state *s = step->state;
    char room[ZK_PATH_BYTES];
    struct slice path;
    enum err e = zk_path_join_within(zk_limits_of(step->command), root, slice_of_string(c->path),
                                     room, &path);
    if (e == ERR_TOO_LARGE)
        return refuse_node(step, e, c->path, "the path or a name in it is too long");
    if (e != ERR_OK)
        return refuse_node(step, e, c->path, "is not a valid path");
    if (has_acls(s) && need_at(step, path, ACL_WRITE) != ERR_OK)
        return ERR_PERMISSION;
    struct node *node = node_find(s, path), *parent = node_find(s, path_parent(path));
    struct zk_acl *acl = zk_acl_from_entries(s, c->acl, c->n_acl);
    bool is_new = node == NULL;
    if (acl == NULL)
        return refuse_node(step, ERR_INVALID, c->path,
                           "its ACL is invalid, too long, or has a scheme that is not served");
    if (parent == NULL || parent->ephemeral != NULL)
        return refuse_node(step, ERR_NO_NODE, c->path, "has no permanent parent");
    uint64_t replaced = is_new ? 0 : node_content(node).length + znode_quota_bytes(node);
    e = quota_judge(step, room, is_new,
                    (int64_t)c->data.len + zk_acl_quota_bytes(acl) - (int64_t)replaced);
    if (e != ERR_OK)
        return e;
    step->changed = false; /* each node gets its own revision */
    if (is_new) {
        node = add_imported(step, parent, path_name(path));
        node->created_ms = c->ctime_ms < s->time_ms ? c->ctime_ms : s->time_ms;
    }
    struct znode_fields fields = node->znode->fields;
    fields.version = c->version;
    fields.aversion = c->aversion;
    fields.creations = c->creations;
    fields.mtime_ms = c->mtime_ms;
    fields.acl = acl;
    znode_write(step, node, c->data, c->null_data, fields);
    step_event(step, is_new ? STATE_EVENT_CREATED : STATE_EVENT_CONTENT, path, node);
    return ERR_OK;
}

/* Adds the import's events to the history, each with its own revision. The history must have no
 * gaps, so it restarts if the revision has leapt. */
static void record_history(struct step *step, uint64_t before, uint64_t start, uint32_t first_event)
{
    struct state *s = step->state;
    s->revision = start;
    if (start != before)
        history_restart(s);
    for (uint32_t i = first_event; i < step->out->events_count; i++) {
        s->revision++;
        history_add(s, &step->out->events[i], 1);
    }
    step->changed = false;
}

static enum err command_import(struct step *step, const Coord__V1__ZooKeeperImport *c)
{
    struct state *s = step->state;
    struct slice root = slice_of_string(c->root);
    enum zk_tree tree = zk_tree_at(s, root);
    uint32_t first_event = step->out->events_count;
    uint64_t before = s->revision, start = before > c->above_zxid ? before : c->above_zxid + 1;
    enum err e = ERR_OK;
    if (tree == ZK_TREE_NONE)
        return step_refuse(step, ERR_NO_NODE, "root: is not a ZooKeeper tree");
    if (tree == ZK_TREE_SERVES && c->done && c->n_nodes == 0)
        return ERR_OK; /* so that `done` can be repeated */
    if (tree == ZK_TREE_SERVES)
        return step_refuse(step, ERR_INVALID, "root: the tree serves clients already");
    undo_open(s);
    s->revision = start;
    for (size_t i = 0; i < c->n_nodes && e == ERR_OK; i++)
        e = import_node(step, root, c->nodes[i]);
    if (e != ERR_OK) {
        step_take_back(step, first_event);
        return e;
    }
    undo_keep(s);
    record_history(step, before, start, first_event);
    if (c->done) {
        struct node *node = node_find(s, root);
        struct znode_fields fields = node->znode->fields;
        fields.flags &= (uint8_t)~ZNODE_IMPORTING;
        znode_change(s, node, &fields);
    }
    if (c->done || start != before)
        step_audit_admin(step, NULL);
    return ERR_OK;
}

static enum err check_import(const Coord__V1__ZooKeeperImport *c, const struct checking *k)
{
    size_t bytes = 0;
    bool is_large = k->command->level >= ZK_LARGE_LEVEL;
    _Static_assert(IMPORT_NODES_MAX == 1000 && IMPORT_BYTES_MAX == 2 << 20, "named in a message");
    for (size_t i = 0; i < c->n_nodes; i++) {
        const Coord__V1__ZooKeeperNode *node = c->nodes[i];
        if (has_unknown(&node->base))
            return no(k, ERR_UNSUPPORTED, "nodes: has an unknown field");
        for (size_t j = 0; j < node->n_acl; j++) {
            if (has_unknown(&node->acl[j]->base))
                return no(k, ERR_UNSUPPORTED, "acl: has an unknown field");
        }
        if (node->data.len > zk_limits_of(k->command)->content_bytes)
            return no(k, ERR_TOO_LARGE,
                      is_large ? "data: the limit is 3 MiB for a node"
                               : "data: the limit is 1 MiB for a node");
        if (!is_large || i + 1 < c->n_nodes) /* if is_large, the last node does not count */
            bytes += node->data.len;
    }
    if (c->n_nodes > IMPORT_NODES_MAX || bytes > IMPORT_BYTES_MAX)
        return no(k, ERR_TOO_LARGE, "nodes: the limit is 1000 with 2 MiB of data in one request");
    if (c->above_zxid >> IMPORT_ZXID_BITS != 0)
        return no(k, ERR_INVALID, "above_zxid: must be below 2^50");
    return check_path(c->root, k);
}

/* A leap of the revision needs an admin of the cell's root, because it drops the whole cell's
 * history, and cannot be undone. */
static enum err may_import(struct step *step, const Coord__V1__ZooKeeperImport *c)
{
    if (c->above_zxid >= step->state->revision && need(step, "/", ACL_NAMED_ADMIN) != ERR_OK)
        return ERR_PERMISSION;
    return need(step, c->root, ACL_ADMIN);
}

static uint64_t weigh_import(const struct weighing *w, const Coord__V1__ZooKeeperImport *c)
{
    (void)w;
    return 2 * c->n_nodes;
}

/* ---- reap ---- */

static enum err command_reap(struct step *step, const Coord__V1__ZooKeeperReap *c)
{
    struct slice path = slice_of_string(c->path);
    const struct znode *z = zk_find(step->state, path);
    if (z == NULL || !zk_is_due(z, step->state->time_ms))
        return step_refuse(step, ERR_BAD_GENERATION, "path: is not due any more");
    znode_delete(step, z->node, path);
    return ERR_OK;
}

static enum err check_reap(const Coord__V1__ZooKeeperReap *c, const struct checking *k)
{
    if (k->command->level < ZK_REAPS_ALL_LEVEL)
        return check_path(c->path, k);
    return path_check(slice_of_string(c->path), &limits_of_trees, &k->refusal->why);
}

static uint64_t weigh_reap(const struct weighing *w, const Coord__V1__ZooKeeperReap *c)
{
    (void)w;
    (void)c;
    return 1;
}

COMMAND(zookeeper_init, ZooKeeperInit, check_init, may_init, touch_init, weigh_nothing,
        command_init, ZK_LEVEL, SESSION_OPTIONAL, KILLED_REFUSED, FULL_REFUSED, QUEUE_NORMAL,
        ENDS_NOTHING, RATE_COUNTED, AUDITED_AS_ADMIN, NOT_STAMPED);

COMMAND(zookeeper_import, ZooKeeperImport, check_import, may_import, touch_nothing, weigh_import,
        command_import, ZK_LEVEL, SESSION_OPTIONAL, KILLED_REFUSED, FULL_REFUSED, QUEUE_NORMAL,
        ENDS_NOTHING, RATE_COUNTED, AUDITED_AS_ADMIN, NOT_STAMPED);

COMMAND(zookeeper_reap, ZooKeeperReap, check_reap, may_always, touch_nothing, weigh_reap,
        command_reap, ZK_LEVEL, SESSION_FORBIDDEN, KILLED_REFUSED, FULL_ALLOWED, QUEUE_NORMAL,
        ENDS_NOTHING, RATE_COUNTED, AUDITED_AS_WRITE, 7);
