/* coord/zookeeper.h - what a node of a ZooKeeper tree has besides (docs/add-ons/zookeeper.md).
 * <coord/coord.h> includes this header and states the conventions. */
#ifndef COORD_ZOOKEEPER_H
#define COORD_ZOOKEEPER_H

#include <coord/coord.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct coord_znode_acl {
    uint32_t perms;    /* bits: 1 read, 2 write, 4 create, 8 delete, 16 admin */
    char *scheme, *id; /* the hash of a digest is replaced by "x" */
} coord_znode_acl;

typedef struct coord_znode {
    coord_stat stat;
    uint64_t revision; /* of this answer */
    int32_t version, cversion, aversion;
    bool container;
    uint64_t ttl_ms; /* 0: none */
    coord_znode_acl *acl;
    size_t acl_count;
} coord_znode;

/* Reads ZooKeeper's versions and ACL of a node whose coord_stat has `zookeeper` set.
 * @options    NULL for the defaults. COORD_CACHED counts as COORD_LEASE.
 * @ret_znode  free with coord_znode_free().
 * Returns COORD_OK, COORD_ERR_NO_NODE or COORD_ERR_UNSUPPORTED (the node is in no such tree). */
COORD_API COORD_MUST_USE coord_error coord_znode_get(coord_session *session, const char *path,
                                                     const coord_read_options *options,
                                                     int64_t deadline_ms, coord_znode **ret_znode);
COORD_API COORD_MUST_USE coord_error coord_znode_get_async(coord_session *session, const char *path,
                                                           const coord_read_options *options,
                                                           int64_t deadline_ms,
                                                           coord_done_callback *done,
                                                           void *context);
COORD_API void coord_znode_free(coord_znode *znode);

#ifdef __cplusplus
}
#endif
#endif
