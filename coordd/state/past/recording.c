/* recording.c - decides which changes get an entry, and describes them. See versions.h.
 *
 * A run is a series of requests of one session, or of writes to one node, that are less than
 * VERSIONS_PAUSE_MS apart. Beyond the first VERSIONS_RUN_MAX of a run, a change is recorded only if
 * what it replaces has lasted VERSIONS_SETTLED_MS. So a busy program pays only for a few
 * comparisons. */
#include <string.h>

#include "coordd/state/acl.h"
#include "coordd/state/leader.h"
#include "coordd/state/lock.h"
#include "coordd/state/machine.h"
#include "coordd/state/node.h"
#include "coordd/state/past/trails.h"
#include "coordd/state/session.h"
#include "coordd/state/step.h"

/* A change. Its texts are borrowed: the undo log keeps a transaction's old contents alive. */
struct staged {
    struct staged *next;
    struct version_facts facts;
    struct version_texts texts;
    bool only_hole; /* it is a deletion that gets no entry */
};

/* ---- authors and runs ---- */

static bool writes_nodes(const Coord__V1__Command *c)
{
    return c->op_case == COORD__V1__COMMAND__OP_PUT ||
           c->op_case == COORD__V1__COMMAND__OP_CREATE ||
           c->op_case == COORD__V1__COMMAND__OP_DELETE ||
           c->op_case == COORD__V1__COMMAND__OP_TRANSACTION;
}

void versions_begin_command(struct state *s, const struct step *step)
{
    struct versions *v = &s->versions;
    v->step = step;
    if (!versions_are_on(v))
        return;
    if (step->session != NULL)
        run_extend(&step->session->run, v->wall_ms);
    else if (writes_nodes(step->command))
        run_extend(&v->run, v->wall_ms);
}

/* Returns the session that a change is made for, or NULL. */
static const struct session *author_of(const struct versions *v)
{
    return v->leader != NULL ? v->leader : v->step != NULL ? v->step->session : NULL;
}

static bool is_busy(const struct versions *v)
{
    const struct session *by = author_of(v);
    return (by != NULL ? by->run : v->run).count > VERSIONS_RUN_MAX;
}

static bool has_lasted(const struct state *s, uint64_t since_ms, uint64_t duration_ms)
{
    return s->time_ms - since_ms >= duration_ms;
}

/* A node's time also moves with its lock and its children, so its revision is asked too. */
static bool is_settled(const struct state *s, uint64_t revision, uint64_t time_ms)
{
    return revision <= s->versions.settled || has_lasted(s, time_ms, VERSIONS_SETTLED_MS);
}

/* ---- describing a change ---- */

static void set_author(struct staged *c, const struct session *by, const char *principal)
{
    c->texts.principal = slice_of_string(principal);
    c->texts.host = slice_of_string(by == NULL ? "" : by->host);
    c->facts.session = by == NULL ? 0 : by->id;
    c->facts.pid = by == NULL ? 0 : by->pid;
}

static struct staged describe(const struct state *s, enum version_kind kind, struct slice path,
                              uint64_t revision)
{
    const struct versions *v = &s->versions;
    struct staged c = {
        .facts = {.kind = (uint8_t)kind, .revision = revision, .time_ms = s->time_ms},
        .texts.path = path};
    set_author(&c, author_of(v),
               v->leader != NULL ? v->leader->principal
               : v->step != NULL ? v->step->command->principal
                                 : "");
    return c;
}

static void describe_content(struct staged *c, const struct node *node)
{
    c->facts.from = node->content_generation;
    c->facts.from_ms = node->modified_ms;
    c->facts.node.instance = node->instance;
    c->facts.node.created_ms = node->created_ms;
    c->texts.value = node_content(node);
}

static void submit(struct state *s, const struct staged *c)
{
    struct versions *v = &s->versions;
    if (!s->undo.open) {
        version_add(s, &c->facts, &c->texts);
        return;
    }
    struct staged *copy = arena_take(&s->arena, sizeof *copy + c->texts.path.length);
    *copy = *c;
    copy->texts.path.data = memcpy(copy + 1, c->texts.path.data, c->texts.path.length);
    *(v->staged == NULL ? &v->staged : v->staged_end) = copy;
    v->staged_end = &copy->next;
}

/* Holes come last, when the entries of deleted folders are there. */
void versions_keep_staged(struct state *s)
{
    for (const struct staged *c = s->versions.staged; c != NULL; c = c->next)
        if (!c->only_hole)
            version_add(s, &c->facts, &c->texts);
    for (const struct staged *c = s->versions.staged; c != NULL; c = c->next)
        if (c->only_hole)
            versions_leave_hole(s, c->texts.path, &c->facts);
    s->versions.staged = NULL;
}

/* A folder that comes back gets its hole again. */
void versions_drop_staged(struct state *s)
{
    for (const struct staged *c = s->versions.staged; c != NULL; c = c->next) {
        const struct hole *hole = &c->facts.node.hole;
        if (c->facts.kind == VERSION_DELETED && hole->to != 0)
            versions_widen_hole(s, node_find(s, c->texts.path), hole->from, hole->to);
    }
    s->versions.staged = NULL;
}

/* ---- nodes. The functions that are not inlined keep their buffers off the usual path. ---- */

static __attribute__((noinline)) void note_creation(struct state *s, const struct node *node)
{
    char path[STATE_PATH_BYTES_HARD + 1];
    struct staged c = describe(s, VERSION_CREATED, node_path(node, path), node->instance);
    submit(s, &c);
}

void versions_created(struct state *s, const struct node *node)
{
    if (versions_are_on(&s->versions) && node_has_past(node) && !is_busy(&s->versions))
        note_creation(s, node);
}

/* Returns a write's place in the run of its node, from 1. Any other change ends such a run. */
static unsigned place_in_run(const struct state *s, const struct node *node, struct slice path)
{
    bool goes_on = !has_lasted(s, node->modified_ms, VERSIONS_PAUSE_MS) &&
                   node->content_generation == node_modified_revision(node);
    const struct trail *t = goes_on ? trails_find(&s->versions, path) : NULL;
    return t == NULL || t->newest->serial <= s->versions.purged ? 1 : t->newest->facts.run + 1u;
}

/* A new leader holds the lock already when its value replaces the old one. */
static bool has_value_of_leader(const struct node *node)
{
    return leader_has_value_in(node->lock) &&
           !container_of(node->lock->holders.next, struct claim, place)->sets_content;
}

static __attribute__((noinline)) void note_write(struct state *s, const struct node *node,
                                                 uint64_t revision)
{
    char path[STATE_PATH_BYTES_HARD + 1];
    if (node->content_generation == revision || !node_has_past(node))
        return;
    struct staged c = describe(s, VERSION_WRITTEN, node_path(node, path), revision);
    describe_content(&c, node);
    c.facts.flags = (uint8_t)((has_value_of_leader(node) ? VERSION_OF_LEADER : 0) |
                              (s->versions.leader != NULL ? VERSION_BY_ELECTION : 0));
    /* The next leader's value may follow in this revision, and the old one has not written that. */
    if (c.facts.flags == (VERSION_OF_LEADER | VERSION_BY_ELECTION))
        set_author(&c, NULL, "");
    unsigned place = place_in_run(s, node, c.texts.path);
    c.facts.run = (uint8_t)place;
    if (place <= VERSIONS_RUN_MAX)
        submit(s, &c);
}

void versions_writing(struct state *s, const struct node *node, uint64_t revision)
{
    const struct versions *v = &s->versions;
    if (versions_are_on(v) &&
        (!is_busy(v) || is_settled(s, node->content_generation, node->modified_ms) ||
         (v->leader != NULL && has_lasted(s, node->modified_ms, VERSIONS_LONG_GRANT_MS))))
        note_write(s, node, revision);
}

static __attribute__((noinline)) void note_deletion(struct state *s, const struct node *node,
                                                    uint64_t revision, bool only_hole)
{
    char path[STATE_PATH_BYTES_HARD + 1];
    struct staged c = describe(s, VERSION_DELETED, node_path(node, path), revision);
    describe_content(&c, node);
    c.facts.node.hole = subtree_of(s, node)->hole;
    c.only_hole = only_hole;
    submit(s, &c);
}

/* A ZooKeeper tree is not recorded, so the deletion of its root leaves a hole. */
void versions_deleting(struct state *s, struct node *node, uint64_t revision)
{
    struct node *folder = node->parent;
    bool is_tree = node->znode != NULL && folder->znode == NULL;
    if (!(node_has_past(node) || is_tree) || !versions_are_on(&s->versions))
        return;
    if (folder->transient)
        node_give_past(s, folder);
    bool is_wanted =
        !is_tree && (!is_busy(&s->versions) || is_settled(s, node->instance, node->created_ms));
    if (is_wanted || s->undo.open)
        note_deletion(s, node, revision, !is_wanted);
    else
        versions_widen_hole(s, folder, node->instance, revision); /* HI4 */
}

/* ---- locks ---- */

static Coord__V1__PastChange__End end_of(const struct step *step, const struct claim *holder)
{
    if (step == NULL)
        return COORD__V1__PAST_CHANGE__END__RESTORED;
    const Coord__V1__Command *c = step->command;
    if (holder->revoked || c->op_case == COORD__V1__COMMAND__OP_FORCE_UNLOCK)
        return COORD__V1__PAST_CHANGE__END__FORCED;
    if (holder->session->killed || c->op_case == COORD__V1__COMMAND__OP_KILL_SESSION)
        return COORD__V1__PAST_CHANGE__END__KILLED;
    switch (c->op_case) {
    case COORD__V1__COMMAND__OP_EXPIRE_SESSION:
        return c->expire_session->reported_dead ? COORD__V1__PAST_CHANGE__END__DEAD
                                                : COORD__V1__PAST_CHANGE__END__EXPIRED;
    case COORD__V1__COMMAND__OP_EXPIRE_KEPT:
        return COORD__V1__PAST_CHANGE__END__EXPIRED;
    case COORD__V1__COMMAND__OP_END_SESSION:
        return COORD__V1__PAST_CHANGE__END__CLOSED;
    default:
        return COORD__V1__PAST_CHANGE__END__RELEASED;
    }
}

static struct staged describe_grant(const struct state *s, enum version_kind kind,
                                    const struct claim *holder, uint64_t revision)
{
    struct staged c = describe(s, kind, lock_path(holder->lock), revision);
    c.facts.from = holder->generation;
    c.facts.from_ms = holder->since_ms;
    c.facts.grant.holder = holder->session->id;
    c.facts.grant.waited_ms = holder->waited_ms;
    c.facts.flags = holder->mode == COORD__V1__LOCK_MODE__LOCK_SHARED ? VERSION_SHARED : 0;
    c.facts.end = (uint8_t)end_of(s->versions.step, holder);
    return c;
}

/* A grant that was long, or did not end well, is always recorded. A transient lock is the usual
 * lock for each order, so its other grants are recorded only in an election. */
static bool is_notable(const struct state *s, const struct claim *holder)
{
    return end_of(s->versions.step, holder) > COORD__V1__PAST_CHANGE__END__CLOSED ||
           s->time_ms - holder->since_ms + holder->waited_ms >= VERSIONS_LONG_GRANT_MS ||
           (holder->session->run.count <= VERSIONS_RUN_MAX &&
            (!holder->lock->node->transient || leader_has_value(holder)));
}

void versions_grant_ends(struct state *s, const struct claim *holder, uint64_t revision)
{
    const struct node *node = holder->lock->node;
    if (!versions_are_on(&s->versions) || node->ephemeral != NULL || !is_notable(s, holder))
        return;
    struct staged c = describe_grant(s, VERSION_GRANT, holder, revision);
    set_author(&c, holder->session, holder->session->principal);
    if (leader_has_value(holder)) {
        c.facts.flags |= VERSION_OF_LEADER;
        c.texts.value = node_content(node);
    }
    submit(s, &c);
}

void versions_revoking(struct state *s, const struct claim *holder)
{
    if (!versions_are_on(&s->versions) || holder->lock->node->ephemeral != NULL || holder->revoked)
        return;
    struct staged c = describe_grant(s, VERSION_REVOKED, holder, s->revision);
    submit(s, &c);
}

/* ---- access lists, and forgetting ---- */

void versions_listing(struct state *s, struct slice path, const struct acl *old)
{
    if (!versions_are_on(&s->versions))
        return;
    struct buffer list = BUFFER_INIT;
    struct staged c = describe(s, VERSION_LIST, path, s->revision);
    if (old != NULL)
        acl_put_value(old, &list);
    c.texts.value = buffer_slice(&list);
    version_add(s, &c.facts, &c.texts);
    buffer_release(&list);
}

void versions_forgetting(struct state *s, struct slice path, bool subtree)
{
    if (!versions_are_on(&s->versions))
        return;
    struct staged c = describe(s, VERSION_FORGOT, path, s->revision);
    c.facts.flags = subtree ? VERSION_SUBTREE : 0;
    submit(s, &c);
}
