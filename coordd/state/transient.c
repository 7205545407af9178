/* transient.c - see transient.h. */
#include "coordd/state/transient.h"

#include "coordd/state/lock.h"
#include "coordd/state/node.h"
#include "coordd/state/path.h"

bool transient_is_in_use(const struct state *s, const struct node *node)
{
    char buffer[LIMIT_PATH_BYTES + 1];
    struct slice path = node_path(node, buffer);
    const struct lock *first = lock_at_least(s, path);
    return first != NULL && path_within(lock_path(first), path);
}

void transient_note_unlocked(struct state *s, const struct lock *lock)
{
    const struct node *node = lock->node;
    while (node != NULL && !node->transient)
        node = node->parent;
    if (node != NULL)
        buffer_put_slice(&s->unlocked, lock_path(lock));
}

bool transient_is_spent(const struct node *node)
{
    return node->transient && node->lock == NULL && node->content == NULL &&
           node->children.count == 0;
}

static void remove_spent(struct state *s, struct step *step, struct node *node)
{
    while (transient_is_spent(node)) {
        struct node *parent = node->parent;
        if (step != NULL)
            step_remove_node(step, node, true);
        else
            node_remove(s, node, s->revision);
        node = parent;
    }
}

static void make_unused_permanent(struct state *s, struct node *node)
{
    for (; node != NULL; node = node->parent) {
        if (!node->transient)
            continue;
        if (transient_is_in_use(s, node))
            return;
        node_set_transient(s, node, false);
    }
}

/* All removals come first, so that no node is made permanent because of a child that is about to be
 * removed. */
void transient_sweep(struct state *s, struct step *step)
{
    struct slice rest;
    for (struct reader r = reader_of(buffer_slice(&s->unlocked)); r.left > 0;)
        remove_spent(s, step, node_deepest(s, reader_slice(&r), &rest));
    for (struct reader r = reader_of(buffer_slice(&s->unlocked)); r.left > 0;)
        make_unused_permanent(s, node_deepest(s, reader_slice(&r), &rest));
    buffer_clear(&s->unlocked);
}
