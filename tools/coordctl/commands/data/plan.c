/* plan.c - see plan.h.
 *
 * A large source is compared with listings, which take two requests for each parent instead of one
 * for each node. Without --delete, the targets are read one by one if a listing would be mostly of
 * other nodes, or if it hides a child, which may be a target. */
#include "tools/coordctl/commands/data/plan.h"
#include "libcoord/base/path_rule.h"

#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/commands/data/fetch.h"

struct planner {
    struct plan *p;
    struct cell *cell;
    /* The nodes that the source lacks, without contents. The `unwanted` ones stay. */
    struct nodes extra;
    bool lacks_targets; /* the listings may have missed some */
};

void plan_count_skipped(struct plan *p, enum live kind, size_t count)
{
    if (kind == LIVE_NOT)
        return;
    p->skipped.of[kind] += count;
    p->counts[PLAN_SKIP] += count;
}

static bool is_record(const struct item *item)
{
    return live_of(item->value, item->length, TREE_FREE) == LIVE_RECORD;
}

static enum plan_action decide(const struct plan *p, const struct item *item, bool is_parent,
                               const struct item *found)
{
    bool empties_implied = p->folder != NULL && p->deletes && found->lock < TREE_LOCKED;
    if (found->ephemeral)
        return p->skips_existing && !is_parent ? PLAN_SKIP : PLAN_OWNED;
    if ((item->implied && !empties_implied) || item_has_value(item, found->value, found->length))
        return PLAN_UNCHANGED;
    if (p->skips_existing)
        return PLAN_SKIP;
    /* A job that has recorded nothing has left an empty node. */
    return p->overwrites || (found->length == 0 && is_record(item)) ? PLAN_UPDATE : PLAN_CONFLICT;
}

/* Returns why the target must not get the item's content. */
static enum live protection_of(const struct item *item, enum plan_action action,
                               const struct item *found)
{
    if (action == PLAN_OWNED ||
        (action == PLAN_UNCHANGED && (item->length == 0 || is_record(item))))
        return LIVE_NOT;
    if (found->lock >= TREE_LOCKED && is_record(item)) /* the running job writes its own */
        return LIVE_RECORD;
    return live_of(found->value, found->length, found->lock);
}

static void compare(struct plan *p, struct item *item, const struct item *found)
{
    size_t index = (size_t)(item - p->nodes.items);
    bool is_parent = nodes_is_parent(&p->nodes, index);
    item->generation = found->generation;
    item->lock = found->lock;
    enum plan_action action = p->actions[index] = decide(p, item, is_parent, found);
    if (p->skips[index] == LIVE_NOT)
        p->skips[index] = protection_of(item, action, found);
    /* A child or new content keeps it anyway. */
    item->transient =
        found->transient && !is_parent && (action != PLAN_UPDATE || item->length == 0);
    p->has_transient_parent |= found->transient && is_parent;
}

enum live plan_use_of(const struct item *found)
{
    if (found->ephemeral)
        return LIVE_EPHEMERAL;
    enum live kind = live_of(found->value, found->length, found->lock);
    return kind == LIVE_NOT && found->lock >= TREE_LOCKED ? LIVE_LOCKED : kind;
}

static void note_extra(struct planner *k, const struct item *found)
{
    enum live kind = plan_use_of(found);
    struct item *item = nodes_add(&k->extra, found->path, "", 0);
    item->generation = found->generation;
    /* The cell deletes a transient parent with the last lock below it. */
    item->unwanted = kind != LIVE_NOT || (found->transient && found->length == 0);
    plan_count_skipped(k->p, kind, 1);
}

static void take_target(struct planner *k, const struct item *found)
{
    struct item *item = nodes_find(&k->p->nodes, found->path);
    bool is_spared = k->p->spares_zookeeper && found->zookeeper;
    if (is_spared && k->p->spared == NULL)
        k->p->spared = memory_join(found->path, "", "");
    if (is_spared && item != NULL)
        k->p->actions[item - k->p->nodes.items] = PLAN_SKIP;
    else if (is_spared)
        nodes_add(&k->extra, found->path, "", 0)->unwanted = true;
    else if (item != NULL)
        compare(k->p, item, found);
    else if (k->p->deletes)
        note_extra(k, found);
}

struct item plan_item_of(const struct walk_node *node)
{
    return (struct item){.path = (char *)node->path,
                         .value = (char *)node->value,
                         .length = node->length,
                         .generation = node->stat->content_generation,
                         .ephemeral = node->stat->owner_session != 0,
                         .transient = node->stat->transient,
                         .zookeeper = node->stat->zookeeper,
                         .lock = walk_lock(node->stat)};
}

static void visit(void *context, const struct walk_node *node)
{
    const struct item found = plan_item_of(node);
    take_target(context, &found);
}

static bool has_targets_below(void *context, const struct walk_node *found)
{
    struct planner *k = context;
    const struct nodes *n = &k->p->nodes;
    const struct item *item = nodes_find(n, found->path);
    if (item == NULL || !nodes_is_parent(n, (size_t)(item - n->items)))
        return false;
    k->lacks_targets |= found->stat->children_count / 2 > n->count;
    return !k->lacks_targets;
}

static bool wants(void *context, const char *path)
{
    const struct planner *k = context;
    return k->p->deletes || nodes_find(&k->p->nodes, path) != NULL;
}

static int read_listings(struct planner *k)
{
    struct tree unreadable = {0};
    struct problem why;
    char *top = walk_address(k->p->top != NULL ? k->p->top : k->p->nodes.items[0].path);
    const struct walk w = {.bytes_max = SIZE_MAX,
                           .visit = visit,
                           .enters = k->p->deletes ? NULL : has_targets_below,
                           .wants = wants,
                           .context = k,
                           .unreadable = &unreadable};
    int code = fetch_walk(k->cell, w, &(struct source){top, true}, 1);
    if (code == EXIT_DONE && !unreadable_check(&unreadable, "/", &why)) {
        k->lacks_targets = true;
        if (k->p->deletes)
            code = text_fail(EXIT_REFUSED, "%s; nothing was written", why.text);
    }
    tree_release(&unreadable);
    free(top);
    return code;
}

static int read_targets(struct planner *k)
{
    size_t count = k->p->nodes.count;
    struct source *targets = memory_resize(NULL, count, sizeof(*targets));
    for (size_t i = 0; i < count; i++)
        targets[i] = (struct source){.path = walk_address(k->p->nodes.items[i].path)};
    const struct walk w = {.bytes_max = SIZE_MAX, .visit = visit, .context = k};
    int code = fetch_walk(k->cell, w, targets, count);
    for (size_t i = 0; i < count; i++)
        free((char *)targets[i].path);
    free(targets);
    return code;
}

static int read_cell(struct planner *k)
{
    bool lists = k->p->deletes || k->p->nodes.count > WALK_REQUESTS_MAX;
    int code = lists ? read_listings(k) : EXIT_DONE;
    return code == EXIT_DONE && (!lists || k->lacks_targets) ? read_targets(k) : code;
}

/* Checks the source, and plans to create all of it. A job record counts only at its own path:
 * elsewhere it would tell another job that its work is done. */
static int take_source(struct plan *p)
{
    plan_count_skipped(p, LIVE_EPHEMERAL, nodes_drop_ephemerals(&p->nodes));
    p->is_empty = true;
    p->source_count = p->nodes.count;
    p->actions = memory_resize(NULL, p->nodes.count, sizeof(*p->actions));
    p->skips = memory_resize(NULL, p->nodes.count, sizeof(*p->skips));
    for (size_t i = 0; i < p->nodes.count; i++) {
        struct item *item = &p->nodes.items[i];
        const char *wrong = path_flaw(item->path);
        if (wrong != NULL)
            return text_fail(EXIT_USAGE, "%s: the path %s", item->path, wrong);
        bool is_leaf = i > 0 && !nodes_is_parent(&p->nodes, i);
        p->actions[i] = PLAN_CREATE;
        p->skips[i] = p->is_moved && is_record(item) ? LIVE_RECORD : LIVE_NOT;
        if (p->skips[i] != LIVE_NOT)
            item->length = 0; /* its children may need the node */
        else if (item->length > 0 || (is_leaf && (!item->implied || item->kept)))
            p->is_empty = false;
    }
    return EXIT_DONE;
}

static int skip_live(struct plan *p, struct cell *cell)
{
    for (size_t i = 0; i < p->nodes.count; i++) {
        struct item *item = &p->nodes.items[i];
        bool replaces = p->actions[i] == PLAN_UPDATE || p->actions[i] == PLAN_CONFLICT;
        if (replaces && p->skips[i] == LIVE_NOT) {
            int code = live_settle(cell, item->path, &item->lock);
            if (code != EXIT_DONE)
                return code;
            p->skips[i] = live_of("", 0, item->lock);
        }
        bool is_needed = nodes_is_parent(&p->nodes, i) &&
                         (p->actions[i] == PLAN_CREATE || p->actions[i] == PLAN_OWNED);
        plan_count_skipped(p, p->skips[i], 1);
        item->transient &= p->skips[i] == LIVE_NOT;
        if (p->skips[i] != LIVE_NOT && !is_needed)
            p->actions[i] = PLAN_SKIP;
        else
            p->counts[p->actions[i]]++;
    }
    return EXIT_DONE;
}

/* Leaves out what the source has only for the sake of its descendants, if none of them is new. */
static void skip_unneeded(struct plan *p)
{
    const char *created = NULL; /* the next one; a descendant, if the node has a new one */
    for (size_t i = p->nodes.count; i-- > 0;) {
        struct item *item = &p->nodes.items[i];
        item->transient &= !item->only_if_needed;
        if (p->actions[i] != PLAN_CREATE)
            continue;
        if (!item->only_if_needed || (created != NULL && nodes_within(created, item->path))) {
            created = item->path;
            continue;
        }
        p->actions[i] = PLAN_SKIP;
        p->counts[PLAN_CREATE]--;
        p->counts[PLAN_SKIP]++;
    }
}

/* Returns the nearest ancestor of `below` that the source has, or NULL. */
static const struct item *source_above(const struct plan *p, const char *below)
{
    const struct nodes source = {p->nodes.items, p->source_count};
    char *path = memory_join(below, "", "");
    const struct item *above = NULL;
    while (above == NULL && strcmp(path, "/") != 0) {
        nodes_cut_to_parent(path);
        above = nodes_find(&source, path);
    }
    free(path);
    return above;
}

static void append_deletions(struct planner *k)
{
    struct plan *p = k->p;
    const char *kept = NULL; /* the last node that stays; so do its ancestors */
    nodes_sort(&k->extra);
    p->actions = memory_resize(p->actions, p->nodes.count + k->extra.count, sizeof(*p->actions));
    for (size_t i = k->extra.count; i-- > 0;) {
        const struct item *item = &k->extra.items[i];
        const struct item *above = source_above(p, item->path);
        if (item->unwanted || (above != NULL && above->may_lack_children) ||
            (kept != NULL && nodes_within(kept, item->path))) {
            kept = item->path;
            continue;
        }
        p->actions[p->nodes.count] = PLAN_DELETE;
        p->counts[PLAN_DELETE]++;
        nodes_add(&p->nodes, item->path, "", 0)->generation = item->generation;
    }
}

void plan_move(struct plan *p, const char *to)
{
    p->is_moved =
        p->folder != NULL || (p->nodes.count > 0 && strcmp(p->nodes.items[0].path, to) != 0);
    nodes_move(&p->nodes, to);
}

int plan_make(struct plan *p, struct cell *cell, const struct nodes *snapshot)
{
    struct planner k = {.p = p, .cell = cell};
    int code = take_source(p);
    if (code != EXIT_DONE)
        return code;
    for (size_t i = 0; snapshot != NULL && i < snapshot->count; i++)
        take_target(&k, &snapshot->items[i]);
    if (snapshot == NULL && (p->nodes.count > 0 || p->top != NULL))
        code = read_cell(&k);
    if (code == EXIT_DONE)
        code = skip_live(p, cell);
    if (code == EXIT_DONE) {
        skip_unneeded(p);
        append_deletions(&k);
    }
    nodes_release(&k.extra);
    return code;
}

/* Returns a hollow directory below the top that would lose children, or NULL. */
static const struct item *find_hollowed(const struct plan *p)
{
    for (size_t i = p->nodes.count; i-- > p->source_count;) {
        const struct item *above = source_above(p, p->nodes.items[i].path);
        if (above != NULL && above != p->nodes.items && above->hollow)
            return above;
    }
    return NULL;
}

bool plan_check_deletions(const struct plan *p, struct problem *why)
{
    const struct item *hollow = p->folder != NULL ? find_hollowed(p) : NULL;
    if (hollow != NULL) {
        const char *name = hollow->path + strlen(p->nodes.items[0].path);
        return problem_set(why,
                           "%s%s%s: the directory is empty, so --delete would delete the children "
                           "of %s; if it is a submodule, run 'git submodule update --init "
                           "--recursive', and if it is meant to be empty, put a .gitkeep into it",
                           p->folder, p->folder[strlen(p->folder) - 1] == '/' ? "" : "/",
                           name + (name[0] == '/'), hollow->path);
    }
    return !p->deletes || !p->is_empty ||
           problem_set(why, "the source is empty, so --delete would delete every node; use rm -r "
                            "for that");
}

size_t plan_changes_count(const struct plan *p)
{
    return p->counts[PLAN_CREATE] + p->counts[PLAN_UPDATE] + p->counts[PLAN_DELETE];
}

char *plan_changed_top(const struct plan *p)
{
    char *top = NULL;
    for (size_t i = 0; i < p->nodes.count; i++) {
        if (p->actions[i] > PLAN_DELETE)
            continue;
        if (top == NULL)
            top = memory_join(p->nodes.items[i].path, "", "");
        while (!nodes_within(p->nodes.items[i].path, top))
            nodes_cut_to_parent(top);
    }
    return top;
}

void plan_release(struct plan *p)
{
    nodes_release(&p->nodes);
    free(p->actions);
    free(p->skips);
    free(p->spared);
}
