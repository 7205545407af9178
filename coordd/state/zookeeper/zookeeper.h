/* zookeeper.h - what the service reads of ZooKeeper trees.
 *
 * A tree is a subtree whose nodes have a `struct znode` each: ZooKeeper's versions, counter, ACL
 * and kind. Its clients see its root as `/`. Paths are the cell's, unless they are called a
 * client's. Pointers into the state are borrowed until the next apply. */
#ifndef COORD_STATE_ZOOKEEPER_H
#define COORD_STATE_ZOOKEEPER_H

#include "coordd/state/state.h"

/* The protocol's error codes. */
enum zk_error {
    ZK_OK = 0,
    ZK_SYSTEM_ERROR = -1,
    ZK_NOT_REACHED = -2, /* a part of a multi after the one that failed */
    ZK_MARSHALLING_ERROR = -5,
    ZK_UNIMPLEMENTED = -6,
    ZK_BAD_ARGUMENTS = -8,
    ZK_NO_NODE = -101,
    ZK_NO_AUTH = -102,
    ZK_BAD_VERSION = -103,
    ZK_NO_CHILDREN_FOR_EPHEMERALS = -108,
    ZK_NODE_EXISTS = -110,
    ZK_NOT_EMPTY = -111,
    ZK_INVALID_ACL = -114,
    ZK_AUTH_FAILED = -115,
    ZK_NO_WATCHER = -121,
};

enum {
    /* The limit on the weight of a ZooKeeper session's ephemeral nodes, which its end deletes in
     * one step. A create beyond it gets SYSTEMERROR. */
    ZK_EPHEMERALS_WEIGHT_MAX = 4 * 1024 * 1024,
    ZK_ACL_ENTRIES_MAX = 256, /* entries of one node's ACL; more get INVALIDACL */
    /* The total size of an ACL's schemes and ids; more get INVALIDACL. */
    ZK_ACL_BYTES_MAX = 64 * 1024,
    ZK_FRAME_BYTES_USUAL = 1048575, /* ZooKeeper's default limit for a request */
    /* Below this feature level, limits_hard applies to a tree, and it has no `sasl` ACL. */
    ZK_LARGE_LEVEL = 5,
    /* Below this one, limits_hard still applies to the path of a node that is reaped. */
    ZK_REAPS_ALL_LEVEL = 7,
    /* The limit on a node's data and on a request's frame, so that they fit into a message. */
    ZK_DATA_BYTES_MAX = 3 * 1024 * 1024,
    ZK_PATH_LEVELS_MAX = 256,
    ZK_PATH_BYTES = STATE_PATH_BYTES_HARD + 1,
};
#define ZK_TTL_MS_MAX ((INT64_C(1) << 40) - 1)

/* ---- paths (paths.c) ---- */

/* Joins `root` and a client's `path` into the cell's path, in `room` with a NUL. Returns
 * ERR_INVALID or ERR_TOO_LARGE if no node can have that path. */
MUST_USE enum err zk_path_join(struct slice root, struct slice path, char room[ZK_PATH_BYTES],
                               struct slice *ret);
/* True if the path exceeds the cell's usual limits, but is valid because it lies in a ZooKeeper
 * tree. */
bool zk_path_is_long(const struct state *s, struct slice path);
/* Names the limits on paths for the log, because the protocol has no text for ERR_TOO_LARGE. */
extern const char zk_path_limits[];
/* Returns `path` as a ZooKeeper client sees it, without `root`. It must be at or below `root`. */
struct slice zk_path_of_client(struct slice root, struct slice path);
/* Returns the cost of changing the node at `root` + `path`. Either may be empty. A unit takes about
 * 10 ns in a deletion, and up to 50 ns in other changes. */
uint64_t zk_path_weight(struct slice root, struct slice path);
/* True if the path is UTF-8, and has none of the characters that ZooKeeper forbids but the cell
 * allows. */
bool zk_path_has_legal_characters(struct slice path);

/* ---- ACLs (acls.c) ---- */

enum { ZK_READ = 1, ZK_WRITE = 2, ZK_CREATE = 4, ZK_DELETE = 8, ZK_ADMIN = 16, ZK_ALL = 31 };

struct zk_acl;
struct zk_acl_entry {
    uint32_t perms;
    struct slice scheme, id;
};
struct zk_identities {
    Coord__V1__ZooKeeperId **list;
    size_t count;
};

struct reader zk_acl_reader(const struct zk_acl *acl);
bool zk_acl_next(struct reader *r, struct zk_acl_entry *ret);
/* True if the ACL gives the identities at least one of `perms`, or an identity is the superuser. */
bool zk_acl_allows(const struct zk_acl *acl, struct zk_identities who, uint32_t perms);
/* True if an ACL may have an entry with this scheme and id. The caller replaces the scheme `auth`
 * first. */
bool zk_acl_entry_is_valid(struct slice scheme, struct slice id);
/* True if the scheme is `sasl`. Such an entry needs feature level 5. */
bool zk_is_sasl(struct slice scheme);
/* Returns the user name of a digest id, without the colon and the hash. */
struct slice zk_digest_user(struct slice id);

/* ---- nodes (queries.c) ---- */

struct zk_stat {
    uint64_t czxid, mzxid, pzxid, ctime_ms, mtime_ms, owner;
    int32_t version, cversion, aversion;
    uint32_t data_bytes, children_count;
};

struct zk_counts {
    uint64_t nodes, ephemerals, sessions, reapable;
};

struct znode;

bool zk_any(const struct state *s);
struct zk_counts zk_counts(const struct state *s);
/* True if `path`, which must be valid, lies in a ZooKeeper tree, whether or not its node exists. */
bool zk_covers(const struct state *s, struct slice path);
enum zk_tree { ZK_TREE_NONE, ZK_TREE_IMPORTS, ZK_TREE_SERVES };
enum zk_tree zk_tree_at(const struct state *s, struct slice root);

/* Returns the znode at `path`, or NULL if the node is missing or in no tree. */
const struct znode *zk_find(const struct state *s, struct slice path);
struct zk_stat zk_stat_of(const struct znode *z);
const struct zk_acl *zk_acl_of(const struct znode *z);
/* Returns the node's content. The result's `data` is NULL for ZooKeeper's null. */
struct slice zk_data_of(const struct znode *z);
struct slice zk_name_of(const struct znode *z);
struct slice zk_path_of(const struct znode *z, char room[ZK_PATH_BYTES]);
uint64_t zk_descendants_of(const struct znode *z);
/* Returns the total length of the names of the node's children. */
uint64_t zk_names_bytes_of(const struct znode *z);
/* Returns the first child whose name sorts after `name`, or NULL. */
const struct znode *zk_child_above(const struct znode *z, struct slice name);
/* Returns the child after `previous`, or the first if that is NULL. Returns NULL at the end. */
const struct znode *zk_next_child(const struct znode *z, const struct znode *previous);
/* Returns a ZooKeeper session's ephemeral node after `previous`, or the first if that is NULL.
 * Returns NULL at the end. */
const struct znode *zk_next_ephemeral(const struct state *s, uint64_t session,
                                      const struct znode *previous);
/* Returns the next container or TTL node, or NULL at the end. Advances *cursor, which starts at
 * 0. */
const struct znode *zk_next_reapable(const struct state *s, uint64_t *cursor);
bool zk_is_due(const struct znode *z, uint64_t time_ms);

/* True if `session` is a ZooKeeper session with this password. */
bool zk_session_authentic(const struct state *s, uint64_t session, struct slice password);

/* ---- what a ZooKeeperWrite did (write.c) ---- */

struct zk_part_result {
    struct slice path;   /* after a create: the path as the client sees it */
    struct zk_stat stat; /* after a create, set or set ACL */
};

/* The result of a ZooKeeperWrite, which has no other answer. */
struct zk_result {
    const struct zk_result *next; /* the batch's next result */
    uint64_t session, number;
    /* The write was not applied: it is out of order or of an earlier leader, its session is gone or
     * killed, or its tree is not served. */
    bool is_void;
    uint32_t events_begin, events_end; /* its range in the batch's events; empty if is_void */
    uint64_t zxid;
    enum zk_error error;
    uint32_t failed;   /* the index of the part with that error */
    const char *limit; /* with ZK_SYSTEM_ERROR or ZK_BAD_ARGUMENTS: the exceeded limit, or "" */
    struct zk_part_result *parts; /* one for each part, if there is no error */
};

#endif
