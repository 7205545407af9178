/* node.c - create, put, delete. */
#include <string.h>

#include "coordd/state/commands/family.h"
#include "coordd/state/lock.h"
#include "coordd/state/node.h"
#include "coordd/state/path.h"
#include "coordd/state/session.h"
#include "coordd/state/zookeeper/zookeeper.h"

enum { COMMAND_SUFFIX_BYTES = 20 }; /* the digits behind a sequential name */

static const Coord__V1__Condition no_condition = COORD__V1__CONDITION__INIT;

static struct slice content_of(ProtobufCBinaryData data)
{
    return slice_of(data.data, data.len);
}

/* May `rest` be made below `deepest`? */
static enum err judge_place(struct step *step, const struct node *deepest, struct slice rest,
                            bool parents)
{
    if (deepest->ephemeral != NULL)
        return step_refuse(step, ERR_EPHEMERAL, "path: an ephemeral node has no children");
    if (deepest->znode != NULL && !zk_path_has_legal_characters(rest))
        return step_refuse(step, ERR_INVALID, "path: has a character that ZooKeeper forbids");
    struct slice component;
    (void)path_next(&rest, &component);
    if (rest.length > 0 && !parents)
        return step_refuse_for(step, ERR_NO_NODE, REASON_NO_PARENT, "path: no such parent");
    return ERR_OK;
}

/* Do the quotas have room for `rest` of `path`? In a ZooKeeper tree each node gets the ACL of
 * `deepest`. */
static enum err judge_room(struct step *step, const struct node *deepest, const char *path,
                           struct slice rest, size_t bytes)
{
    uint64_t nodes = 0;
    if (!has_path_quotas(step->state))
        return ERR_OK;
    for (struct slice component; path_next(&rest, &component);)
        nodes++;
    return quota_judge_each(step, path, nodes, (int64_t)bytes, znode_quota_bytes(deepest));
}

/* Makes `rest` of `path` below `deepest`, and shows the last node made. */
static void make(struct step *step, struct node *deepest, const char *path, struct slice rest,
                 struct session *owner, struct slice content, bool transient)
{
    struct state *s = step->state;
    uint64_t revision = step_revision(step);
    struct slice whole = slice_of_string(path), component;
    struct node *node = deepest;
    for (struct slice left = rest; path_next(&left, &component);)
        node = node_add(s, node, component, left.length == 0 ? owner : NULL, revision);
    if (content.length > 0)
        node_set_content(s, node, content, revision);
    if (node->znode != NULL) /* whatever content it is created with */
        node->znode->fields.version = 0;

    node = deepest; /* once more, now that each is what it will be */
    for (struct slice left = rest; path_next(&left, &component);) {
        node = node_child(node, component);
        if (transient)
            node_set_transient(s, node, true);
        versions_created(s, node);
        step->stat = step_event(step, STATE_EVENT_CREATED,
                                slice_of(whole.data, whole.length - left.length), node);
    }
}

enum err command_judge_node(struct step *step, const char *path, size_t content_bytes)
{
    struct slice rest;
    const struct node *deepest = node_deepest(step->state, slice_of_string(path), &rest);
    enum err e = judge_place(step, deepest, rest, true);
    return e != ERR_OK ? e : judge_room(step, deepest, path, rest, content_bytes);
}

struct node *command_make_node(struct step *step, const char *path, bool transient)
{
    struct slice rest, component, shown = step->stat;
    struct node *node = node_deepest(step->state, slice_of_string(path), &rest);
    /* The events of level 5 lack the flag, and Byzantine members must send equal bytes. */
    bool shows_flag =
        !is_byzantine(step->state) || state_level(step->state) >= STATE_OVERTAKES_LEVEL;
    if (rest.length > 0)
        make(step, node, path, rest, NULL, slice_of(NULL, 0), transient && shows_flag);
    step->stat = shown; /* the command's answer is not about this node */
    while (path_next(&rest, &component)) {
        node = node_child(node, component);
        node_set_transient(step->state, node, transient);
    }
    return node;
}

/* The path with the next number behind it. Names that were made by hand, or have an access
 * list, are passed over. The number is used up only if the node is made. */
static const char *sequential_path(struct step *step, const char *path, uint64_t *ret_suffix)
{
    struct state *s = step->state;
    uint64_t suffix = s->suffixes_given;
    size_t length = strlen(path);
    char *name = arena_take(&s->arena, length + COMMAND_SUFFIX_BYTES + 1);
    memcpy(name, path, length);
    name[length + COMMAND_SUFFIX_BYTES] = '\0';
    do {
        uint64_t left = ++suffix;
        for (size_t i = COMMAND_SUFFIX_BYTES; i > 0; i--, left /= 10)
            name[length + i - 1] = (char)('0' + left % 10);
    } while (node_find(s, slice_of_string(name)) != NULL ||
             (has_acls(s) && acl_find(s, slice_of_string(name)) != NULL));
    *ret_suffix = suffix;
    return name;
}

/* The writer counts on this node, so it must not go with somebody's lock. */
static void pin(struct step *step, struct node *node)
{
    if (step->command->pins && node->transient)
        node_set_transient(step->state, node, false);
}

static enum err command_create(struct step *step, const Coord__V1__Create *c)
{
    enum err e = step_guard(step, c->sequencer);
    if (e != ERR_OK)
        return e;
    uint64_t suffix = step->state->suffixes_given;
    const char *path = c->sequential ? sequential_path(step, c->path, &suffix) : c->path;
    struct slice rest;
    struct node *deepest = node_deepest(step->state, slice_of_string(path), &rest);
    if (rest.length == 0 && c->parents && !c->ephemeral && c->content.len == 0)
        pin(step, deepest); /* mkdir -p takes the refusal for a success */
    if (rest.length == 0)
        return step_refuse(step, ERR_NODE_EXISTS, "path: exists");
    e = judge_place(step, deepest, rest, c->parents);
    if (e == ERR_OK)
        e = judge_room(step, deepest, path, rest, c->content.len);
    if (e != ERR_OK)
        return e;
    struct session *owner = c->ephemeral ? step->session : NULL;
    if (owner != NULL && owner->ephemerals.count >= step->state->limits.session_ephemerals)
        return step_refuse(step, ERR_QUOTA, "ephemeral: the session has too many such nodes");
    make(step, deepest, path, rest, owner, content_of(c->content), false);
    step->state->suffixes_given = suffix;
    return ERR_OK;
}

static enum err judge_generation(struct step *step, const struct node *node,
                                 const Coord__V1__Condition *condition)
{
    if (condition->content_generation != 0 &&
        condition->content_generation != node->content_generation)
        return step_refuse(step, ERR_BAD_GENERATION, "content_generation: is another");
    return ERR_OK;
}

/* A put of a name that is not there, with leave to make it. */
static enum err put_new(struct step *step, const Coord__V1__Put *c,
                        const Coord__V1__Condition *condition)
{
    if (condition->content_generation != 0)
        return step_refuse(step, ERR_BAD_GENERATION, "content_generation: there is no node");
    struct slice rest;
    struct node *deepest = node_deepest(step->state, slice_of_string(c->path), &rest);
    enum err e = judge_place(step, deepest, rest, c->parents);
    if (e == ERR_OK)
        e = judge_room(step, deepest, c->path, rest, c->content.len);
    if (e != ERR_OK)
        return e;
    make(step, deepest, c->path, rest, NULL, content_of(c->content), false);
    return ERR_OK;
}

/* Such a put leaves the node transient: it may set or clear the value of a leader. */
static bool is_for_its_lock(const struct step *step, const struct node *node,
                            const Coord__V1__Put *c)
{
    if (node->lock == NULL)
        return false;
    bool found = node->content != NULL || c->content.len > 0;
    struct claim_walk walk = claim_walk_of(node->lock, CLAIMS_HELD);
    for (const struct claim *holder; !found && (holder = claim_walk_next(&walk)) != NULL;)
        found = holder->session == step->session;
    return found;
}

static enum err command_put(struct step *step, const Coord__V1__Put *c)
{
    const Coord__V1__Condition *condition = c->condition == NULL ? &no_condition : c->condition;
    enum err e = step_guard(step, condition->sequencer);
    if (e != ERR_OK)
        return e;
    struct node *node;
    e = step_find(step, c->path, condition->instance, &node);
    if (e == ERR_NO_NODE && c->create)
        return put_new(step, c, condition);
    if (e == ERR_OK)
        e = judge_generation(step, node, condition);
    if (e == ERR_OK && has_path_quotas(step->state))
        e = quota_judge(step, c->path, 0,
                        (int64_t)c->content.len - (int64_t)node_content(node).length);
    if (e != ERR_OK)
        return e;
    if (node->transient && !is_for_its_lock(step, node, c))
        pin(step, node);
    node_set_content(step->state, node, content_of(c->content), step_revision(step));
    step->stat = step_event(step, STATE_EVENT_CONTENT, slice_of_string(c->path), node);
    return ERR_OK;
}

/* A lock forbids deletion, but to the handle that alone holds it, with nobody in
 * line: whoever waits was promised an answer. */
static enum err judge_lock(struct step *step, const struct node *node, uint64_t handle,
                           struct claim **ret_own)
{
    *ret_own = NULL;
    if (node->lock == NULL)
        return ERR_OK;
    struct claim *own = step->session == NULL ? NULL : claim_of_handle(step->session, handle);
    if (own == NULL || own->lock != node->lock || !claim_is_held(own))
        return step_refuse(step, ERR_LOCK_HELD, "path: the node is locked");
    if (node->lock->holders_count > 1 || node->lock->waiters_count > 0)
        return step_refuse(step, ERR_LOCK_HELD, "path: others hold or wait for the lock");
    if (node->lock->delay != NULL)
        return step_refuse(step, ERR_LOCK_HELD, "path: the lock waits out its delay");
    *ret_own = own;
    return ERR_OK;
}

static enum err command_delete(struct step *step, const Coord__V1__Delete *c)
{
    const Coord__V1__Condition *condition = c->condition == NULL ? &no_condition : c->condition;
    enum err e = step_guard(step, condition->sequencer);
    if (e != ERR_OK)
        return e;
    struct node *node;
    struct claim *own;
    e = step_find(step, c->path, condition->instance, &node);
    if (e == ERR_OK)
        e = judge_generation(step, node, condition);
    if (e == ERR_OK && node->children.count > 0)
        e = step_refuse(step, ERR_NOT_EMPTY, "path: the node has children");
    if (e == ERR_OK)
        e = judge_lock(step, node, c->handle, &own);
    if (e != ERR_OK)
        return e;
    if (own != NULL) {
        versions_grant_ends(step->state, own, step_revision(step));
        lock_leave(step->state, own);
        lock_settled(step->state, node->lock);
    }
    node_remove(step->state, node, step_revision(step));
    step_event(step, STATE_EVENT_DELETED, slice_of_string(c->path), NULL);
    step->out->events[step->out->events_count - 1].was_free = own == NULL;
    return ERR_OK;
}

/* ---- checks ---- */

static enum err check_condition(const Coord__V1__Condition *condition, const struct checking *k)
{
    if (condition == NULL)
        return ERR_OK;
    if (has_unknown(&condition->base))
        return no(k, ERR_UNSUPPORTED, "condition: has an unknown field");
    return check_sequencer(condition->sequencer, k);
}

/* Judged with its suffix: "/queue/" will do, for a name that is nothing else. */
static enum err check_sequential(const char *path, const struct checking *k)
{
    char name[LIMIT_PATH_BYTES + COMMAND_SUFFIX_BYTES];
    struct slice given = slice_of_string(path);
    if (given.length == 0)
        return no(k, ERR_INVALID, "path: empty");
    if (given.length > LIMIT_PATH_BYTES)
        return no(k, ERR_TOO_LARGE, "path: too long");
    memcpy(name, given.data, given.length);
    memset(name + given.length, '0', COMMAND_SUFFIX_BYTES);
    return path_check(slice_of(name, given.length + COMMAND_SUFFIX_BYTES), k->limits,
                      &k->refusal->why);
}

static enum err check_create(const Coord__V1__Create *c, const struct checking *k)
{
    if (k->command->session == 0 && c->ephemeral)
        return no(k, ERR_INVALID, "ephemeral: needs a session");
    enum err e = c->sequential ? check_sequential(c->path, k) : check_path(c->path, k);
    if (e == ERR_OK)
        e = check_content(c->content, k);
    return e == ERR_OK ? check_sequencer(c->sequencer, k) : e;
}

static enum err check_put(const Coord__V1__Put *c, const struct checking *k)
{
    enum err e = check_path(c->path, k);
    if (e == ERR_OK)
        e = check_content(c->content, k);
    return e == ERR_OK ? check_condition(c->condition, k) : e;
}

static enum err check_delete(const Coord__V1__Delete *c, const struct checking *k)
{
    enum err e = path_check(slice_of_string(c->path), zk_limits_of(k->command), &k->refusal->why);
    if (e != ERR_OK)
        return e;
    if (path_is_root(slice_of_string(c->path)))
        return no(k, ERR_INVALID, "path: the root cannot be deleted");
    return check_condition(c->condition, k);
}

/* ---- rights ---- */

/* A sequential name never has a list of its own, so its parent decides. */
static enum err may_create(struct step *step, const Coord__V1__Create *c)
{
    struct slice path = slice_of_string(c->path);
    return need_at(step, c->sequential && !path_is_root(path) ? path_parent(path) : path,
                   c->ephemeral || c->content.len > 0 ? ACL_WRITE : ACL_LOCK);
}

static enum err may_put(struct step *step, const Coord__V1__Put *c)
{
    return need(step, c->path, ACL_WRITE);
}

static enum err may_delete(struct step *step, const Coord__V1__Delete *c)
{
    return need(step, c->path, ACL_WRITE);
}

/* ---- write sets ---- */

/* A child of `parent` is made, if it is missing. With `parents`, so are the nodes on the way. */
static void touch_parents(const struct touching *t, struct slice parent, bool child_missing,
                          bool parents)
{
    struct slice rest;
    (void)node_deepest(t->state, parent, &rest);
    /* The deepest that exists gets a child, and what is below it is made. */
    size_t changed_from = rest.length == 0 ? parent.length : parent.length - rest.length;
    if (changed_from == 0)
        changed_from = 1;
    touch(t, parent, child_missing);
    while (parents && !path_is_root(parent)) {
        parent = path_parent(parent);
        touch(t, parent, rest.length > 0 && parent.length >= changed_from);
    }
}

void touch_made(const struct touching *t, struct slice path, bool parents, bool now)
{
    touch(t, path, now);
    if (!path_is_root(path))
        touch_parents(t, path_parent(path), node_find(t->state, path) == NULL, parents);
}

/* Its name is not known yet; it ends in COMMAND_SUFFIX_BYTES digits. */
static void touch_sequential(const struct touching *t, struct slice path, bool parents)
{
    touch_parents(t, path_is_root(path) ? path : path_parent(path), true, parents);
}

static void touch_create(const struct touching *t, const Coord__V1__Create *c)
{
    struct slice path = slice_of_string(c->path);
    if (c->sequential)
        touch_sequential(t, path, c->parents);
    else
        touch_made(t, path, c->parents, true);
}

static void touch_put(const struct touching *t, const Coord__V1__Put *c)
{
    struct slice path = slice_of_string(c->path);
    if (c->create)
        touch_made(t, path, c->parents, true);
    else
        touch(t, path, true);
}

static void touch_delete(const struct touching *t, const Coord__V1__Delete *c)
{
    touch_removed(t, slice_of_string(c->path));
}

/* ---- weights ---- */

enum { PARENTS_FREE = 4 }; /* a path this deep counts as one node */

uint64_t weight_of_parents(const char *path)
{
    uint64_t levels = 0;
    for (; *path != '\0'; path++)
        levels += *path == '/';
    return levels > PARENTS_FREE ? levels - PARENTS_FREE : 0;
}

static uint64_t weigh_create(const struct weighing *w, const Coord__V1__Create *c)
{
    (void)w;
    return c->parents ? weight_of_parents(c->path) : 0;
}

static uint64_t weigh_put(const struct weighing *w, const Coord__V1__Put *c)
{
    (void)w;
    return c->parents ? weight_of_parents(c->path) : 0;
}

COMMAND(create, Create, check_create, may_create, touch_create, weigh_create, command_create, 1,
        SESSION_OPTIONAL, KILLED_REFUSED, FULL_REFUSED, QUEUE_NORMAL, ENDS_NOTHING, RATE_COUNTED,
        AUDITED_AS_WRITE, NOT_STAMPED);

COMMAND(put, Put, check_put, may_put, touch_put, weigh_put, command_put, 1, SESSION_OPTIONAL,
        KILLED_REFUSED, FULL_REFUSED, QUEUE_NORMAL, ENDS_NOTHING, RATE_COUNTED, AUDITED_AS_WRITE,
        NOT_STAMPED);

COMMAND(delete_, Delete, check_delete, may_delete, touch_delete, weigh_nothing, command_delete, 1,
        SESSION_OPTIONAL, KILLED_REFUSED, FULL_ALLOWED, QUEUE_NORMAL, ENDS_GRANTS, RATE_COUNTED,
        AUDITED_AS_WRITE, NOT_STAMPED);
