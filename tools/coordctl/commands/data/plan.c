/* plan.c - see plan.h.
 *
 * A large source is compared with listings, which take two requests for each parent instead of one
 * for each node. Without --delete, the targets are read one by one if a listing would be mostly of
 * other nodes, or if it hides a child, which may be a target. */
#include "tools/coordctl/commands/data/plan.h"

#include <stdlib.h>

#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/commands/data/fetch.h"

struct planner {
    struct plan *p;
    struct cell *cell;
    enum live *skips; /* owned; for each node of the source, why it is left out */
    struct nodes
        extra; /* the nodes that the source lacks, without contents; `unwanted` ones stay */
    bool lacks_targets; /* the listings may have missed some */
    struct live_counts skipped;
};

static enum plan_action decide(const struct plan *p, const struct item *item, bool is_parent,
                               const struct walk_node *found)
{
    if (found->stat->owner_session != 0)
        return p->skips_existing && !is_parent ? PLAN_SKIP : PLAN_OWNED;
    if ((item->implied && (!p->empties_implied || item->lock >= TREE_LOCKED)) ||
        item_has_value(item, found->value, found->length))
        return PLAN_UNCHANGED;
    if (p->skips_existing)
        return PLAN_SKIP;
    return p->overwrites ? PLAN_UPDATE : PLAN_CONFLICT;
}

static void compare(struct planner *k, struct item *item, const struct walk_node *found)
{
    size_t index = (size_t)(item - k->p->nodes.items);
    bool is_parent = nodes_is_parent(&k->p->nodes, index);
    item->generation = found->stat->content_generation;
    item->lock = walk_lock(found->stat);
    enum plan_action action = k->p->actions[index] = decide(k->p, item, is_parent, found);
    if (k->skips[index] == LIVE_NOT && action != PLAN_OWNED &&
        (action != PLAN_UNCHANGED || item->length > 0))
        k->skips[index] = live_of_target(found->value, found->length, item->lock, item);
    /* A child or new content keeps it anyway. */
    item->transient =
        found->stat->transient && !is_parent && (action != PLAN_UPDATE || item->length == 0);
}

static void note_extra(struct planner *k, const struct walk_node *found)
{
    enum tree_lock lock = walk_lock(found->stat);
    enum live kind = live_of(found->value, found->length, lock);
    if (found->stat->owner_session != 0)
        kind = LIVE_EPHEMERAL;
    else if (kind == LIVE_NOT && lock >= TREE_LOCKED)
        kind = LIVE_LOCKED;
    struct item *item = nodes_add(&k->extra, found->path, "", 0);
    item->generation = found->stat->content_generation;
    item->unwanted = kind != LIVE_NOT;
    k->skipped.of[kind] += item->unwanted;
}

static void visit(void *context, const struct walk_node *found)
{
    struct planner *k = context;
    struct item *item = nodes_find(&k->p->nodes, found->path);
    if (item != NULL)
        compare(k, item, found);
    else if (k->p->deletes)
        note_extra(k, found);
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
    char *top = walk_address(k->p->nodes.items[0].path);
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

/* Checks the source, and plans to create all of it but its job records. */
static int take_source(struct planner *k)
{
    struct plan *p = k->p;
    bool is_empty = true;
    k->skipped.of[LIVE_EPHEMERAL] = nodes_drop_ephemerals(&p->nodes);
    p->actions = memory_resize(NULL, p->nodes.count, sizeof(*p->actions));
    k->skips = memory_resize(NULL, p->nodes.count, sizeof(*k->skips));
    for (size_t i = 0; i < p->nodes.count; i++) {
        struct item *item = &p->nodes.items[i];
        const char *wrong = nodes_check_path(item->path);
        if (wrong != NULL)
            return text_fail(EXIT_USAGE, "%s: %s", item->path, wrong);
        p->actions[i] = PLAN_CREATE;
        k->skips[i] = live_of(item->value, item->length, TREE_FREE);
        if (k->skips[i] != LIVE_NOT)
            item->length = 0; /* its children may need the node */
        else if (!item->implied && (item->length > 0 || (i > 0 && !nodes_is_parent(&p->nodes, i))))
            is_empty = false;
    }
    if (is_empty && p->deletes)
        return text_fail(EXIT_REFUSED, "the source is empty, so --delete would delete every node; "
                                       "nothing was written; use rm -r for that");
    return EXIT_DONE;
}

static int skip_live(struct planner *k)
{
    struct plan *p = k->p;
    for (size_t i = 0; i < p->nodes.count; i++) {
        struct item *item = &p->nodes.items[i];
        bool replaces = p->actions[i] == PLAN_UPDATE || p->actions[i] == PLAN_CONFLICT;
        if (replaces && k->skips[i] == LIVE_NOT) {
            int code = live_settle(k->cell, item->path, &item->lock);
            if (code != EXIT_DONE)
                return code;
            k->skips[i] = live_of("", 0, item->lock);
        }
        bool is_needed = nodes_is_parent(&p->nodes, i) &&
                         (p->actions[i] == PLAN_CREATE || p->actions[i] == PLAN_OWNED);
        k->skipped.of[k->skips[i]] += k->skips[i] != LIVE_NOT;
        item->transient &= k->skips[i] == LIVE_NOT;
        if (k->skips[i] != LIVE_NOT && !is_needed)
            p->actions[i] = PLAN_SKIP;
        else
            p->counts[p->actions[i]]++;
    }
    return EXIT_DONE;
}

static void append_deletions(struct planner *k)
{
    struct plan *p = k->p;
    const char *kept = NULL; /* the last node that stays; so do its ancestors */
    nodes_sort(&k->extra);
    p->actions = memory_resize(p->actions, p->nodes.count + k->extra.count, sizeof(*p->actions));
    for (size_t i = k->extra.count; i-- > 0;) {
        const struct item *item = &k->extra.items[i];
        if (item->unwanted || (kept != NULL && nodes_within(kept, item->path))) {
            kept = item->path;
            continue;
        }
        p->actions[p->nodes.count] = PLAN_DELETE;
        p->counts[PLAN_DELETE]++;
        nodes_add(&p->nodes, item->path, "", 0)->generation = item->generation;
    }
}

int plan_make(struct plan *p, struct cell *cell)
{
    struct planner k = {.p = p, .cell = cell};
    int code = take_source(&k);
    bool lists = p->deletes || p->nodes.count > WALK_REQUESTS_MAX;
    if (code == EXIT_DONE && lists)
        code = read_listings(&k);
    if (code == EXIT_DONE && (!lists || k.lacks_targets))
        code = read_targets(&k);
    if (code == EXIT_DONE)
        code = skip_live(&k);
    if (code == EXIT_DONE) {
        append_deletions(&k);
        p->counts[PLAN_SKIP] += live_report(&k.skipped);
    }
    nodes_release(&k.extra);
    free(k.skips);
    return code;
}

void plan_release(struct plan *p)
{
    nodes_release(&p->nodes);
    free(p->actions);
}
