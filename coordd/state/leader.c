/* leader.c - see leader.h. */
#include "coordd/state/leader.h"

#include "coordd/state/node.h"

/* Recognises a candidate whose record lacks the flag `resigns`. Only one other command can write a
 * node and grant its lock: a transaction that also deletes a permit, and so changes the children.
 */
static bool was_written_by_grant(const struct node *node, uint64_t generation)
{
    return node->content_generation == generation &&
           (node->children_generation < generation || node->instance == generation);
}

bool leader_has_value(const struct claim *claim)
{
    const struct node *node = claim->lock->node;
    return claim_is_held(claim) && node->content != NULL &&
           (claim->resigns || was_written_by_grant(node, claim->generation));
}

/* A leader holds its lock alone. */
bool leader_has_value_in(const struct lock *lock)
{
    return lock != NULL && lock->holders_count == 1 &&
           leader_has_value(container_of(lock->holders.next, struct claim, place));
}

void leader_clear_value(struct state *s, const struct claim *leader, uint64_t revision)
{
    node_set_content(s, leader->lock->node, slice_of(NULL, 0), revision);
    leader->lock->emptied = true;
}
