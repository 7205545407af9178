/* graph.c - see graph.h. Source: R. Tarjan, Depth-first search and linear graph algorithms, 1972.
 * The search does not recurse, because a path may have as many steps as the cell has sessions. */
#include "tools/common/graph.h"

#include <stdint.h>
#include <stdlib.h>

#include "tools/common/memory.h"

static const size_t none = SIZE_MAX;

void graph_init(struct graph *g, size_t count)
{
    *g = (struct graph){memory_resize(NULL, count, sizeof(*g->vertices)), count};
    for (size_t i = 0; i < count; i++)
        g->vertices[i] = (struct vertex){.component = none, .order = none, .parent = none};
}

void graph_release(struct graph *g)
{
    for (size_t i = 0; i < g->count; i++)
        free(g->vertices[i].edges);
    free(g->vertices);
}

void graph_link(struct graph *g, size_t from, size_t to)
{
    struct vertex *v = &g->vertices[from];
    v->edges = memory_grow(v->edges, v->edges_count, sizeof(*v->edges));
    v->edges[v->edges_count++] = to;
}

/* The order of a vertex is its place on the stack. */
static void search(struct graph *g, size_t at, size_t *stack)
{
    for (size_t height = 0; at != none;) {
        struct vertex *v = &g->vertices[at];
        if (v->order == none) {
            v->order = v->low = height;
            stack[height++] = at;
        }
        if (v->next_edge == v->edges_count) {
            while (v->low == v->order && height > v->order)
                g->vertices[stack[--height]].component = at;
            at = v->parent;
            continue;
        }
        struct vertex *next = &g->vertices[v->edges[v->next_edge]];
        if (next->order == none) { /* the search returns to this edge */
            next->parent = at;
            at = v->edges[v->next_edge];
            continue;
        }
        if (next->component == none && next->low < v->low)
            v->low = next->low;
        v->next_edge++;
    }
}

void graph_find_components(struct graph *g)
{
    size_t *stack = memory_resize(NULL, g->count, sizeof(*stack));
    for (size_t i = 0; i < g->count; i++)
        if (g->vertices[i].order == none)
            search(g, i, stack);
    free(stack);
}
