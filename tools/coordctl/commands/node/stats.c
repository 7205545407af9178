/* stats.c - see stats.h. */
#include "tools/coordctl/commands/node/stats.h"

#include <stdlib.h>
#include <string.h>

#include "tools/common/paths.h"
#include "tools/common/text.h"

struct reading {
    struct stats *stats;
    size_t top_length;
};

void stats_add(struct stats *s, const char *path, const coord_stat *stat)
{
    (void)tree_set(&s->nodes, path, stat, sizeof(*stat));
}

coord_stat stats_of(const struct tree *node)
{
    coord_stat stat;
    memcpy(&stat, node->value, sizeof(stat));
    return stat;
}

static void keep(void *context, const struct walk_node *node)
{
    const struct reading *r = context;
    stats_add(r->stats, node->path + r->top_length, node->stat);
}

coord_error stats_read(struct cell *cell, const char *path, coord_freshness freshness,
                       struct stats *s, struct problem *why)
{
    struct reading r = {s, strlen(paths_inside(path))};
    bool needs_client = cell->is_sessionless || freshness == COORD_STALE;
    struct walk w = {.session = cell->session,
                     .client = needs_client ? cell->client : NULL,
                     .deadline_ms = cell->deadline_ms,
                     .freshness = freshness,
                     .skips_values = true,
                     .skips_islands = true,
                     .bytes_max = SIZE_MAX,
                     .leaves_max = s->leaves_max,
                     .visit = keep,
                     .context = &r,
                     .unreadable = &s->unreadable};
    coord_error error = walk_run(&w, &(struct source){path, true}, 1, why);
    s->revision = w.oldest_revision;
    s->is_partial = w.is_partial;
    return error;
}

/* A single request comes first, so that a wrong path or a silent cell gets the usual message. */
int stats_fetch(struct cell *cell, const char *path, coord_freshness freshness, struct stats *s)
{
    struct problem why;
    coord_listing *page = NULL;
    coord_error error =
        freshness == COORD_STALE
            ? coord_list_stale(cell->client, path, NULL, 1, cell->deadline_ms, &page)
            : coord_list(cell->session, path, NULL, 1, cell->deadline_ms, &page);
    coord_listing_free(page);
    if (error != COORD_OK)
        return cell_refused(cell, path, error);
    error = stats_read(cell, path, freshness, s, &why);
    if (error != COORD_OK)
        return text_fail(cell_exit_code(error), "%s", why.text);
    return s->nodes.exists ? EXIT_DONE : cell_refused_with(cell, path, COORD_ERR_NO_NODE, "");
}

bool stats_visit(const struct tree *node, const char *path,
                 bool (*visit)(void *context, const char *path, const coord_stat *stat),
                 void *context)
{
    bool goes_on = true;
    for (size_t i = 0; goes_on && i < node->count; i++) {
        char *child = tree_path(path, node->children[i].name);
        goes_on = stats_visit(&node->children[i], child, visit, context);
        free(child);
    }
    const coord_stat stat = stats_of(node);
    return goes_on && visit(context, path, &stat);
}
