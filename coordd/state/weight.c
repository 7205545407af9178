/* weight.c - estimates how many records a command changes, before it is ordered.
 *
 * A batch is applied in one step on every member, so the leader closes it by this weight. The
 * estimate uses the state as it is, and has no effect on what the command does. */
#include "coordd/state/commands/family.h"
#include "coordd/state/lock.h"
#include "coordd/state/node.h"
#include "coordd/state/semaphore.h"
#include "coordd/state/session.h"

enum {
    ANSWERS_PER_RECORD = 4,         /* stored answers are cheap to drop */
    ZNODES_WEIGHT_PER_RECORD = 256, /* deleting nodes with long paths is expensive */
};

static const struct lock *lock_at(const struct state *s, const char *path)
{
    const struct node *node = node_find(s, slice_of_string(path));
    return node == NULL ? NULL : node->lock;
}

/* Estimates the records that change when the lock passes on. All shared waiters count, because
 * they may be granted together. */
static uint64_t of_passing_on(const struct lock *lock)
{
    if (lock == NULL || lock->holders_count > 1)
        return 0;
    return lock->sharers_waiting + semaphore_weight_of_leaving(lock);
}

static bool each_passes_to_one(const struct state *s)
{
    return s->sharers_waiting == 0 && s->applicants_count == 0;
}

uint64_t weight_of_leaving(const struct state *s, const char *path)
{
    return each_passes_to_one(s) ? 0 : of_passing_on(lock_at(s, path));
}

uint64_t weight_of_session(const struct state *s, uint64_t id)
{
    const struct session *session = sessions_find(s, id);
    if (session == NULL)
        return 1;
    const struct avl *claims = &session->claims_by_seq;
    uint64_t weight = 1 + 2 * (session->ephemerals.count + session->locks_count) +
                      session->waits_count + session->kept.count / ANSWERS_PER_RECORD +
                      session->znodes_weight / ZNODES_WEIGHT_PER_RECORD;
    if (each_passes_to_one(s))
        return weight;
    *s->work += claims->count;
    for (struct avl_node *a = avl_first(claims); a != NULL; a = avl_next(a)) {
        const struct claim *claim = container_of(a, struct claim, by_seq);
        if (claim_is_held(claim))
            weight += of_passing_on(claim->lock);
    }
    return weight;
}

uint64_t state_command_weight(const struct state *s, const Coord__V1__Command *c)
{
    const struct weighing w = {s, c->session, c->creates_node};
    return command_is_known(c) ? command_kind(c)->weight(&w, c->create) : 0;
}
