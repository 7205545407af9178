/* then.c - see then.h. */
#include "coordd/state/past/then.h"
#include "coordd/state/machine.h"
#include "coordd/state/node.h"
#include "coordd/state/path.h"

/* ---- moments ---- */

static enum err refuse(struct past_reading *r, enum err e, const char *why)
{
    r->why = why;
    return e;
}

static enum err judge_lapses(struct past_reading *r, const Coord__V1__Moment *m)
{
    const struct versions *v = &r->state->versions;
    for (const struct lapse *l = v->lapses; l < v->lapses + v->lapses_count; l++) {
        bool is_inside = m->revision != 0 ? m->revision >= l->from && m->revision <= l->to
                                          : m->time_ms >= l->from_ms && m->time_ms <= l->to_ms;
        if (is_inside && l->from != 0)
            return refuse(r, ERR_FORGOTTEN,
                          "that moment was lost when the cell was restored from an earlier state");
        if (is_inside)
            return refuse(r, ERR_FORGOTTEN,
                          "the cell's clock was wrong at that time; name a revision instead");
    }
    return ERR_OK;
}

static struct moment at_time(const struct state *s, uint64_t time_ms)
{
    const struct version *after = version_above_time(&s->versions, time_ms);
    const struct version *before = version_before(&s->versions, after);
    struct moment m = {s->versions.since, s->revision, time_ms};
    if (before != NULL && before->facts.revision > m.low)
        m.low = before->facts.revision;
    if (after != NULL)
        m.high = after->facts.revision;
    return m;
}

enum err moment_find(struct past_reading *r, const Coord__V1__Moment *asked,
                     struct moment *ret_moment)
{
    const struct state *s = r->state;
    if (asked == NULL || (asked->revision == 0) == (asked->time_ms == 0))
        return refuse(r, ERR_INVALID, "moment: needs either a revision or a time");
    if (asked->revision > s->revision)
        return refuse(r, ERR_INVALID, "moment: the cell has not reached that revision");
    if (!versions_are_on(&s->versions))
        return refuse(r, ERR_FORGOTTEN, "the history is off; see `coordctl history-limit`");
    if (asked->revision != 0 ? asked->revision < s->versions.since
                             : asked->time_ms < s->versions.since_ms)
        return refuse(r, ERR_FORGOTTEN,
                      "the history begins after that moment; `coordctl history-limit` shows when");
    enum err e = judge_lapses(r, asked);
    if (e != ERR_OK)
        return e;

    if (asked->revision != 0)
        *ret_moment = (struct moment){asked->revision, asked->revision, 0};
    else if (asked->time_ms >= s->time_ms)
        *ret_moment = (struct moment){s->revision, s->revision, 0};
    else
        *ret_moment = at_time(s, asked->time_ms);
    return ERR_OK;
}

/* True if something had certainly happened by the moment. `time_ms` may be too late. */
static bool was_before(struct moment m, uint64_t revision, uint64_t time_ms)
{
    return revision <= m.low || (m.time_ms != 0 && time_ms <= m.time_ms);
}

/* ---- one path ---- */

/* The facts of a node that decide what is known of it. */
struct life {
    uint64_t instance, created_ms, content_generation, modified_ms;
    struct hole hole;
};

static bool had_value(struct moment m, struct life l)
{
    return was_before(m, l.content_generation,
                      l.content_generation == l.instance ? l.created_ms : l.modified_ms);
}

static bool had_no_other_children(struct moment m, struct life l)
{
    return was_before(m, l.hole.to, l.modified_ms) || l.hole.from > m.high;
}

/* True if the node or one of its descendants is part of the past. */
static bool holds_past(struct past_reading *r, const struct node *node)
{
    uint32_t left = subtree_of(r->state, node)->nodes;
    for (; !node_has_past(node) && node->znode == NULL; node = node_next(node), r->steps++) {
        if (left-- == 0)
            return false;
    }
    return true;
}

static void look_at_node(struct past_reading *r, const struct node *node, struct moment m,
                         struct then *then)
{
    const struct life l = {node->instance, node->created_ms, node->content_generation,
                           node->modified_ms, subtree_of(r->state, node)->hole};
    if (!was_before(m, l.instance, l.created_ms) || !holds_past(r, node))
        return;
    if (!then->existed)
        *then = (struct then){.existed = true, .has_value = node->znode == NULL && had_value(m, l)};
    then->has_children = node->znode == NULL && had_no_other_children(m, l);
}

/* The walk goes back in time, so the last entry that it takes is the first after the moment. */
struct then then_look(struct past_reading *r, const struct node *node, const struct trail *t,
                      struct moment m)
{
    struct then then = {0};
    bool was_deleted = false;
    for (const struct version *v = t == NULL ? NULL : t->newest;
         v != NULL && v->facts.revision > m.low; v = v->older, r->steps++) {
        const struct version_facts *f = &v->facts;
        const struct life l = {f->node.instance, f->node.created_ms, f->from, f->from_ms,
                               f->node.hole};
        if (!version_replaced_content(v) || !was_before(m, l.instance, l.created_ms))
            continue;
        then.existed = true;
        then.source = v;
        then.has_value = had_value(m, l); /* HI8 */
        if (f->kind == VERSION_DELETED) {
            then.has_children = had_no_other_children(m, l);
            was_deleted = true;
        }
    }
    if (node != NULL && !was_deleted)
        look_at_node(r, node, m, &then);
    return then;
}

/* The absence is certain if the nearest folder that existed has no hole at the moment. */
bool then_was_absent(struct past_reading *r, struct slice path, struct moment m)
{
    struct then then = {0};
    while (!then.existed && !path_is_root(path)) {
        path = path_parent(path);
        then = then_look(r, node_find(r->state, path), trails_find(&r->state->versions, path), m);
    }
    return then.has_children;
}
