/* trees.h - the part of struct state that belongs to ZooKeeper trees, and the hooks by which the
 * rest of coordd/state keeps it up to date. A hook that takes a node needs one with a znode, unless
 * it adds the znode or its comment says otherwise.
 *
 * Invariants: a node has a znode exactly if it is a tree's root or its parent has one. Trees do not
 * nest, and the cell's root is in none. No node of a tree has a lock. A ZooKeeper session holds no
 * lock, and owns only nodes of trees. An ephemeral node is no container and has no TTL. */
#ifndef COORD_STATE_ZOOKEEPER_TREES_H
#define COORD_STATE_ZOOKEEPER_TREES_H

#include "coordd/state/record.h"
#include "coordd/state/zookeeper/zookeeper.h"
#include "libcoord/base/avl.h"

struct arena;
struct limits;
struct node;

struct zk_trees {
    uint64_t nodes_count, ephemerals_count, sessions_count;
    struct avl acls;       /* the shared ACLs (struct zk_acl), by their bytes */
    struct zk_acl *unused; /* ACLs that may have lost their last node */
    struct avl reapable;   /* containers and TTL nodes (struct znode), by serial */
    uint64_t last_serial;
    struct state_event_acls removed; /* the ACLs of the node that was removed last */
    struct zk_result *last_result;   /* the batch's last result; stale while it has none */
};

enum { ZNODE_ROOT = 1, ZNODE_IMPORTING = 2, ZNODE_NULL_DATA = 4, ZNODE_CONTAINER = 8 };

/* The value of a ZNODE record. */
struct znode_fields {
    int32_t version, aversion;
    uint32_t creations; /* counts created children; ZooKeeper's next sequential suffix */
    uint8_t flags;
    uint64_t mtime_ms;
    uint64_t ttl_ms;    /* 0: none */
    struct zk_acl *acl; /* shared */
};

struct znode {
    struct record record;
    struct node *node;
    struct znode_fields fields;
    /* The fields below are not stored. */
    uint64_t descendants_count;
    uint64_t names_bytes; /* the total length of its children's names */
    uint32_t path_bytes;
    uint64_t serial; /* not 0: it is in `reapable` */
    struct avl_node by_serial;
};

/* ---- node.c ---- */

/* Gives a new node a znode with its parent's ACL, and counts the creation at the parent, which must
 * have a znode. */
void znode_added(struct state *s, struct node *node);
void znode_content_set(struct state *s, struct node *node);
void znode_take_out(struct state *s, struct node *node);
void znode_put_back(struct state *s, struct node *node);
void znode_put_fields(struct state *s, struct node *node, const struct znode_fields *fields);
void znode_free(struct znode *z);
struct state_event_acls znode_acls(const struct node *node);

/* ---- quotas ---- */

/* Returns the bytes that quotas count for the node's ZooKeeper ACL, or 0 outside trees. */
uint64_t znode_quota_bytes(const struct node *node);

/* ---- records ---- */

void znode_put_value(const struct znode *z, struct buffer *value);
uint64_t znode_bytes(const struct znode *z);
/* Loads the node's znode from its record. Returns NULL if `node` is NULL, or the record is
 * invalid. */
struct record *znode_load(struct state *s, struct node *node, struct slice value);
/* Checks the invariants of ZooKeeper trees. Returns the one that is broken, or NULL. */
const char *zk_check_all(const struct state *s);

/* ---- others ---- */

/* Returns the size limits for the command, which depend on the level that the leader gave it. */
const struct limits *zk_limits_of(const Coord__V1__Command *c);
/* Frees the ACLs that no node has. Events and the undo log borrow ACLs, so call it only when those
 * of the last batch are no longer needed. */
void zk_free_unused_acls(struct state *s);
Coord__V1__ZooKeeperStat *znode_describe(const struct znode *z, struct arena *arena);

#endif
