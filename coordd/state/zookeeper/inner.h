/* inner.h - what the files of this folder share. */
#ifndef COORD_STATE_ZOOKEEPER_INNER_H
#define COORD_STATE_ZOOKEEPER_INNER_H

#include "coordd/state/commands/family.h"
#include "coordd/state/node.h"
#include "coordd/state/path.h"
#include "coordd/state/session.h"

enum { ZK_LEVEL = 4 }; /* the feature level that ZooKeeper commands need */

/* A ZooKeeper ACL. Nodes with equal ACLs share one. */
struct zk_acl {
    struct avl_node by_bytes;
    struct zk_trees *trees; /* borrowed */
    uint64_t nodes_count;
    bool is_listed; /* in trees->unused */
    struct zk_acl *next_unused;
    size_t length;
    uint8_t bytes[]; /* for each entry the permissions, the scheme and the id */
};

/* Finds or creates the shared ACL with this encoding (acls.c). It lasts at least for the batch.
 * Returns NULL if the ACL is invalid. */
struct zk_acl *zk_acl_from_bytes(struct state *s, struct slice bytes);
/* Encodes the entries, and returns their shared ACL, or NULL, as zk_acl_from_bytes does. */
struct zk_acl *zk_acl_from_entries(struct state *s, Coord__V1__ZooKeeperAcl *const *entries,
                                   size_t count);
struct zk_acl *zk_acl_for_anyone(struct state *s, uint32_t perms);
/* Returns the bytes that quotas count for this ACL, for each node that has it. */
int64_t zk_acl_quota_bytes(const struct zk_acl *acl);
void zk_acl_hold(struct zk_acl *acl);
void zk_acl_drop(struct zk_acl *acl);

/* ---- znode.c ---- */

void znode_attach(struct state *s, struct node *node, const struct znode_fields *fields);
/* Replaces the fields of the node's znode, and saves the old ones if the undo log is open. */
void znode_change(struct state *s, struct node *node, const struct znode_fields *fields);
/* Returns the version after `version`. Versions wrap around and skip -1, which means any version in
 * a request. */
int32_t znode_next_version(int32_t version);
/* Sets the node's content, whether it is null, and its `fields`. The caller sets the version in
 * `fields`. */
void znode_write(struct step *step, struct node *node, ProtobufCBinaryData data, bool is_null,
                 struct znode_fields fields);
void znode_delete(struct step *step, struct node *node, struct slice path);

MUST_USE enum err zk_path_join_within(const struct limits *limits, struct slice root,
                                      struct slice path, char room[ZK_PATH_BYTES],
                                      struct slice *ret);

#endif
