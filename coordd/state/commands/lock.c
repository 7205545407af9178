/* lock.c - acquire, release, cancel, and the end of a delay.
 *
 * An Acquire that finds the lock free is an Acquire that waits, and is let in at
 * once: one way of granting. Releasing a lock and granting it to the next is one
 * command and one revision: nobody ever sees it free in between, so the event is
 * LOCK_HELD. */
#include "coordd/state/lock.h"
#include "coordd/state/commands/family.h"
#include "coordd/state/leader.h"
#include "coordd/state/node.h"
#include "coordd/state/semaphore.h"
#include "coordd/state/session.h"
#include "coordd/state/transient.h"
#include "libcoord/base/check.h"

/* Grants what can be granted, from the front. Tells whether anybody was let in. */
static bool let_in(struct step *step, struct lock *lock, bool *content_changed)
{
    bool granted = false;
    struct claim *next;
    while ((next = lock_next(step->state, lock)) != NULL) {
        *content_changed |= next->sets_content;
        lock_grant(step->state, next, step_revision(step));
        step_answer_claim(step, next, ERR_OK);
        granted = true;
    }
    return granted;
}

static void tell(struct step *step, const struct node *node, bool resigned, bool elected)
{
    char buffer[LIMIT_PATH_BYTES + 1];
    struct slice path = node_path(node, buffer);
    bool held = node->lock != NULL && node->lock->holders_count > 0;
    if (resigned || elected)
        step_event(step, STATE_EVENT_CONTENT, path, node);
    step_event(step, held ? STATE_EVENT_LOCK_HELD : STATE_EVENT_LOCK_FREE, path, node);
    bool emptied = resigned || node->instance == step->state->revision;
    step->out->events[step->out->events_count - 1].not_elected = held && emptied && !elected;
}

void command_settle_lock(struct step *step, struct lock *lock, bool content_changed)
{
    struct node *node = lock->node;
    bool changed = lock->vacated, elected = false;
    content_changed |= lock->emptied;
    if (changed)
        node_lock_changed(step->state, node, step_revision(step));
    changed |= let_in(step, lock, &elected);
    lock_settled(step->state, lock);
    if (transient_is_spent(node))
        step_remove_node(step, node, !changed);
    else if (changed)
        tell(step, node, content_changed, elected);
}

static enum err judge_free(struct step *step, const struct node *node)
{
    if (node->lock->delay != NULL)
        return step_refuse(step, ERR_LOCK_HELD, "path: the lock waits out its delay");
    return step_refuse(step, ERR_LOCK_HELD, "path: the lock is held");
}

static bool makes_node(const Coord__V1__Acquire *c)
{
    return c->transient || c->permits != 0;
}

static bool stops(const struct step *step, const Coord__V1__Acquire *c)
{
    return step->command->level >= STATE_STOPS_LEVEL && c->permits == 0;
}

static bool overtakes(const struct step *step, const Coord__V1__Acquire *c)
{
    return step->command->level >= STATE_OVERTAKES_LEVEL && c->permits == 0;
}

static bool drains(const struct step *step, const Coord__V1__Acquire *c)
{
    return step->command->awaits_permits && stops(step, c);
}

static bool caller_has(const struct step *step, const char *path, enum acl_right right)
{
    return acl_allows(step->state, step->command->principal, slice_of_string(path), right);
}

/* ERR_LOCK_HELD: it would have to wait. */
static enum err judge_turn(struct step *step, const Coord__V1__Acquire *c, const struct node *node)
{
    if (c->permits != 0)
        return semaphore_judge(step, c, node);
    if (node != NULL && drains(step, c) && lock_has_permits_taken(step->state, node))
        return step_refuse_for(step, ERR_LOCK_HELD, REASON_PERMIT_HELD,
                               "path: a permit of its semaphore is held");
    if (node == NULL || lock_is_free_for(node, c->mode, stops(step, c), overtakes(step, c)))
        return ERR_OK;
    return judge_free(step, node);
}

/* node NULL: it is to be created. */
static enum err judge_acquire(struct step *step, const Coord__V1__Acquire *c,
                              const struct node *node)
{
    const struct session *session = step->session;
    const struct limits *limits = &step->state->limits;
    if (node != NULL && node->ephemeral != NULL && node->ephemeral->owner != session)
        return step_refuse(step, ERR_EPHEMERAL, "path: another session's ephemeral node");
    if (claim_of_handle(session, c->handle) != NULL)
        return step_refuse(step, ERR_INVALID, "handle: holds or waits for a lock already");
    enum err e = judge_turn(step, c, node);
    bool is_free = e == ERR_OK;
    if (!is_free && (e != ERR_LOCK_HELD || !c->wait))
        return e;
    if (session->locks_count + session->waits_count >= limits->session_locks)
        return step_refuse(step, ERR_QUOTA, "session: holds or waits for too many locks");
    if (!is_free && session->waits_count >= limits->session_waits)
        return step_refuse(step, ERR_QUOTA, "session: waits for too many locks");
    if (!is_free && quota_judge_wait(step) != ERR_OK)
        return ERR_QUOTA;
    bool sets_content = c->on_grant_case == COORD__V1__ACQUIRE__ON_GRANT_CONTENT;
    if (node == NULL)
        return command_judge_node(step, c->path, sets_content ? c->content.len : 0);
    if (!has_path_quotas(step->state) || !sets_content)
        return ERR_OK;
    size_t replaced = is_free ? node_content(node).length : 0;
    return quota_judge(step, c->path, 0, (int64_t)c->content.len - (int64_t)replaced);
}

/* An empty node may mean something, so this takes the right to delete it. */
static bool may_turn_transient(const struct step *step, const char *path, const struct node *node)
{
    return !node->transient && node->parent != NULL && node->ephemeral == NULL &&
           caller_has(step, path, ACL_WRITE);
}

static enum err command_acquire(struct step *step, const Coord__V1__Acquire *c)
{
    struct node *node = NULL;
    enum err e = step_find(step, c->path, c->instance, &node);
    /* Also for a missing node, which the client would create next. */
    if (e == ERR_OK ? node->znode != NULL
                    : e == ERR_NO_NODE && zk_covers(step->state, slice_of_string(c->path)))
        e = step_refuse(step, ERR_UNSUPPORTED, "path: a node of a ZooKeeper tree cannot be locked");
    if (e == ERR_OK || (e == ERR_NO_NODE && (makes_node(c) || step->command->creates_node)))
        e = judge_acquire(step, c, node);
    if (e != ERR_OK)
        return e;

    if (node == NULL)
        node = command_make_node(step, c->path, c->transient);
    else if (c->transient && may_turn_transient(step, c->path, node)) {
        node_give_past(step->state, node);
        node_set_transient(step->state, node, true);
    }
    struct claim_terms terms = {.handle = c->handle,
                                .seq = step->command->seq,
                                .mode = c->mode,
                                .lock_delay_ms = c->lock_delay_ms,
                                .permits = c->permits,
                                .stops = stops(step, c),
                                .drains = drains(step, c)};
    if (c->on_grant_case == COORD__V1__ACQUIRE__ON_GRANT_CONTENT) {
        terms.sets_content = true;
        terms.resigns = step->command->level >= STATE_OVERTAKES_LEVEL;
        terms.content = slice_of(c->content.data, c->content.len);
    }
    const struct claim *passed = overtakes(step, c) ? lock_first_in_turn(node->lock) : NULL;
    struct claim *claim = lock_join(step->state, node, step->session, &terms);
    if (passed != NULL)
        lock_overtake(step->state, claim, passed);
    step->answered = true; /* by the grant, now or later */
    command_settle_lock(step, node->lock, false);
    return ERR_OK;
}

/* Below STATE_VALUES_END_LEVEL, only a revoked leader of a transient node loses its value. */
static bool value_ends_with(const struct step *step, const struct claim *claim)
{
    return leader_has_value(claim) &&
           (step->command->level >= STATE_VALUES_END_LEVEL ||
            (claim->revoked && claim->resigns && claim->lock->node->transient));
}

static void end_claim(struct step *step, struct claim *claim, bool clear_content)
{
    if (claim_is_held(claim))
        versions_grant_ends(step->state, claim, step_revision(step));
    if (value_ends_with(step, claim))
        leader_clear_value(step->state, claim, step_revision(step));
    else if (clear_content)
        node_set_content(step->state, claim->lock->node, slice_of(NULL, 0), step_revision(step));
    CHECK(step->command->level < STATE_VALUES_END_LEVEL || !leader_has_value(claim)); /* LV1 */
    lock_leave(step->state, claim);
}

static void give_back(struct step *step, struct claim *claim, bool clear_content)
{
    struct lock *lock = claim->lock;
    CHECK(claim_is_held(claim));
    end_claim(step, claim, clear_content);
    command_settle_lock(step, lock, clear_content);
}

/* Idempotent: what is not held answers NOT_HELD, whether it was released before,
 * is still in line, or its node is gone; the caller has what it wanted.
 * A release needs no right, so it must not reveal or write what the lists deny. */
static enum err command_release(struct step *step, const Coord__V1__Release *c)
{
    struct node *node = NULL;
    enum err e = step_find(step, c->path, c->instance, &node);
    if (e == ERR_INSTANCE_GONE && caller_has(step, c->path, ACL_READ))
        return e;
    struct claim *claim = claim_of_handle(step->session, c->handle);
    if (e != ERR_OK || claim == NULL || claim->lock != node->lock || !claim_is_held(claim))
        return step_refuse(step, ERR_NOT_HELD, "handle: does not hold this lock");
    give_back(step, claim, c->clear_content && caller_has(step, c->path, ACL_WRITE));
    return ERR_OK;
}

/* OK means: this Acquire holds nothing and never will. If it was never applied
 * that follows from its number, which the cancel's own has passed. */
static enum err command_cancel(struct step *step, const Coord__V1__Cancel *c)
{
    struct claim *claim = claim_of_seq(step->session, c->acquire_seq);
    if (claim == NULL)
        return ERR_OK;
    if (claim_is_held(claim)) {
        give_back(step, claim, false);
        return ERR_OK;
    }
    struct lock *lock = claim->lock;
    step_answer_claim(step, claim, step_refuse(step, ERR_CANCELLED, "acquire: cancelled"));
    lock_leave(step->state, claim);
    /* Those behind it may share what it did not want to. */
    command_settle_lock(step, lock, false);
    return ERR_OK;
}

static void begin_delay(struct step *step, const struct claim *claim)
{
    if (claim_is_held(claim) && claim->lock_delay_ms > 0)
        lock_begin_delay(step->state, claim->lock, claim->lock_delay_ms, step_revision(step));
}

/* The lock of an ephemeral node has no delay, because only its owner can take it. */
void command_expire_grant(struct step *step, struct claim *holder)
{
    if (holder->lock->node->ephemeral == NULL)
        begin_delay(step, holder);
    give_back(step, holder, false);
}

/* Takes a claim out; its lock is gathered in `left`, to be settled when all are. */
static void leave(struct step *step, struct claim *claim, bool died, struct list *left)
{
    struct lock *lock = claim->lock;
    if (died)
        begin_delay(step, claim);
    end_claim(step, claim, false);
    if (list_empty(&lock->left))
        list_append(left, &lock->left);
}

enum leaving { LEAVE_LINES, LEAVE_ALL, LEAVE_ALL_DEAD };

static void leave_locks(struct step *step, struct session *session, enum leaving how)
{
    struct list left, *first;
    struct avl_node *next;
    list_init(&left);
    for (struct avl_node *a = avl_first(&session->claims_by_seq); a != NULL; a = next) {
        next = avl_next(a);
        struct claim *claim = container_of(a, struct claim, by_seq);
        if (how != LEAVE_LINES || !claim_is_held(claim))
            leave(step, claim, how == LEAVE_ALL_DEAD, &left);
    }
    while ((first = list_first(&left)) != NULL) {
        list_remove(first);
        command_settle_lock(step, container_of(first, struct lock, left), false);
    }
}

void command_leave_lines(struct step *step, struct session *session)
{
    leave_locks(step, session, LEAVE_LINES);
}

void command_leave_locks(struct step *step, struct session *session, bool died)
{
    leave_locks(step, session, died ? LEAVE_ALL_DEAD : LEAVE_ALL);
}

static enum err command_end_lock_delay(struct step *step, const Coord__V1__EndLockDelay *c)
{
    struct state *s = step->state;
    if (c->ballot < s->leader_ballot)
        return step_refuse(step, ERR_NOT_LEADER, "ballot: of an earlier leader");
    struct node *node;
    enum err e = step_find(step, c->path, c->instance, &node);
    if (e != ERR_OK)
        return e;
    struct lock *lock = node->lock;
    if (lock == NULL || lock->delay == NULL || lock->delay->generation != c->generation)
        return step_refuse(step, ERR_BAD_GENERATION, "generation: no such delay");
    lock_end_delay(s, lock);
    lock->vacated = true; /* so that who watches hears of it, whoever gets it */
    command_settle_lock(step, lock, false);
    return ERR_OK;
}

/* ---- checks ---- */

static enum err check_acquire(const Coord__V1__Acquire *c, const struct checking *k)
{
    if (c->handle == 0)
        return no(k, ERR_INVALID, "handle: 0");
    if (c->mode != COORD__V1__LOCK_MODE__LOCK_SHARED &&
        c->mode != COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE)
        return no(k, ERR_INVALID, "mode: neither shared nor exclusive");
    if (c->lock_delay_ms > k->limits->lock_delay_ms)
        return no(k, ERR_INVALID, "lock_delay_ms: too long");
    if (c->on_grant_case == COORD__V1__ACQUIRE__ON_GRANT_CONTENT) {
        if (c->mode != COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE)
            return no(k, ERR_INVALID, "content: set only by who is alone");
        enum err e = check_content(c->content, k);
        if (e != ERR_OK)
            return e;
    }
    enum err e = check_path(c->path, k);
    return e == ERR_OK && c->permits != 0 ? semaphore_check(c, k) : e;
}

static enum err check_release(const Coord__V1__Release *c, const struct checking *k)
{
    if (c->handle == 0)
        return no(k, ERR_INVALID, "handle: 0");
    return check_path(c->path, k);
}

static enum err check_cancel(const Coord__V1__Cancel *c, const struct checking *k)
{
    /* What comes later could not be kept from being applied. */
    if (c->acquire_seq == 0 || c->acquire_seq >= k->command->seq)
        return no(k, ERR_INVALID, "acquire_seq: not below the seq of the cancel");
    return ERR_OK;
}

static enum err check_end_delay(const Coord__V1__EndLockDelay *c, const struct checking *k)
{
    if (c->instance == 0)
        return no(k, ERR_INVALID, "instance: 0");
    return check_path(c->path, k);
}

/* ---- rights ---- */

static enum err may_acquire(struct step *step, const Coord__V1__Acquire *c)
{
    bool writes = c->on_grant_case == COORD__V1__ACQUIRE__ON_GRANT_CONTENT;
    enum err e = need(step, c->path, writes ? ACL_WRITE : ACL_LOCK);
    return e == ERR_OK && c->permits != 0 ? semaphore_authorize(step, c) : e;
}

/* ---- write sets ---- */

static bool follows_locks_already(const struct state *s, const Coord__V1__Acquire *c)
{
    const struct node *node = node_find(s, slice_of_string(c->path));
    return node != NULL && (c->transient ? node->transient : semaphore_has_permits(node));
}

/* It sets the content now or with a later grant. It also names the nodes for which it makes
 * state_follows_locks true. */
static void touch_acquire(const struct touching *t, const Coord__V1__Acquire *c)
{
    struct slice path = slice_of_string(c->path);
    if (c->on_grant_case == COORD__V1__ACQUIRE__ON_GRANT_CONTENT)
        touch(t, path, true);
    if (!makes_node(c) && t->creates_node)
        touch_made(t, path, true, node_find(t->state, path) == NULL);
    if (!makes_node(c))
        return;
    bool now = !follows_locks_already(t->state, c);
    touch_made(t, path, true, now);
    if (c->transient && now)
        touch_removed(t, path);
}

static void touch_release(const struct touching *t, const Coord__V1__Release *c)
{
    touch_lock(t, slice_of_string(c->path), c->clear_content);
}

static void touch_cancel(struct touching *t, const Coord__V1__Cancel *c)
{
    const struct session *session = sessions_find(t->state, t->session);
    const struct claim *claim = session == NULL ? NULL : claim_of_seq(session, c->acquire_seq);
    t->complete = false;
    if (claim != NULL)
        touch_claim(t, claim);
}

static void touch_end_delay(const struct touching *t, const Coord__V1__EndLockDelay *c)
{
    touch_lock(t, slice_of_string(c->path), false);
}

/* ---- weights ---- */

static uint64_t weigh_acquire(const struct weighing *w, const Coord__V1__Acquire *c)
{
    if (c->permits != 0)
        return weight_of_parents(c->path) + c->permits / SEMAPHORE_LOOKS_PER_RECORD;
    uint64_t weight = c->transient || w->creates_node ? weight_of_parents(c->path) : 0;
    if (weight == 0 && w->state->applicants_count == 0)
        return 0;
    const struct node *node = node_find(w->state, slice_of_string(c->path));
    if (node != NULL && lock_first_in_turn(node->lock) != NULL)
        return node->lock->waiters_count; /* a stop moves them */
    return node == NULL || c->transient ? weight : 0;
}

static uint64_t weigh_release(const struct weighing *w, const Coord__V1__Release *c)
{
    return weight_of_leaving(w->state, c->path);
}

static uint64_t weigh_end_delay(const struct weighing *w, const Coord__V1__EndLockDelay *c)
{
    return 1 + weight_of_leaving(w->state, c->path);
}

COMMAND(acquire, Acquire, check_acquire, may_acquire, touch_acquire, weigh_acquire, command_acquire,
        1, SESSION_REQUIRED, KILLED_REFUSED, FULL_REFUSED, QUEUE_NORMAL, ENDS_NOTHING, RATE_COUNTED,
        AUDITED_AS_WRITE, NOT_STAMPED);

COMMAND(release, Release, check_release, may_always, touch_release, weigh_release, command_release,
        1, SESSION_REQUIRED, KILLED_ALLOWED, FULL_ALLOWED, QUEUE_RESERVE, ENDS_GRANTS, RATE_EXEMPT,
        AUDITED_AS_WRITE, 7);

COMMAND(cancel, Cancel, check_cancel, may_always, touch_cancel, weigh_nothing, command_cancel, 1,
        SESSION_REQUIRED, KILLED_ALLOWED, FULL_ALLOWED, QUEUE_RESERVE, ENDS_GRANTS, RATE_EXEMPT,
        AUDITED_AS_WRITE, 7);

COMMAND(end_lock_delay, EndLockDelay, check_end_delay, may_always, touch_end_delay, weigh_end_delay,
        command_end_lock_delay, 1, SESSION_FORBIDDEN, KILLED_REFUSED, FULL_ALLOWED, QUEUE_RESERVE,
        ENDS_NOTHING, RATE_COUNTED, AUDITED_AS_WRITE, NOT_STAMPED);
