/* subtree.c - see subtree.h. */
#include "coordd/state/subtree.h"

#include <stdlib.h>

#include "coordd/state/node.h"
#include "libcoord/base/check.h"

void subtrees_init(struct subtrees *f)
{
    *f = (struct subtrees){.rows = check_calloc(1, sizeof *f->rows), .count = 1, .capacity = 1};
}

void subtrees_release(struct subtrees *f)
{
    free(f->rows);
}

static uint32_t new_row(struct subtrees *f)
{
    uint32_t row = f->free;
    if (row != 0) {
        f->free = f->rows[row].nodes;
    } else {
        if (f->count == f->capacity) {
            f->capacity *= 2;
            f->rows = check_realloc(f->rows, f->capacity * sizeof *f->rows);
        }
        row = f->count++;
    }
    f->rows[row] = (struct subtree){0};
    return row;
}

const struct subtree *subtree_of(const struct state *s, const struct node *node)
{
    return &s->subtrees.rows[node->subtree];
}

struct subtree *subtree_own(struct state *s, struct node *node)
{
    if (node->subtree == 0)
        node->subtree = new_row(&s->subtrees);
    return &s->subtrees.rows[node->subtree];
}

struct subtree *subtree_of_parent(struct state *s, const struct node *node)
{
    return subtree_own(s, node->parent);
}

void subtree_drop(struct state *s, struct node *node)
{
    if (node->subtree == 0)
        return;
    s->subtrees.rows[node->subtree].nodes = s->subtrees.free;
    s->subtrees.free = node->subtree;
    node->subtree = 0;
}

void subtree_charge(struct state *s, const struct node *node, int64_t nodes, int64_t bytes)
{
    for (; node->parent != NULL; node = node->parent) {
        struct subtree *subtree = subtree_of_parent(s, node);
        subtree->nodes += (uint32_t)nodes;
        subtree->bytes += (uint64_t)bytes;
    }
}
