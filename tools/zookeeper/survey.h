/* survey.h - the paths and Stats of a ZooKeeper server's nodes, except /zookeeper. */
#ifndef ZOOKEEPER_SURVEY_H
#define ZOOKEEPER_SURVEY_H

#include "libcoord/progress/progress.h"
#include "tools/zookeeper/source.h"

enum { SURVEY_NODES_MAX = 16 * 1000 * 1000 }; /* more fail; a cell holds fewer */

struct znode_stat {
    int64_t czxid, mzxid, ctime_ms, mtime_ms, owner, pzxid;
    int32_t version, cversion, aversion, data_bytes, children_count;
};
struct znode_stat znode_stat_read(struct reader *r);
bool znode_stat_equal(const struct znode_stat *a, const struct znode_stat *b);

struct znode {
    char *path; /* owned */
    struct znode_stat stat;
};

/* A zeroed one is empty. */
struct tree_survey {
    struct znode *nodes; /* owned; by czxid, and a parent before its children */
    size_t count, capacity;
    size_t chroot_bytes;       /* with which every path begins */
    uint64_t ephemerals_count; /* which are not in `nodes` */
    uint64_t problems_count;   /* nodes that cannot be imported; each was named on stderr */
    struct progress progress;  /* of the pass over the nodes that is under way */
};

/* Lists the nodes at and below `chroot`, or with "" all. `root`: the tree that the paths must fit
 * into. False if the server fails or a node has a problem. */
bool survey_take(struct tree_survey *v, struct source_server *s, const char *chroot,
                 const char *root);
/* Without the chroot. Borrows from `path`. */
const char *survey_path_in_tree(const struct tree_survey *v, const char *path);
/* Reads every Stat again. False if the server fails, or one has changed. */
bool survey_verify(struct tree_survey *v, struct source_server *s);
/* Names a node that cannot be imported. */
void survey_refuse(struct tree_survey *v, const char *path, const char *why);
extern const char survey_unreadable[]; /* a `why` */
/* The same for one that has changed or is unreadable. `error` is ZooKeeper's, or 0. */
void survey_note_problem(struct tree_survey *v, const char *path, int32_t error);
void survey_release(struct tree_survey *v);

#endif
