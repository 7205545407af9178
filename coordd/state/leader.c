/* leader.c - see leader.h. */
#include "coordd/state/leader.h"

#include "coordd/state/node.h"

/* Recognises a candidate from before feature level 7, whose stored record may lack the flag
 * `resigns`. Only one other command can write a node and grant its lock: a transaction that also
 * deletes a permit, and so changes the children. */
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

Coord__V1__Candidacy leader_candidacy(const struct state *s, const struct claim *claim)
{
    if (!is_explicit(s))
        return COORD__V1__CANDIDACY__CANDIDACY_UNSAID;
    return claim->resigns || claim->sets_content || leader_has_value(claim)
               ? COORD__V1__CANDIDACY__CANDIDATE
               : COORD__V1__CANDIDACY__NO_CANDIDATE;
}

Coord__V1__Candidacy leader_holder_candidacy(const struct state *s, const struct lock *lock)
{
    const struct list *holder = list_first(&lock->holders);
    if (holder != NULL)
        return leader_candidacy(s, container_of(holder, struct claim, place));
    /* The first waiter of a semaphore counts as the holder. */
    return is_explicit(s) ? COORD__V1__CANDIDACY__NO_CANDIDATE
                          : COORD__V1__CANDIDACY__CANDIDACY_UNSAID;
}

void leader_set_value(struct state *s, const struct claim *leader, struct slice value,
                      uint64_t revision)
{
    s->versions.leader = leader->session;
    node_set_content(s, leader->lock->node, value, revision);
    s->versions.leader = NULL;
}

void leader_clear_value(struct state *s, const struct claim *leader, uint64_t revision)
{
    leader_set_value(s, leader, slice_of(NULL, 0), revision);
    leader->lock->emptied = true;
}
