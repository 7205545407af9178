/* graph.h - a directed graph and its strongly connected components. Pure. */
#ifndef COMMON_GRAPH_H
#define COMMON_GRAPH_H

#include <stddef.h>

struct vertex {
    size_t *edges; /* owned; the vertices that they lead to */
    size_t edges_count;
    size_t component; /* one of its vertices; equal exactly for vertices that reach each other */
    size_t order, low, parent, next_edge; /* of the search */
};

struct graph {
    struct vertex *vertices; /* owned */
    size_t count;
};

void graph_init(struct graph *g, size_t count);
void graph_release(struct graph *g);
void graph_link(struct graph *g, size_t from, size_t to);
/* Sets each `component`, in linear time. Call it once. */
void graph_find_components(struct graph *g);

#endif
