/* walk.h - reads nodes and subtrees with many requests in flight.
 *
 * A readable node that exists throughout is visited once, after its parent if that is readable.
 * Missing nodes are skipped. The result is no snapshot; mirror.h makes one of it. A walk is a
 * span (libcoord/src/api/span.h), so a quorum confirms the leader only for its first requests. */
#ifndef COMMON_WALK_H
#define COMMON_WALK_H

#include <coord/coord.h>

#include "tools/common/problem.h"
#include "tools/common/tree.h"

/* In flight; others wait. A session takes eight times as many requests with short answers. */
enum { WALK_REQUESTS_MAX = 128 };

struct walk_node {
    size_t source; /* the index of the source that led to it */
    const char *path;
    const void *value; /* empty with skips_values */
    size_t length;
    const coord_stat *stat;
};

struct walk_progress {
    void (*update)(void *context, size_t done, size_t total); /* may be NULL */
    void *context;
};

struct walk {
    coord_session *session;
    /* Set if `session` is of coord_sessionless_open. A long walk then opens a session, in which
     * requests are several times cheaper. */
    coord_client *client;
    int64_t deadline_ms; /* of each request */
    /* COORD_STALE needs `client` in place of `session`. It and COORD_QUORUM need the next two. */
    coord_freshness freshness;
    bool skips_values;
    bool skips_islands; /* the readable nodes below unreadable ones */
    size_t bytes_max;   /* of all visited nodes; beyond it, the walk fails with TOO_LARGE */
    size_t
        leaves_max; /* once so many childless nodes are visited, no request begins; 0: no limit */
    /* Runs on a library thread, one call at a time. */
    void (*visit)(void *context, const struct walk_node *node);
    /* Optional. After the visit of a parent, whether its descendants are read. */
    bool (*enters)(void *context, const struct walk_node *node);
    /* Optional. Each parent is then listed first, and this says whether a child is read. */
    bool (*wants)(void *context, const char *path);
    void *context;
    struct walk_progress progress;
    /* Borrowed; gets the numbers of hidden children (unreadable.h). Only subtrees need it. */
    struct tree *unreadable;
    uint64_t oldest_revision; /* a result: the lowest that any answer had */
    bool is_partial;          /* a result: an error or leaves_max has left nodes unread */
};

/* Visited paths have no /ls/CELL prefix. */
coord_error walk_run(struct walk *w, const struct source *sources, size_t count,
                     struct problem *why);
/* Spells a path without prefix for the library, which would misread a node below /ls. The caller
 * frees it. */
char *walk_address(const char *path);

/* Whether the node is transient, and has no content but its leader's value. */
bool walk_is_only_a_lock(const coord_stat *stat);
enum tree_lock walk_lock(const coord_stat *stat);

#endif
