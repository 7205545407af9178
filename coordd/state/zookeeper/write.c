/* write.c - one request of a ZooKeeper session: its parts, all or none, or the session's end.
 *
 * A change of leader may void an entry and keep a later one, and ZooKeeper's clients never resend.
 * So the leader numbers a session's writes, and none applies after a gap.
 *
 * Each part is judged in ZooKeeper's order, because clients act on which error they get. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "coordd/state/zookeeper/inner.h"

enum {
    SUFFIX_BYTES_MAX = 11, /* ten digits, and a sign after the counter has wrapped */
    /* The limit on the ACL bytes that a request's parts check, counted once for each identity. Once
     * it is exceeded, the next part gets SYSTEMERROR. */
    JUDGED_BYTES_MAX = 32 * 1024 * 1024,
    IDENTITIES_FREE = 4,    /* up to this many identities add no weight to a one-part write */
    PATH_WEIGHT_FREE = 512, /* a write's paths add no weight up to this total */
    PATH_WEIGHT_PER_RECORD = 32,
};

struct writing {
    struct step *step;
    struct session *session;
    struct slice root;
    struct zk_identities who;
    uint64_t *judged_bytes;
};

/* A client's path as a path of the cell, and its node. */
struct place {
    char room[ZK_PATH_BYTES];
    struct slice path;
    struct node *node; /* NULL if the node does not exist */
};

static enum err locate(const struct writing *w, struct slice path, struct place *p)
{
    enum err e =
        zk_path_join_within(zk_limits_of(w->step->command), w->root, path, p->room, &p->path);
    if (e == ERR_TOO_LARGE)
        w->step->why = zk_path_limits;
    p->node = e == ERR_OK ? node_find(w->step->state, p->path) : NULL;
    return e;
}

static bool locate_legal(const struct writing *w, struct slice path, struct place *p)
{
    return locate(w, path, p) == ERR_OK && zk_path_has_legal_characters(path);
}

/* True if the cell's access lists deny the right to the relay's principal. */
static bool lists_deny(const struct writing *w, struct slice path, enum acl_right needed)
{
    return has_acls(w->step->state) && need_at(w->step, path, needed) != ERR_OK;
}

static bool may(const struct writing *w, const struct node *node, uint32_t perms)
{
    *w->judged_bytes += node->znode->fields.acl->length * w->who.count;
    return zk_acl_allows(node->znode->fields.acl, w->who, perms);
}

static bool matches(int32_t asked, int32_t version)
{
    return asked == -1 || asked == version;
}

static bool lacks_room(const struct writing *w, const struct place *p, uint64_t nodes,
                       int64_t bytes)
{
    return has_path_quotas(w->step->state) && quota_judge(w->step, p->room, nodes, bytes) != ERR_OK;
}

/* Finds the parent, which is the path before the last slash, even if the rest is invalid. `p` and
 * `located` are the result of locating the child. */
static enum zk_error find_parent(const struct writing *w, struct slice path, const struct place *p,
                                 enum err located, struct node **ret)
{
    struct place parent;
    size_t length = path.length;
    while (length > 0 && path.data[length - 1] != '/')
        length--;
    if (length == 0 || located == ERR_TOO_LARGE)
        return ZK_BAD_ARGUMENTS;
    if (located == ERR_OK && lists_deny(w, p->path, ACL_WRITE))
        return ZK_NO_AUTH;
    if (locate(w, slice_of(path.data, length == 1 ? 1 : length - 1), &parent) != ERR_OK)
        return ZK_NO_NODE;
    if (located != ERR_OK && lists_deny(w, parent.path, ACL_WRITE))
        return ZK_NO_AUTH;
    *ret = parent.node;
    return parent.node == NULL ? ZK_NO_NODE : ZK_OK;
}

static struct slice with_suffix(struct state *s, struct slice prefix, const struct node *parent)
{
    char *name = arena_take(&s->arena, prefix.length + SUFFIX_BYTES_MAX + 1);
    memcpy(name, prefix.data, prefix.length);
    (void)snprintf(name + prefix.length, SUFFIX_BYTES_MAX + 1, "%010" PRId32,
                   (int32_t)parent->znode->fields.creations);
    return slice_of_string(name);
}

static enum zk_error create(const struct writing *w, const Coord__V1__ZooKeeperPart *c,
                            struct zk_part_result *result)
{
    struct step *step = w->step;
    struct state *s = step->state;
    struct slice path = slice_of_string(c->path);
    struct zk_acl *acl = zk_acl_from_entries(s, c->acl, c->n_acl);
    struct node *parent = NULL;
    struct place p;
    if (acl == NULL)
        return ZK_INVALID_ACL;
    enum zk_error e = find_parent(w, path, &p, locate(w, path, &p), &parent);
    if (e != ZK_OK)
        return e;
    if (!may(w, parent, ZK_CREATE))
        return ZK_NO_AUTH;
    if (c->sequential)
        path = with_suffix(s, path, parent);
    if (!locate_legal(w, path, &p))
        return ZK_BAD_ARGUMENTS;
    if (c->sequential && lists_deny(w, p.path, ACL_WRITE))
        return ZK_NO_AUTH;
    if (p.node != NULL)
        return ZK_NODE_EXISTS;
    if (parent->ephemeral != NULL)
        return ZK_NO_CHILDREN_FOR_EPHEMERALS;
    if (lacks_room(w, &p, 1, (int64_t)c->data.len + zk_acl_quota_bytes(acl)))
        return ZK_SYSTEM_ERROR;
    if (c->ephemeral &&
        w->session->znodes_weight + zk_path_weight(w->root, path) > ZK_EPHEMERALS_WEIGHT_MAX) {
        _Static_assert(ZK_EPHEMERALS_WEIGHT_MAX == 4 << 20, "named in the message");
        step->why = "the limit is a path weight of 4 MiB for the ephemeral nodes of a session";
        return ZK_SYSTEM_ERROR;
    }
    struct node *node = node_add(s, parent, path_name(p.path), c->ephemeral ? w->session : NULL,
                                 step_revision(step));
    znode_write(step, node, c->data, c->null_data,
                (struct znode_fields){.flags = c->container ? ZNODE_CONTAINER : 0,
                                      .mtime_ms = s->time_ms,
                                      .ttl_ms = c->ttl_ms,
                                      .acl = acl});
    step_event(step, STATE_EVENT_CREATED, p.path, node);
    *result = (struct zk_part_result){path, zk_stat_of(node->znode)};
    return ZK_OK;
}

static bool is_built_in(const char *path)
{
    return strcmp(path, "/") == 0 || strcmp(path, "/zookeeper") == 0 ||
           strcmp(path, "/zookeeper/config") == 0 || strcmp(path, "/zookeeper/quota") == 0;
}

static enum zk_error delete_node(const struct writing *w, const Coord__V1__ZooKeeperPart *c)
{
    struct slice path = slice_of_string(c->path);
    struct node *parent = NULL;
    struct place p;
    if (is_built_in(c->path))
        return ZK_BAD_ARGUMENTS;
    enum zk_error e = find_parent(w, path, &p, locate(w, path, &p), &parent);
    if (e != ZK_OK)
        return e;
    if (!may(w, parent, ZK_DELETE))
        return ZK_NO_AUTH;
    if (p.node == NULL)
        return ZK_NO_NODE;
    if (!matches(c->version, p.node->znode->fields.version))
        return ZK_BAD_VERSION;
    if (p.node->children.count > 0)
        return ZK_NOT_EMPTY;
    znode_delete(w->step, p.node, p.path);
    return ZK_OK;
}

/* Finds the node of a set, a set ACL or a check. It then checks `perms` and the expected
 * version. */
static enum zk_error find(const struct writing *w, const Coord__V1__ZooKeeperPart *c,
                          uint32_t perms, struct place *p)
{
    if (!locate_legal(w, slice_of_string(c->path), p))
        return ZK_BAD_ARGUMENTS;
    if (lists_deny(w, p->path, perms == ZK_READ ? ACL_READ : ACL_WRITE))
        return ZK_NO_AUTH;
    if (p->node == NULL)
        return ZK_NO_NODE;
    if (!may(w, p->node, perms))
        return ZK_NO_AUTH;
    const struct znode_fields *f = &p->node->znode->fields;
    return matches(c->version, perms == ZK_ADMIN ? f->aversion : f->version) ? ZK_OK
                                                                             : ZK_BAD_VERSION;
}

static enum zk_error set(const struct writing *w, const Coord__V1__ZooKeeperPart *c,
                         struct zk_part_result *result)
{
    struct place p;
    enum zk_error e = find(w, c, ZK_WRITE, &p);
    if (e != ZK_OK)
        return e;
    if (lacks_room(w, &p, 0, (int64_t)c->data.len - (int64_t)node_content(p.node).length))
        return ZK_SYSTEM_ERROR;
    struct znode_fields fields = p.node->znode->fields;
    fields.version = znode_next_version(fields.version);
    fields.mtime_ms = w->step->state->time_ms;
    znode_write(w->step, p.node, c->data, c->null_data, fields);
    step_event(w->step, STATE_EVENT_CONTENT, p.path, p.node);
    result->stat = zk_stat_of(p.node->znode);
    return ZK_OK;
}

/* Setting an ACL has no event, and so takes no revision. */
static enum zk_error set_acl(const struct writing *w, const Coord__V1__ZooKeeperPart *c,
                             struct zk_part_result *result)
{
    struct zk_acl *acl = zk_acl_from_entries(w->step->state, c->acl, c->n_acl);
    struct place p;
    enum zk_error e = find(w, c, ZK_ADMIN, &p);
    if (e != ZK_BAD_ARGUMENTS && acl == NULL)
        return ZK_INVALID_ACL;
    if (e != ZK_OK)
        return e;
    struct znode_fields fields = p.node->znode->fields;
    if (lacks_room(w, &p, 0, zk_acl_quota_bytes(acl) - zk_acl_quota_bytes(fields.acl)))
        return ZK_SYSTEM_ERROR;
    fields.aversion = znode_next_version(fields.aversion);
    fields.acl = acl;
    znode_change(w->step->state, p.node, &fields);
    result->stat = zk_stat_of(p.node->znode);
    return ZK_OK;
}

static enum zk_error apply_part(const struct writing *w, const Coord__V1__ZooKeeperPart *c,
                                struct zk_part_result *result)
{
    struct place p;
    if (*w->judged_bytes > JUDGED_BYTES_MAX) {
        w->step->why = "the limit is 32 MiB of ACLs times identities for a multi";
        return ZK_SYSTEM_ERROR;
    }
    switch (c->kind) {
    case COORD__V1__ZOO_KEEPER_PART__KIND__CHECK:
        return find(w, c, ZK_READ, &p);
    case COORD__V1__ZOO_KEEPER_PART__KIND__CREATE:
        return create(w, c, result);
    case COORD__V1__ZOO_KEEPER_PART__KIND__DELETE:
        return delete_node(w, c);
    case COORD__V1__ZOO_KEEPER_PART__KIND__SET:
        return set(w, c, result);
    case COORD__V1__ZOO_KEEPER_PART__KIND__SET_ACL:
        return set_acl(w, c, result);
    default:
        return (enum zk_error)c->error;
    }
}

static void apply_parts(const struct writing *w, const Coord__V1__ZooKeeperWrite *c,
                        struct zk_result *result)
{
    struct step *step = w->step;
    struct state *s = step->state;
    result->parts = arena_take(&s->arena, c->n_parts * sizeof *result->parts);
    if (c->n_parts > 1) /* a single part fails before it changes anything */
        undo_open(s);
    for (uint32_t i = 0; i < c->n_parts && result->error == ZK_OK; i++) {
        result->failed = i;
        result->error = apply_part(w, c->parts[i], &result->parts[i]);
    }
    result->limit = step->why;
    if (s->undo.open && result->error == ZK_OK)
        undo_keep(s);
    else if (s->undo.open)
        step_take_back(step, result->events_begin);
}

/* Returns the session and counts the write, if it is the session's next write and has the current
 * leader's ballot. Otherwise returns NULL. */
static struct session *admit(struct state *s, const Coord__V1__ZooKeeperWrite *c)
{
    struct session *session = sessions_find(s, c->session);
    if (session == NULL || !session->zookeeper || c->ballot != s->leader_ballot ||
        c->number != session->highest + 1)
        return NULL;
    session->highest = c->number;
    ledger_touch(&s->ledger, &session->record);
    return session;
}

static struct zk_result *add_result(struct step *step, const Coord__V1__ZooKeeperWrite *c)
{
    struct state *s = step->state;
    struct zk_result *result = arena_take(&s->arena, sizeof *result);
    *result = (struct zk_result){.session = c->session,
                                 .number = c->number,
                                 .events_begin = step->out->events_count,
                                 .events_end = step->out->events_count};
    if (step->out->zookeeper.results == NULL)
        step->out->zookeeper.results = result;
    else
        s->zookeeper.last_result->next = result;
    return s->zookeeper.last_result = result;
}

static enum err command_write(struct step *step, const Coord__V1__ZooKeeperWrite *c)
{
    struct state *s = step->state;
    const struct state_output *out = step->out;
    uint64_t judged_bytes = 0;
    const struct writing w = {step,
                              admit(s, c),
                              slice_of_string(c->root),
                              {c->identities, c->n_identities},
                              &judged_bytes};
    struct zk_result *result = add_result(step, c);
    step->answered = true;
    result->is_void =
        w.session == NULL || w.session->killed || zk_tree_at(s, w.root) != ZK_TREE_SERVES;
    if (result->is_void)
        return ERR_CANCELLED;
    if (out->zookeeper.before_write != NULL)
        out->zookeeper.before_write(out->zookeeper.context, c);
    if (c->close)
        command_close_session(step, w.session, STATE_SESSION_ENDED);
    else
        apply_parts(&w, c, result);
    result->events_end = out->events_count;
    result->zxid = s->revision;
    return result->error == ZK_OK ? ERR_OK : ERR_INVALID; /* only the audit log uses this result */
}

static bool is_well_formed(const Coord__V1__ZooKeeperPart *c, const struct limits *limits)
{
    bool fails = (uint32_t)c->kind > COORD__V1__ZOO_KEEPER_PART__KIND__SET_ACL;
    return !has_unknown(&c->base) && fails == (c->error != 0) &&
           c->data.len <= limits->content_bytes && c->ttl_ms <= ZK_TTL_MS_MAX &&
           (c->ephemeral != 0) + (c->container != 0) + (c->ttl_ms != 0) <= 1;
}

static enum err check_write(const Coord__V1__ZooKeeperWrite *c, const struct checking *k)
{
    for (size_t i = 0; i < c->n_parts; i++) {
        if (!is_well_formed(c->parts[i], zk_limits_of(k->command)))
            return no(k, ERR_INVALID, "parts: one is malformed");
    }
    return check_path(c->root, k);
}

static uint64_t weigh_write(const struct weighing *w, const Coord__V1__ZooKeeperWrite *c)
{
    if (c->close)
        return weight_of_session(w->state, c->session);
    uint64_t paths = 0;
    for (size_t i = 0; i < c->n_parts; i++)
        paths += zk_path_weight(slice_of_string(c->root), slice_of_string(c->parts[i]->path));
    uint64_t records = paths > PATH_WEIGHT_FREE ? paths / PATH_WEIGHT_PER_RECORD : 0;
    /* Each identity may be compared with each entry of an ACL. In a multi, JUDGED_BYTES_MAX also
     * bounds that work. */
    if (c->n_parts > 1)
        return records + (1 + c->n_identities / 4) * c->n_parts;
    return records + (c->n_identities > IDENTITIES_FREE ? c->n_identities : 0);
}

/* No client caches a node of a tree, so the write set is empty. The rights are judged part by
 * part, and the leader decides what a full cell takes. */
COMMAND(zookeeper_write, ZooKeeperWrite, check_write, may_always, touch_nothing, weigh_write,
        command_write, ZK_LEVEL, SESSION_FORBIDDEN, KILLED_REFUSED, FULL_REFUSED, QUEUE_NORMAL,
        ENDS_NOTHING, RATE_COUNTED, AUDITED_AS_WRITE, NOT_STAMPED);
