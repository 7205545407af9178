/* prune.c - see prune.h. */
#include "tools/coordctl/commands/node/prune.h"

#include <stdlib.h>

#include "tools/coordctl/cli/commits.h"
#include "tools/coordctl/commands/node/stats.h"

struct pruning {
    struct cell *cell;
    coord_txn *txn; /* owned; NULL while no delete waits */
    size_t parts_count, deleted_count;
    struct commits commits;
    size_t sent_counts[COMMITS_MAX]; /* the parts of each transaction of the round */
};

/* These four return false after an error. */
static bool await_commits(struct pruning *p)
{
    bool ok = true;
    for (size_t i = commits_await(&p->commits); i-- > 0;) {
        ok &= p->commits.list[i].error == COORD_OK;
        p->deleted_count += p->commits.list[i].error == COORD_OK ? p->sent_counts[i] : 0;
    }
    return ok;
}

static bool commit(struct pruning *p)
{
    p->sent_counts[p->commits.count] = p->parts_count;
    bool has_room = commits_send(&p->commits, p->txn);
    p->txn = NULL;
    p->parts_count = 0;
    return has_room || await_commits(p);
}

static bool add_delete(struct pruning *p, const char *path)
{
    if (p->txn == NULL && coord_txn_new(p->cell->session, &p->txn) != COORD_OK)
        return false;
    return coord_txn_delete(p->txn, path, NULL) == COORD_OK &&
           (++p->parts_count < COORD_TXN_PARTS_MAX || commit(p));
}

/* Children come before their parent. The depth of a path bounds the recursion. */
static bool add_descendants(struct pruning *p, const char *path, const struct tree *node)
{
    bool ok = true;
    for (size_t i = 0; ok && i < node->count; i++) {
        char *child = tree_path(path, node->children[i].name);
        ok = add_descendants(p, child, &node->children[i]) && add_delete(p, child);
        free(child);
    }
    return ok;
}

size_t prune_tree(struct cell *cell, const char *path)
{
    struct pruning p = {.cell = cell};
    struct stats s = {0};
    struct problem why;
    commits_init(&p.commits, cell->deadline_ms);
    if (stats_read(cell, path, COORD_LEASE, &s, &why) == COORD_OK &&
        add_descendants(&p, path, &s.nodes) && p.txn != NULL)
        (void)commit(&p);
    (void)await_commits(&p);
    coord_txn_free(p.txn);
    commits_release(&p.commits);
    tree_release(&s.nodes);
    tree_release(&s.unreadable);
    return p.deleted_count;
}
