/* waits.c - see waits.h. */
#include "tools/common/waits.h"

#include <stdlib.h>
#include <string.h>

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

void waits_init(struct waits *w, const coord_lock_info *locks, size_t count)
{
    *w = (struct waits){.locks = locks, .locks_count = count};
    collect_sessions(w);
    graph_init(&w->graph, count + w->sessions_count);
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < locks[i].holders_count; k++)
            if (!locks[i].holders[k].revoking)
                graph_link(&w->graph, i, waits_vertex(w, &locks[i].holders[k]));
        for (size_t k = 0; k < locks[i].waiters_count; k++)
            graph_link(&w->graph, waits_vertex(w, &locks[i].waiters[k]), i);
    }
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
