/* past_page.c - a subtree as it was. See reading.h.
 *
 * The walk merges the present nodes, the trails and the access lists in the order of their paths.
 * A list matters because it may open a path below a folder that the reader cannot see. */
#include <stdio.h>
#include <string.h>

#include "coordd/state/acl.h"
#include "coordd/state/machine.h"
#include "coordd/state/node.h"
#include "coordd/state/past/then.h"
#include "coordd/state/path.h"
#include "libcoord/base/check.h"

enum { NAMED_BYTES_MAX = 100 }; /* a refusal names paths until it is this long, and counts others */

struct walk {
    struct past_reading *r;
    const Coord__V1__GetPast *asked;
    struct slice top;
    struct moment moment;
    Coord__V1__PastPage *page;
    /* The next of each kind, or NULL. */
    const struct node *node;
    const struct trail *trail;
    const struct acl *list;
};

/* ---- moving ---- */

static const struct node *node_at_least(const struct state *s, struct slice path)
{
    struct slice name;
    const struct node *node = node_deepest(s, path, &path);
    if (!path_next(&path, &name))
        return node;
    for (; node != NULL; name = node_name(node), node = node->parent) {
        const struct node *next = node_child_above(node, name);
        if (next != NULL)
            return next;
    }
    return NULL;
}

static void seek(struct walk *w, struct slice path)
{
    const struct state *s = w->r->state;
    w->node = node_at_least(s, path);
    w->trail = trails_at_least(&s->versions, path);
    w->list = acl_find(s, path) != NULL ? acl_find(s, path) : acl_above(s, path);
    w->r->steps++;
}

/* Moves behind a subtree. The byte 2 sorts after a slash, and before all that a name may have. */
static void seek_behind(struct walk *w, struct slice top)
{
    uint8_t end[STATE_PATH_BYTES_HARD + 1];
    if (path_is_root(top)) {
        w->node = NULL;
        w->trail = NULL;
        w->list = NULL;
        return;
    }
    memcpy(end, top.data, top.length);
    end[top.length] = 2;
    seek(w, slice_of(end, top.length + 1));
}

/* Moves to the next path that another access list decides than the one that hides `path`. */
static void seek_other_list(struct walk *w, struct slice path)
{
    struct slice hidden = acl_nearest(w->r->state, path)->path;
    const struct acl *next = acl_above(w->r->state, path);
    if (next != NULL && path_within(next->path, hidden))
        seek(w, next->path);
    else
        seek_behind(w, hidden);
}

/* One path, with its present node, its trail and its access list. Each of these may be NULL. */
struct place {
    struct slice path;
    const struct node *node;
    const struct trail *trail;
    const struct acl *list;
};

/* Moves to the next path of the subtree. `buffer` holds STATE_PATH_BYTES_HARD + 1 bytes. */
static bool step(struct walk *w, char *buffer, struct place *ret)
{
    struct place p = {.node = w->node};
    if (w->node != NULL)
        p.path = node_path(w->node, buffer);
    if (w->trail != NULL) {
        int order = p.path.length == 0 ? -1 : path_compare(trail_path(w->trail), p.path);
        if (order <= 0)
            p = (struct place){trail_path(w->trail), order == 0 ? p.node : NULL, w->trail, NULL};
    }
    if (w->list != NULL) {
        int order = p.path.length == 0 ? -1 : path_compare(w->list->path, p.path);
        if (order < 0)
            p = (struct place){.path = w->list->path};
        p.list = order <= 0 ? w->list : NULL;
    }
    if (p.path.length == 0 || !path_within(p.path, w->top))
        return false;
    w->node = p.node != NULL ? node_next(p.node) : w->node;
    w->trail = p.trail != NULL ? trails_next(p.trail) : w->trail;
    w->list = p.list != NULL ? acl_above(w->r->state, p.path) : w->list;
    w->r->steps++;
    *ret = p;
    return true;
}

/* Returns how many levels `path` lies below the top. */
static uint32_t level_of(const struct walk *w, struct slice path)
{
    uint32_t level = 0;
    for (; path.length > w->top.length; path = path_parent(path))
        level++;
    return level;
}

/* ---- showing ---- */

static Coord__V1__PastNode *add_node(struct walk *w, struct slice path)
{
    Coord__V1__PastNode *node = arena_take(w->r->arena, sizeof *node);
    coord__v1__past_node__init(node);
    node->path = past_text(w->r, path);
    return w->page->nodes[w->page->n_nodes++] = node;
}

/* The walk does not see the hole of a folder above the top, or of one that is hidden. */
static void judge_absence(struct walk *w, struct slice path)
{
    if (!then_was_absent(w->r, path, w->moment))
        add_node(w, path)->children_lost = true;
}

static Coord__V1__PastValue *value_of(struct walk *w, const struct place *p, struct then then)
{
    if (!then.has_value)
        return past_no_value(w->r, COORD__V1__PAST_VALUE__STATE__LOST);
    return then.source != NULL ? past_value_of_entry(w->r, then.source)
                               : past_value_of_node(w->r, p->node);
}

/* Adds a path that the principal may read now to the page, if it existed. */
static void show(struct walk *w, const struct place *p, bool with_children)
{
    struct then then = then_look(w->r, p->node, p->trail, w->moment);
    if (!then.existed) {
        if (slice_equal(p->path, w->top) ||
            (p->list != NULL && !past_reads_now(w->r, path_parent(p->path))))
            judge_absence(w, p->path);
        return;
    }
    CHECK(then.source != NULL || p->node != NULL);
    bool is_hidden = then.source != NULL && !past_read_then(w->r, then.source); /* HI9 */
    if (is_hidden && p->node == NULL) {
        w->page->withheld_count++;
        return;
    }
    Coord__V1__PastNode *node = add_node(w, p->path);
    node->value = is_hidden ? past_no_value(w->r, COORD__V1__PAST_VALUE__STATE__HIDDEN)
                            : value_of(w, p, then);
    node->children_lost = with_children && !then.has_children;
    node->transient = then.source == NULL && p->node->transient && !p->node->has_past;
}

/* A cursor must not give a name away, so a page ends only at a path that the reader can list, or
 * whose change it may see. */
static bool may_end_at(struct walk *w, const struct place *p)
{
    return p->node != NULL || p->list != NULL || past_read_then(w->r, p->trail->newest);
}

static void visit(struct walk *w, const struct place *p)
{
    uint32_t level = level_of(w, p->path), depth = w->asked->depth;
    struct slice skipped = p->path;
    for (uint32_t at = level; at > depth; at--)
        skipped = path_parent(skipped);
    if (level <= depth)
        show(w, p, level < depth);
    if (level > depth || (p->node != NULL && p->node->znode != NULL))
        seek_behind(w, skipped);
}

static void fill(struct walk *w)
{
    const struct state *s = w->r->state;
    char buffer[STATE_PATH_BYTES_HARD + 1];
    bool is_first = w->asked->cursor[0] == '\0';
    if (is_first && node_find(s, w->top) == NULL && trails_find(&s->versions, w->top) == NULL &&
        acl_find(s, w->top) == NULL && past_reads_now(w->r, w->top))
        judge_absence(w, w->top);
    seek(w, is_first ? w->top : slice_of_string(w->asked->cursor));
    for (struct place p; step(w, buffer, &p);) {
        if (!past_reads_now(w->r, p.path)) {
            w->page->hidden_count +=
                p.node != NULL || then_look(w->r, NULL, p.trail, w->moment).existed;
            seek_other_list(w, p.path);
        } else if (w->page->n_nodes < PAST_PAGE_NODES_MAX && !past_page_is_full(w->r)) {
            visit(w, &p);
        } else if (may_end_at(w, &p)) {
            w->page->more = true;
            w->page->cursor = past_text(w->r, p.path);
            return;
        } else { /* it has no present node, and the reader could not see its last change */
            w->page->withheld_count += level_of(w, p.path) <= w->asked->depth &&
                                       then_look(w->r, NULL, p.trail, w->moment).existed;
        }
    }
}

/* ---- refusing ---- */

/* Returns the words that go before the path of an incomplete node, or NULL. */
static const char *defect_of(const Coord__V1__PastNode *node, bool of_rights)
{
    Coord__V1__PastValue__State state =
        node->value == NULL ? COORD__V1__PAST_VALUE__STATE__NONE : node->value->state;
    if (of_rights)
        return state == COORD__V1__PAST_VALUE__STATE__HIDDEN ? "" : NULL;
    switch (state) {
    case COORD__V1__PAST_VALUE__STATE__NONE:
        return "the existence of ";
    case COORD__V1__PAST_VALUE__STATE__LOST:
        return "the value of ";
    case COORD__V1__PAST_VALUE__STATE__BLANKED:
        return "the forgotten value of ";
    default:
        return node->children_lost ? "the children of " : NULL;
    }
}

static void put_string(struct buffer *text, const char *string)
{
    buffer_put(text, string, strlen(string));
}

/* Sets r->why to a text that names the incomplete nodes. Returns false if there is none. */
static bool name_defects(struct walk *w, bool of_rights)
{
    struct buffer text = BUFFER_INIT;
    unsigned long long named = 0, others = of_rights ? w->page->withheld_count : 0;
    char rest[48];

    put_string(&text, of_rights ? "the caller could not read at that moment: "
                                : "not kept for that moment: ");
    for (size_t i = 0; i < w->page->n_nodes; i++) {
        const char *defect = defect_of(w->page->nodes[i], of_rights);
        if (defect != NULL && text.length >= NAMED_BYTES_MAX) {
            others++;
        } else if (defect != NULL) {
            put_string(&text, named++ > 0 ? ", " : "");
            put_string(&text, defect);
            put_string(&text, w->page->nodes[i]->path);
        }
    }
    (void)snprintf(rest, sizeof rest, named > 0 ? ", and %llu more" : "%llu of the deleted nodes",
                   others);
    put_string(&text, others > 0 ? rest : "");
    w->r->why = past_text(w->r, buffer_slice(&text));
    buffer_release(&text);
    return named + others > 0;
}

enum err past_page(struct past_reading *r, const Coord__V1__GetPast *asked,
                   Coord__V1__PastPage **ret_page)
{
    struct walk w = {.r = r, .asked = asked, .top = slice_of_string(asked->path)};
    enum err e = moment_find(r, asked->moment, &w.moment);
    if (e != ERR_OK)
        return e;
    r->values_below = asked->values_below;
    w.page = arena_take(r->arena, sizeof *w.page);
    coord__v1__past_page__init(w.page);
    w.page->nodes = arena_take(r->arena, (asked->depth == 0 ? 1 : PAST_PAGE_NODES_MAX) *
                                             sizeof(Coord__V1__PastNode *));
    w.page->moment = past_moment(r, w.moment.time_ms == 0 ? w.moment.low : 0, w.moment.time_ms);
    fill(&w);
    if (!asked->partial && name_defects(&w, true))
        return ERR_PERMISSION;
    if (!asked->partial && name_defects(&w, false)) /* HI8 */
        return ERR_FORGOTTEN;
    *ret_page = w.page;
    return ERR_OK;
}
