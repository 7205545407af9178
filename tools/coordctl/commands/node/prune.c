/* prune.c - see prune.h. */
#include "tools/coordctl/commands/node/prune.h"

#include <semaphore.h>
#include <stdlib.h>

#include "tools/coordctl/commands/node/stats.h"

/* A session's writes take effect in order, so a parent need not wait for the answer about its
 * children. The window doubles after each round without an error, so a refusal among the first
 * nodes stops the command before it has deleted later ones. */
enum { IN_FLIGHT_MAX = 16 };

struct commit {
    sem_t *answered;
    size_t parts_count;
    coord_error error;
};

struct pruning {
    struct cell *cell;
    coord_txn *txn; /* owned; NULL while no delete waits */
    size_t parts_count, deleted_count;
    struct commit commits[IN_FLIGHT_MAX];
    size_t in_flight, window;
    sem_t answered;
};

static void on_commit(void *context, const coord_result *result)
{
    struct commit *c = context;
    c->error = result->error;
    sem_post(c->answered);
}

/* These four return false after an error. */
static bool await_commits(struct pruning *p)
{
    bool ok = true;
    for (size_t left = p->in_flight; left > 0;)
        left -= sem_wait(&p->answered) == 0;
    for (const struct commit *c = p->commits; c < p->commits + p->in_flight; c++) {
        ok &= c->error == COORD_OK;
        p->deleted_count += c->error == COORD_OK ? c->parts_count : 0;
    }
    p->in_flight = 0;
    p->window = p->window < IN_FLIGHT_MAX ? 2 * p->window : p->window;
    return ok;
}

static bool commit(struct pruning *p)
{
    struct commit *c = &p->commits[p->in_flight];
    *c = (struct commit){.answered = &p->answered, .parts_count = p->parts_count};
    bool ok = coord_txn_commit_async(p->txn, p->cell->deadline_ms, on_commit, c) == COORD_OK;
    coord_txn_free(p->txn);
    p->txn = NULL;
    p->parts_count = 0;
    return ok && (++p->in_flight < p->window || await_commits(p));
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
    struct pruning p = {.cell = cell, .window = 1};
    struct stats s = {0};
    struct problem why;
    sem_init(&p.answered, 0, 0);
    if (stats_read(cell, path, COORD_LEASE, &s, &why) == COORD_OK &&
        add_descendants(&p, path, &s.nodes) && p.txn != NULL)
        (void)commit(&p);
    (void)await_commits(&p);
    coord_txn_free(p.txn);
    sem_destroy(&p.answered);
    tree_release(&s.nodes);
    tree_release(&s.unreadable);
    return p.deleted_count;
}
