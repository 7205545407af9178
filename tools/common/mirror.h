/* mirror.h - keeps a copy of several nodes and subtrees, all at one revision.
 *
 * The nodes are read in many requests while watches queue their events. A last read yields a
 * revision R, and its answer follows all events up to R. Replaying exactly those events gives the
 * state at R, however fast the nodes change (the fuzzy snapshot of Hunt et al., ZooKeeper, 2010,
 * 4.3). Later updates repeat only the last read and the replay.
 *
 * Unreadable nodes send no events. A full read counts them in `hidden`; each update counts those
 * directly below a source again, and is a full read while any is known. */
#ifndef COMMON_MIRROR_H
#define COMMON_MIRROR_H

#include <coord/coord.h>
#include <pthread.h>
#include <stdatomic.h>

#include "tools/common/problem.h"
#include "tools/common/tree.h"
#include "tools/common/walk.h"

enum {
    MIRROR_BYTES_MAX = 256 << 20,      /* beyond it, updates fail with TOO_LARGE */
    MIRROR_QUEUE_BYTES_MAX = 32 << 20, /* beyond it, all nodes are read again */
};

struct mirror {
    struct tree nodes;
    uint64_t revision;   /* every node in `nodes` existed at this revision or a later one */
    atomic_bool changed; /* set, and `wake` called, at each event; the caller clears it */
    struct walk_progress progress; /* the caller may set it, and the next before an update */
    bool fetches;                  /* new large values come from any server (left_out.h) */

    const struct source *sources; /* borrowed until mirror_release */
    size_t sources_count;
    int64_t deadline_ms;
    void (*wake)(void);
    coord_session *session;         /* borrowed until mirror_detach */
    coord_client *client;           /* as in struct walk */
    struct mirror_source *followed; /* owned; one for each source */

    pthread_mutex_t mutex;          /* guards the rest */
    struct change *changes, **tail; /* owned */
    size_t queued_bytes;
    bool has_gap; /* `nodes` and `changes` do not add up to the cell's state */
};

void mirror_init(struct mirror *m, const struct source *sources, size_t count, int64_t deadline_ms,
                 void (*wake)(void));
void mirror_release(struct mirror *m);
/* Closes the watches. The next update may use another session. */
void mirror_detach(struct mirror *m);
/* Brings `nodes` to the cell's current revision. Fails if one of them is gone although it was not
 * deleted. After a failure, `nodes` must not be rendered. */
coord_error mirror_update(struct mirror *m, coord_session *session, struct problem *why);
/* Fills a new mirror of one subtree without a watch, so `reader` needs no session. If the subtree
 * may have changed meanwhile, *ret_exact is false and the mirror stays empty. */
coord_error mirror_read_once(struct mirror *m, coord_client *client, coord_session *reader,
                             bool *ret_exact, struct problem *why);

#endif
