/* write_set.c - what a command may change, before it is ordered.
 *
 * A command is judged by the state as it is, while others before it are still on their way.
 * Say it changes a node although nothing here tells so: then one of those makes the
 * difference. That one removed, made or locked the node, or waits for its lock with a new
 * content, so it named the node itself. Who keeps copies has none of the node, then, and
 * gets none before that one is applied; and since what comes behind it names the node too,
 * if without `now`, none before this is. tests/unit/state/test_state_write_set.c tries it. */
#include "coordd/state/commands/family.h"
#include "coordd/state/leader.h"
#include "coordd/state/lock.h"
#include "coordd/state/node.h"
#include "coordd/state/path.h"
#include "coordd/state/semaphore.h"
#include "coordd/state/session.h"

void touch_removed(const struct touching *t, struct slice path)
{
    touch(t, path, true);
    if (!path_is_root(path))
        touch(t, path_parent(path), true);
}

/* Somebody in line brings a content of its own: whoever lets it in changes the node. */
static bool line_sets_content(const struct lock *lock)
{
    return lock != NULL && lock->setters_waiting > 0;
}

void touch_lock(const struct touching *t, struct slice path, bool clears)
{
    const struct node *node = node_find(t->state, path);
    const struct lock *lock = node == NULL ? NULL : node->lock;
    touch(t, path, clears || line_sets_content(lock) || leader_has_value_in(lock));
}

void touch_claim(const struct touching *t, const struct claim *claim)
{
    touch(t, lock_path(claim->lock), line_sets_content(claim->lock) || leader_has_value(claim));
}

static void touch_claims(const struct touching *t, const struct session *session)
{
    for (struct avl_node *a = avl_first(&session->claims_by_seq); a != NULL; a = avl_next(a))
        touch_claim(t, container_of(a, struct claim, by_seq));
}

void touch_session(struct touching *t, uint64_t id, bool ends)
{
    const struct session *session = sessions_find(t->state, id);
    t->complete = false;
    if (session == NULL || session->zookeeper) /* no client caches a node of a tree */
        return;
    touch_claims(t, session);
    if (!ends)
        return;
    for (struct avl_node *a = avl_first(&session->ephemerals); a != NULL; a = avl_next(a)) {
        char path[STATE_PATH_BYTES_HARD + 1];
        touch_removed(t, node_path(container_of(a, struct ephemeral, by_instance)->node, path));
    }
}

bool state_follows_locks(const struct state *s, struct slice path)
{
    const struct node *node = node_find(s, path);
    return semaphore_names_permit(path) ||
           (node != NULL && (node->transient || subtree_of(s, node)->transient_children > 0 ||
                             semaphore_has_permits(node) || lock_has_permits_taken(s, node) ||
                             (node->lock != NULL && node->lock->applicants_count > 0)));
}

bool state_write_set(const struct state *s, const Coord__V1__Command *c, state_touch *take,
                     void *context)
{
    struct touching t = {s, take, context, c->session, true, c->creates_node};
    if (!command_is_known(c)) /* refused before it is ordered */
        return false;
    command_kind(c)->write_set(&t, c->create);
    return t.complete;
}
