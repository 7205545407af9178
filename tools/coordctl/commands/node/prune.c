/* prune.c - see prune.h. */
#include "tools/coordctl/commands/node/prune.h"

#include <stdlib.h>
#include <string.h>

#include "tools/coordctl/cli/commits.h"

enum { LEAVES_MIN = 1000 }; /* one page of a listing */

struct pruning {
    struct cell *cell;
    bool is_partial;   /* only a part of the tree was read */
    size_t left_count; /* of the nodes with unread children; they stay, as do their ancestors */
    coord_txn *txn;    /* owned; NULL while no delete waits */
    size_t parts_count, bytes;
    struct commits commits;
};

/* These three return false after an error. */
static bool end_txn(struct pruning *p)
{
    if (!commits_have_room(&p->commits, p->bytes) && commits_run(&p->commits) != COORD_OK)
        return false;
    commits_add(&p->commits, p->txn, p->parts_count, p->bytes);
    p->txn = NULL;
    p->parts_count = p->bytes = 0;
    return true;
}

static bool add_delete(struct pruning *p, const char *path)
{
    if (p->txn == NULL && coord_txn_new(p->cell->session, &p->txn) != COORD_OK)
        return false;
    p->bytes += strlen(path);
    return coord_txn_delete(p->txn, path, NULL) == COORD_OK &&
           (++p->parts_count < COORD_TXN_PARTS_MAX || end_txn(p));
}

/* Children come before their parent. The depth of a path bounds the recursion. */
static bool add_descendants(struct pruning *p, const char *path, const struct tree *node)
{
    bool ok = true;
    for (size_t i = 0; ok && i < node->count; i++) {
        const struct tree *child = &node->children[i];
        char *child_path = tree_path(path, child->name);
        size_t left_before = p->left_count;
        ok = add_descendants(p, child_path, child);
        p->left_count += p->is_partial && child->count < stats_of(child).children_count;
        if (ok && p->left_count == left_before)
            ok = add_delete(p, child_path);
        free(child_path);
    }
    return ok;
}

size_t prune_listed(struct cell *cell, const char *path, const struct stats *s, size_t *leaves_max)
{
    struct pruning p = {.cell = cell, .is_partial = s->is_partial};
    commits_init(&p.commits, cell->deadline_ms);
    if (add_descendants(&p, path, &s->nodes) && p.txn != NULL)
        (void)end_txn(&p);
    (void)commits_run(&p.commits);
    coord_txn_free(p.txn);
    *leaves_max = LEAVES_MIN + p.commits.done_parts_count * 2;
    return p.commits.done_parts_count;
}

size_t prune_tree(struct cell *cell, const char *path, size_t *leaves_max)
{
    struct stats s = {.leaves_max = *leaves_max};
    struct problem why;
    if (stats_read(cell, path, COORD_LEASE, &s, &why) != COORD_OK)
        tree_release(&s.nodes); /* it is empty then */
    size_t count = prune_listed(cell, path, &s, leaves_max);
    tree_release(&s.nodes);
    tree_release(&s.unreadable);
    return count;
}
