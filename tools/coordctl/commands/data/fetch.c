/* fetch.c - see fetch.h. */
#include "tools/coordctl/commands/data/fetch.h"

#include <stdlib.h>

#include "tools/common/mirror.h"
#include "tools/common/paths.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/output.h"
#include "tools/coordctl/cli/signals.h"

static int missing(const struct cell *cell, const char *path)
{
    return cell_refused_with(cell, path, COORD_ERR_NO_NODE, "");
}

int fetch_stat(struct cell *cell, const char *path, coord_stat *ret)
{
    *ret = (coord_stat){0};
    int code = cell_need_reader(cell);
    if (code != EXIT_DONE)
        return code;
    coord_error error = coord_stat_get(cell->session, path, cell->deadline_ms, ret);
    return error == COORD_OK || error == COORD_ERR_NO_NODE ? EXIT_DONE
                                                           : cell_refused(cell, path, error);
}

int fetch_existing(struct cell *cell, const char *path, coord_stat *ret)
{
    int code = fetch_stat(cell, path, ret);
    return code == EXIT_DONE && ret->size == 0 ? missing(cell, path) : code;
}

static int finish(struct progress *progress, coord_error error, const struct problem *why)
{
    progress_end(progress);
    if (error != COORD_OK)
        text_message("%s", why->text);
    return cell_exit_code(error);
}

int fetch_walk(struct cell *cell, struct walk w, const struct source *sources, size_t count)
{
    struct problem why;
    struct progress progress;
    int code = cell_need_reader(cell);
    if (code != EXIT_DONE)
        return code;
    progress_begin(&progress, "read", PROGRESS_RECORDS);
    w.session = cell->session;
    w.client = cell->is_sessionless ? cell->client : NULL;
    w.deadline_ms = cell->deadline_ms;
    w.progress = output_progress(&progress);
    coord_error error = walk_run(&w, sources, count, &why);
    return finish(&progress, error, &why);
}

static void collect(void *context, const struct walk_node *node)
{
    struct item *item = nodes_add(context, node->path, node->value, node->length);
    item->generation = node->stat->content_generation;
    item->ephemeral = node->stat->owner_session != 0;
    item->transient = walk_is_only_a_lock(node->stat);
    item->lock = walk_lock(node->stat);
    item->zookeeper = node->stat->zookeeper;
}

int fetch_nodes(struct cell *cell, struct source source, struct nodes *n, struct tree *unreadable)
{
    coord_stat stat;
    const struct walk w = {
        .bytes_max = MIRROR_BYTES_MAX, .visit = collect, .context = n, .unreadable = unreadable};
    int code = fetch_stat(cell, source.path, &stat);
    if (code == EXIT_DONE)
        code = fetch_walk(cell, w, &source, 1);
    nodes_sort(n);
    return code == EXIT_DONE && n->count == 0 ? missing(cell, source.path) : code;
}

static void flatten(const struct tree *t, const char *path, struct nodes *n,
                    struct tree *unreadable)
{
    if (t == NULL)
        return;
    if (t->exists) {
        struct item *item = nodes_add(n, path, t->value, t->length);
        item->ephemeral = t->ephemeral;
        item->transient = t->transient;
        item->lock = t->lock;
    }
    if (t->hidden > 0)
        tree_set_hidden(unreadable, path, t->hidden);
    for (size_t i = 0; i < t->count; i++) {
        char *child = tree_path(path, t->children[i].name);
        flatten(&t->children[i], child, n, unreadable);
        free(child);
    }
}

int fetch_snapshot(struct cell *cell, const char *path, struct nodes *n, struct tree *unreadable,
                   uint64_t *ret_revision)
{
    const struct source source = {path, true};
    const char *top = paths_inside(path);
    struct mirror mirror;
    struct problem why;
    struct progress progress;
    coord_stat stat;
    int code = fetch_existing(cell, path, &stat);
    if (code != EXIT_DONE)
        return code;
    progress_begin(&progress, "read", PROGRESS_RECORDS);
    mirror_init(&mirror, &source, 1, cell->deadline_ms, signals_wake);
    mirror.progress = output_progress(&progress);
    bool is_exact = false;
    if (cell->is_sessionless)
        code =
            finish(&progress,
                   mirror_read_once(&mirror, cell->client, cell->session, &is_exact, &why), &why);
    if (code == EXIT_DONE && !is_exact)
        code = cell_need_session(cell);
    if (code == EXIT_DONE && !is_exact)
        code = finish(&progress, mirror_update(&mirror, cell->session, &why), &why);
    if (code == EXIT_DONE) {
        flatten(tree_find(&mirror.nodes, top), top, n, unreadable);
        *ret_revision = mirror.revision;
    }
    mirror_release(&mirror);
    return code == EXIT_DONE && n->count == 0 ? missing(cell, path) : code;
}
