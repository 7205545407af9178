/* unlisted.c - see unlisted.h. */
#include "tools/coordctl/commands/past/unlisted.h"

#include "tools/common/memory.h"
#include "tools/common/walk.h"
#include "tools/coordctl/commands/data/nodes.h"

struct search {
    struct nodes written; /* each with the revision of its last listed write as its generation */
    const coord_change_page *page;
    coord_moment since;
    struct unlisted *found;
};

/* A node's time also moves with its lock and its children, and then says nothing of its value. */
static bool is_in_range(const struct search *s, const coord_stat *stat)
{
    uint64_t revision = stat->content_generation;
    bool has_time = revision >= stat->lock_generation && revision >= stat->children_generation;
    return revision > s->page->since.revision && revision > s->since.revision &&
           revision <= s->page->revision &&
           (s->since.time_ms == 0 || (has_time && stat->modified_ms > s->since.time_ms));
}

static void visit(void *context, const struct walk_node *node)
{
    struct search *s = context;
    const coord_stat *stat = node->stat;
    const struct item *listed = nodes_find(&s->written, node->path);
    if (stat->owner_session != 0 || stat->transient || stat->zookeeper || !is_in_range(s, stat) ||
        (listed != NULL && listed->generation >= stat->content_generation))
        return;
    if (s->found->count++ == 0)
        s->found->example = memory_join(node->path, "", "");
}

coord_error unlisted_find(struct cell *cell, const char *path, const struct changes *listed,
                          coord_moment since, struct unlisted *ret)
{
    struct search s = {.page = listed->pages[0], .since = since, .found = ret};
    struct problem why;
    struct tree unreadable = {0};
    struct walk w = {.session = cell->session,
                     .client = cell->is_sessionless ? cell->client : NULL,
                     .deadline_ms = cell->deadline_ms,
                     .skips_values = true,
                     .skips_islands = true,
                     .bytes_max = SIZE_MAX,
                     .leaves_max = UNLISTED_LEAVES_MAX,
                     .visit = visit,
                     .context = &s,
                     .unreadable = &unreadable};

    for (size_t i = 0; i < listed->count; i++)
        if (listed->list[i]->kind <= COORD_CHANGE_WRITTEN)
            nodes_add(&s.written, listed->list[i]->path, "", 0);
    nodes_sort(&s.written);
    for (size_t i = 0; i < listed->count; i++)
        if (listed->list[i]->kind <= COORD_CHANGE_WRITTEN)
            nodes_find(&s.written, listed->list[i]->path)->generation = listed->list[i]->revision;
    coord_error error = walk_run(&w, &(struct source){.path = path, .subtree = true}, 1, &why);
    tree_release(&unreadable);
    nodes_release(&s.written);
    /* The listed changes may lie in readable parts of an unreadable folder. */
    return error == COORD_ERR_PERMISSION ? COORD_OK : error;
}
