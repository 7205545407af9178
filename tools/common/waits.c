/* waits.c - see waits.h. */
#include "tools/common/waits.h"

#include <stdlib.h>
#include <string.h>

#include "tools/common/claims.h"
#include "tools/common/memory.h"

static int by_session(const void *left, const void *right)
{
    const coord_claim *a = left, *b = right;
    return (a->session > b->session) - (a->session < b->session);
}

static void collect_sessions(struct waits *w)
{
    size_t count = 0;
    w->sessions = memory_resize(NULL, 1, sizeof(*w->sessions));
    for (size_t i = 0; i < w->locks_count; i++) {
        const coord_lock_info *l = &w->locks[i];
        for (size_t k = 0; k < l->holders_count + l->waiters_count; k++) {
            w->sessions = memory_grow(w->sessions, count, sizeof(*w->sessions));
            w->sessions[count++] =
                k < l->holders_count ? l->holders[k] : l->waiters[k - l->holders_count];
        }
    }
    qsort(w->sessions, count, sizeof(*w->sessions), by_session);
    for (size_t i = 0; i < count; i++)
        if (i == 0 || w->sessions[i].session != w->sessions[i - 1].session)
            w->sessions[w->sessions_count++] = w->sessions[i];
}

size_t waits_vertex(const struct waits *w, const coord_claim *claim)
{
    const coord_claim *found =
        bsearch(claim, w->sessions, w->sessions_count, sizeof(*claim), by_session);
    return w->locks_count + (size_t)(found - w->sessions);
}

/* Returns the lock's first waiter for all its permits, or NULL. */
static const coord_claim *first_drain(const coord_lock_info *lock)
{
    for (size_t k = 0; k < lock->waiters_count; k++)
        if (lock->waiters[k].awaits_permits)
            return &lock->waiters[k];
    return NULL;
}

/* Links the waiter to the permits of a lock, and returns whether it has any. A listing has a lock's
 * descendants right after it. */
static bool link_permits(struct waits *w, size_t gate, const coord_claim *waiter)
{
    const char *path = w->locks[gate].path;
    bool found = false;
    for (size_t i = gate + 1;
         i < w->locks_count && strncmp(w->locks[i].path, path, strlen(path)) == 0; i++) {
        if (claims_is_permit_of(w->locks[i].path, path)) {
            graph_link(&w->graph, waits_vertex(w, waiter), i);
            found = true;
        }
    }
    return found;
}

static void link_lock(struct waits *w, size_t at)
{
    const coord_lock_info *l = &w->locks[at];
    const coord_claim *drain = first_drain(l);
    bool is_reserved = drain != NULL && link_permits(w, at, drain) && l->holders_count == 0;
    if (is_reserved)
        graph_link(&w->graph, at, waits_vertex(w, drain));
    for (size_t k = 0; k < l->holders_count; k++)
        if (!l->holders[k].revoking)
            graph_link(&w->graph, at, waits_vertex(w, &l->holders[k]));
    for (size_t k = 0; k < l->waiters_count; k++)
        if (!is_reserved || &l->waiters[k] != drain)
            graph_link(&w->graph, waits_vertex(w, &l->waiters[k]), at);
}

void waits_init(struct waits *w, const coord_lock_info *locks, size_t count)
{
    *w = (struct waits){.locks = locks, .locks_count = count};
    collect_sessions(w);
    graph_init(&w->graph, count + w->sessions_count);
    for (size_t i = 0; i < count; i++)
        link_lock(w, i);
}

void waits_release(struct waits *w)
{
    graph_release(&w->graph);
    free(w->sessions);
    free(w->sessions_in);
}

void waits_find_deadlocks(struct waits *w)
{
    graph_find_components(&w->graph);
    w->sessions_in = memory_resize(NULL, w->graph.count, sizeof(*w->sessions_in));
    memset(w->sessions_in, 0, w->graph.count * sizeof(*w->sessions_in));
    for (size_t i = w->locks_count; i < w->graph.count; i++)
        w->sessions_in[w->graph.vertices[i].component]++;
}

bool waits_is_deadlocked(const struct waits *w, size_t vertex)
{
    return w->sessions_in[w->graph.vertices[vertex].component] > 1;
}
