/* mend.c - see mend.h. */
#include "tools/coordctl/commands/data/mend.h"

#include <stdlib.h>

#include "tools/coordctl/commands/data/fetch.h"

struct inspection {
    const struct plan *p;
    bool has_new_data;
};

static int to_deletion(const void *path, const void *item)
{
    return nodes_compare(((const struct item *)item)->path, path);
}

/* A lock that has come and gone leaves at most empty nodes, or a job record. */
static void inspect(void *context, const struct walk_node *node)
{
    struct inspection *s = context;
    const struct plan *p = s->p;
    const struct item found = plan_item_of(node);
    const struct item *planned =
        bsearch(found.path, p->nodes.items + p->source_count, p->nodes.count - p->source_count,
                sizeof(found), to_deletion);
    s->has_new_data |= found.length > 0 && plan_use_of(&found) == LIVE_NOT &&
                       (planned == NULL || planned->generation != found.generation);
}

static int look_for_new_data(const struct plan *p, struct cell *cell, size_t index, bool *ret)
{
    struct tree unreadable = {0};
    struct inspection s = {.p = p};
    const struct walk w = {
        .bytes_max = SIZE_MAX, .visit = inspect, .context = &s, .unreadable = &unreadable};
    char *top = walk_address(p->nodes.items[index].path);
    int code = fetch_walk(cell, w, &(struct source){top, true}, 1);
    *ret = s.has_new_data || tree_hidden(&unreadable) > 0;
    tree_release(&unreadable);
    free(top);
    return code;
}

static void drop_deletion(struct plan *p, size_t index)
{
    p->actions[index] = PLAN_SKIP;
    p->counts[PLAN_DELETE]--;
}

static int mend_deletion(struct plan *p, struct cell *cell, size_t index, coord_error error,
                         bool *ret_is_mended)
{
    bool has_changed = error == COORD_ERR_NOT_EMPTY || error == COORD_ERR_BAD_GENERATION;
    bool has_new_data = false;
    int code = has_changed ? look_for_new_data(p, cell, index, &has_new_data) : EXIT_DONE;
    *ret_is_mended = code == EXIT_DONE && !has_new_data &&
                     (has_changed || error == COORD_ERR_LOCK_HELD || error == COORD_ERR_NO_NODE);
    if (!*ret_is_mended)
        return code;
    drop_deletion(p, index);
    if (error == COORD_ERR_NO_NODE)
        return EXIT_DONE;
    plan_count_skipped(p, LIVE_LOCKED, 1);
    for (size_t i = index + 1; i < p->nodes.count; i++)
        if (p->actions[i] == PLAN_DELETE &&
            nodes_within(p->nodes.items[index].path, p->nodes.items[i].path))
            drop_deletion(p, i);
    return EXIT_DONE;
}

/* A lock has created the empty node that we wanted. It may go with that lock, or has gone. */
static int mend_creation(struct plan *p, struct cell *cell, size_t index, bool *ret_is_mended)
{
    coord_stat stat;
    char *path = walk_address(p->nodes.items[index].path);
    int code = fetch_stat(cell, path, &stat);
    free(path);
    *ret_is_mended = code == EXIT_DONE && stat.owner_session == 0 && stat.content_bytes == 0;
    if (!*ret_is_mended)
        return code;
    p->actions[index] = PLAN_UNCHANGED;
    p->counts[PLAN_CREATE]--;
    p->counts[PLAN_UNCHANGED]++;
    p->nodes.items[index].transient = p->has_transient_parent = true;
    return EXIT_DONE;
}

int mend_plan(struct plan *p, struct cell *cell, size_t index, coord_error error,
              bool *ret_is_mended)
{
    if (p->actions[index] == PLAN_DELETE)
        return mend_deletion(p, cell, index, error, ret_is_mended);
    if (error == COORD_ERR_NODE_EXISTS && p->nodes.items[index].length == 0)
        return mend_creation(p, cell, index, ret_is_mended);
    *ret_is_mended = false;
    return EXIT_DONE;
}
