/* znode.c - the life of a znode, its record and its invariants. See trees.h. */
#include <stdlib.h>

#include "coordd/state/zookeeper/inner.h"
#include "libcoord/base/check.h"

AVL_BY_NUMBER(by_serial, struct znode, by_serial, serial)

static bool is_reapable(const struct znode_fields *fields)
{
    return (fields->flags & ZNODE_CONTAINER) != 0 || fields->ttl_ms != 0;
}

static void set_listed(struct zk_trees *trees, struct znode *z, bool listed)
{
    if (listed && z->serial == 0) {
        z->serial = ++trees->last_serial;
        avl_insert(&trees->reapable, &z->by_serial, &z->serial, by_serial);
    } else if (!listed && z->serial != 0) {
        z->serial = 0;
        avl_remove(&trees->reapable, &z->by_serial);
    }
}

const struct znode *zk_next_reapable(const struct state *s, uint64_t *cursor)
{
    const struct avl_node *found = avl_above(&s->zookeeper.reapable, cursor, by_serial);
    if (found == NULL)
        return NULL;
    *cursor = container_of(found, struct znode, by_serial)->serial;
    return container_of(found, struct znode, by_serial);
}

static uint64_t weight_of(const struct node *node)
{
    char room[ZK_PATH_BYTES];
    return zk_path_weight(slice_of(NULL, 0), node_path(node, room));
}

/* Updates the counts when the node's znode enters (`by` is 1) or leaves (-1). No child of the node
 * may have a znode. */
static void count(struct state *s, struct node *node, int by)
{
    s->zookeeper.nodes_count += (uint64_t)by;
    charge(s, node, QUOTA_BYTES, by * zk_acl_quota_bytes(node->znode->fields.acl));
    if (node->ephemeral != NULL) {
        s->zookeeper.ephemerals_count += (uint64_t)by;
        node->ephemeral->owner->znodes_weight += (uint64_t)by * weight_of(node);
    }
    if (node->parent->znode != NULL)
        node->parent->znode->names_bytes += (uint64_t)by * node->name_length;
    /* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): the root is never a znode */
    for (struct node *above = node->parent; above->znode != NULL; above = above->parent)
        above->znode->descendants_count += (uint64_t)by;
    set_listed(&s->zookeeper, node->znode, by > 0 && is_reapable(&node->znode->fields));
}

static struct znode *attach(struct state *s, struct node *node, const struct znode_fields *fields)
{
    struct znode *z = check_calloc(1, sizeof *z);
    record_init(&z->record, RECORD_ZNODE);
    z->node = node;
    for (const struct node *n = node; n->parent != NULL; n = n->parent)
        z->path_bytes += 1u + n->name_length;
    z->fields = *fields;
    zk_acl_hold(fields->acl);
    node->znode = z;
    count(s, node, 1);
    return z;
}

void znode_attach(struct state *s, struct node *node, const struct znode_fields *fields)
{
    ledger_touch(&s->ledger, &attach(s, node, fields)->record);
}

void znode_added(struct state *s, struct node *node)
{
    struct znode *parent = node->parent->znode;
    parent->fields.creations++;
    ledger_touch(&s->ledger, &parent->record);
    znode_attach(s, node,
                 &(struct znode_fields){.mtime_ms = s->time_ms, .acl = parent->fields.acl});
}

int32_t znode_next_version(int32_t version)
{
    return version == INT32_MAX ? INT32_MIN : version == -2 ? 0 : version + 1;
}

void znode_content_set(struct state *s, struct node *node)
{
    struct znode *z = node->znode;
    z->fields.version = znode_next_version(z->fields.version);
    z->fields.mtime_ms = s->time_ms;
    z->fields.flags &= (uint8_t)~ZNODE_NULL_DATA;
    ledger_touch(&s->ledger, &z->record);
}

void znode_take_out(struct state *s, struct node *node)
{
    ledger_remove(s, &node->znode->record);
    count(s, node, -1);
}

void znode_put_back(struct state *s, struct node *node)
{
    count(s, node, 1);
    ledger_touch(&s->ledger, &node->znode->record);
}

void znode_put_fields(struct state *s, struct node *node, const struct znode_fields *fields)
{
    struct znode *z = node->znode;
    if (fields->acl != z->fields.acl) {
        ledger_count_out(&s->ledger, &z->record);
        charge(s, node, QUOTA_BYTES,
               zk_acl_quota_bytes(fields->acl) - zk_acl_quota_bytes(z->fields.acl));
        zk_acl_hold(fields->acl);
        zk_acl_drop(z->fields.acl);
    }
    z->fields = *fields;
    set_listed(&s->zookeeper, z, is_reapable(fields));
    ledger_touch(&s->ledger, &z->record);
}

void znode_change(struct state *s, struct node *node, const struct znode_fields *fields)
{
    if (s->undo.open)
        undo_fields(s, node);
    znode_put_fields(s, node, fields);
}

void znode_write(struct step *step, struct node *node, ProtobufCBinaryData data, bool is_null,
                 struct znode_fields fields)
{
    node_set_content(step->state, node, slice_of(data.data, is_null ? 0 : data.len),
                     step_revision(step));
    fields.flags = (uint8_t)((fields.flags & ~ZNODE_NULL_DATA) | (is_null ? ZNODE_NULL_DATA : 0));
    znode_put_fields(step->state, node, &fields);
}

void znode_delete(struct step *step, struct node *node, struct slice path)
{
    node_remove(step->state, node, step_revision(step));
    step_event(step, STATE_EVENT_DELETED, path, NULL);
    step->out->events[step->out->events_count - 1].was_free = true;
}

void znode_free(struct znode *z)
{
    zk_acl_drop(z->fields.acl);
    free(z);
}

struct state_event_acls znode_acls(const struct node *node)
{
    const struct znode *parent = node->parent->znode;
    return (struct state_event_acls){node->znode->fields.acl,
                                     parent == NULL ? NULL : parent->fields.acl, node->instance};
}

uint64_t znode_quota_bytes(const struct node *node)
{
    return node->znode == NULL ? 0 : (uint64_t)zk_acl_quota_bytes(node->znode->fields.acl);
}

/* ---- the record ---- */

void znode_put_value(const struct znode *z, struct buffer *value)
{
    buffer_put_u32(value, (uint32_t)z->fields.version);
    buffer_put_u32(value, z->fields.creations);
    buffer_put_u32(value, (uint32_t)z->fields.aversion);
    buffer_put_u64(value, z->fields.mtime_ms);
    buffer_put_u64(value, z->fields.ttl_ms);
    buffer_put_u8(value, z->fields.flags);
    buffer_put(value, z->fields.acl->bytes, z->fields.acl->length);
}

/* A znode's size includes its ACL even if that is shared, as in a checkpoint. A long path counts
 * three times, because it is the key of up to three records. */
uint64_t znode_bytes(const struct znode *z)
{
    return sizeof *z + z->fields.acl->length +
           (z->path_bytes > LIMIT_PATH_BYTES ? 3 * z->path_bytes : 0);
}

struct record *znode_load(struct state *s, struct node *node, struct slice value)
{
    struct reader r = reader_of(value);
    struct znode_fields fields = {.version = (int32_t)reader_u32(&r)};
    fields.creations = reader_u32(&r);
    fields.aversion = (int32_t)reader_u32(&r);
    fields.mtime_ms = reader_u64(&r);
    fields.ttl_ms = reader_u64(&r);
    fields.flags = reader_u8(&r);
    if (r.failed || node == NULL || node->parent == NULL)
        return NULL;
    fields.acl = zk_acl_from_bytes(s, reader_bytes(&r, r.left));
    return fields.acl == NULL ? NULL : &attach(s, node, &fields)->record;
}

/* ---- invariants ---- */

static bool is_too_long_outside(const struct node *node)
{
    size_t bytes = 0, levels = 0;
    for (const struct node *n = node; n->parent != NULL; n = n->parent, levels++)
        bytes += 1u + n->name_length;
    return node->name_length > LIMIT_COMPONENT_BYTES || bytes > LIMIT_PATH_BYTES ||
           levels > LIMIT_PATH_LEVELS;
}

static const char *check_place(const struct node *node)
{
    bool below_tree = node->parent != NULL && node->parent->znode != NULL;
    if (!below_tree && is_too_long_outside(node))
        return "zookeeper: a long path outside the trees";
    if (node->znode == NULL) {
        if (node->ephemeral != NULL && node->ephemeral->owner->zookeeper)
            return "zookeeper: a session owns a node outside the trees";
        return below_tree ? "zookeeper: a node of a tree has no znode" : NULL;
    }
    if (below_tree == ((node->znode->fields.flags & ZNODE_ROOT) != 0))
        return "zookeeper: root";
    return node->lock != NULL ? "zookeeper: a node of a tree has a lock" : NULL;
}

static const char *check_znode(const struct node *node)
{
    const struct znode *z = node->znode;
    uint8_t flags = z->fields.flags;
    uint64_t descendants = 0, names_bytes = 0;
    if (flags >= 2 * ZNODE_CONTAINER || (flags & (ZNODE_ROOT | ZNODE_IMPORTING)) == ZNODE_IMPORTING)
        return "zookeeper: flags";
    if ((flags & ZNODE_NULL_DATA) != 0 && node->content != NULL)
        return "zookeeper: null data with content";
    if (z->fields.ttl_ms > ZK_TTL_MS_MAX || is_reapable(&z->fields) != (z->serial != 0) ||
        (z->serial != 0 && (node->ephemeral != NULL || (flags & ZNODE_ROOT) != 0)))
        return "zookeeper: container or TTL";
    for (const struct avl_node *a = avl_first(&node->children); a != NULL; a = avl_next(a)) {
        const struct znode *child = container_of(a, struct node, sibling)->znode;
        descendants += child == NULL ? 0 : 1 + child->descendants_count;
        names_bytes += container_of(a, struct node, sibling)->name_length;
    }
    if (z->names_bytes != names_bytes)
        return "zookeeper: the bytes of the children's names";
    return z->node == node && z->descendants_count == descendants ? NULL : "zookeeper: descendants";
}

static uint64_t weight_of_znodes(const struct session *session)
{
    uint64_t weight = 0;
    for (const struct avl_node *a = avl_first(&session->ephemerals); a != NULL; a = avl_next(a)) {
        const struct node *node = container_of(a, struct ephemeral, by_instance)->node;
        weight += node->znode == NULL ? 0 : weight_of(node);
    }
    return weight;
}

const char *zk_check_all(const struct state *s)
{
    struct zk_counts found = {0}, kept = zk_counts(s);
    uint64_t acl_users = 0;
    for (const struct session *n = sessions_above(s, 0); n != NULL; n = sessions_above(s, n->id)) {
        found.sessions += n->zookeeper;
        if (n->zookeeper && (n->claims_by_seq.count > 0 || n->keep != NULL || n->kept.count > 0))
            return "zookeeper: a session was used by the native protocol";
        if (n->znodes_weight != weight_of_znodes(n))
            return "zookeeper: the weight of a session's nodes";
    }
    for (const struct node *node = s->root; node != NULL; node = node_next(node)) {
        const char *broken = check_place(node);
        if (broken == NULL && node->znode != NULL) {
            broken = check_znode(node);
            found.nodes++;
            found.ephemerals += node->ephemeral != NULL;
            found.reapable += node->znode->serial != 0;
        }
        if (broken != NULL)
            return broken;
    }
    for (const struct avl_node *a = avl_first(&s->zookeeper.acls); a != NULL; a = avl_next(a))
        acl_users += container_of(a, struct zk_acl, by_bytes)->nodes_count;
    bool right = found.nodes == kept.nodes && found.ephemerals == kept.ephemerals &&
                 found.sessions == kept.sessions && found.reapable == kept.reapable &&
                 acl_users == kept.nodes;
    return right ? NULL : "zookeeper: counts";
}
