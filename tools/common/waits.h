/* waits.h - the wait-for graph of locks and sessions. Pure.
 *
 * A waiter points to its lock, and a lock to its holders. That includes a shared waiter of a shared
 * lock, which waits behind an exclusive one. A revoked holder will lose the lock and has no edge.
 * The first waiter for all permits of a semaphore points to those. If nobody holds its lock, that
 * lock is reserved for it and points to it, because all other waiters are behind it. A deadlock is
 * a cycle with at least two sessions: threads of one session may queue behind each other. */
#ifndef COMMON_WAITS_H
#define COMMON_WAITS_H

#include <coord/coord.h>

#include "tools/common/graph.h"

struct waits {
    const coord_lock_info *locks; /* borrowed until waits_release; the first vertices */
    size_t locks_count;
    coord_claim *sessions; /* owned, except for the hosts; one claim of each; the other vertices */
    size_t sessions_count;
    struct graph graph;
    size_t *sessions_in; /* owned; for each component */
};

void waits_init(struct waits *w, const coord_lock_info *locks, size_t count);
void waits_release(struct waits *w);
/* The vertex of the session of a claim on one of the locks. */
size_t waits_vertex(const struct waits *w, const coord_claim *claim);
/* Call it once, after adding any other edges to the graph. */
void waits_find_deadlocks(struct waits *w);
bool waits_is_deadlocked(const struct waits *w, size_t vertex);

#endif
