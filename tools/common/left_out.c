/* left_out.c - see left_out.h. */
#include "tools/common/left_out.h"

#include <stdlib.h>

#include "libcoord/src/ops/fetch.h"
#include "tools/common/memory.h"
#include "tools/common/walk.h"

/* The nodes that lack their values, and their paths in the same order. */
struct lacking {
    struct tree **nodes;    /* owned; the nodes are borrowed */
    struct source *sources; /* owned, and each path */
    size_t count, filled_count;
};

static void gather(struct lacking *l, struct tree *t, const char *path)
{
    if (t->exists && t->left_out != 0) {
        if ((l->count & (l->count - 1)) == 0) { /* they double at powers of two */
            l->nodes = memory_resize(l->nodes, 2 * l->count + 1, sizeof(struct tree *));
            l->sources = memory_resize(l->sources, 2 * l->count + 1, sizeof(*l->sources));
        }
        l->nodes[l->count] = t;
        l->sources[l->count++] = (struct source){walk_address(path), false};
    }
    for (size_t i = 0; i < t->count; i++) {
        if (t->children[i].count == 0 && t->children[i].left_out == 0)
            continue;
        char *child = tree_path(path, t->children[i].name);
        gather(l, &t->children[i], child);
        free(child);
    }
}

static void fill(struct lacking *l, struct tree *node, char *value)
{
    node->value = value;
    node->left_out = 0;
    l->filled_count++;
}

static void fetch_from_any_server(struct lacking *l, coord_session *session, int64_t deadline_ms)
{
    for (size_t i = 0; i < l->count && fetch_may_serve(session, l->count - i); i++) {
        struct tree *node = l->nodes[i];
        char *value =
            fetch_content(session, l->sources[i].path,
                          (struct fetch_value){node->left_out, node->length}, deadline_ms);
        if (value == NULL)
            return;
        fill(l, node, value);
    }
}

/* The context of a walk over the nodes from `first` on. */
struct rest {
    struct lacking *lacking;
    size_t first;
};

static void take(void *context, const struct walk_node *read)
{
    const struct rest *r = context;
    struct tree *node = r->lacking->nodes[r->first + read->source];
    if (read->stat->content_generation == node->left_out && read->length == node->length)
        fill(r->lacking, node, memory_copy(read->value, read->length));
}

coord_error left_out_fetch(struct tree *nodes, coord_session *session, int64_t deadline_ms,
                           bool *ret_is_outrun, struct problem *why)
{
    struct lacking l = {0};
    coord_error error = COORD_OK;
    gather(&l, nodes, "/");
    fetch_from_any_server(&l, session, deadline_ms);
    struct rest rest = {&l, l.filled_count};
    struct walk w = {.session = session,
                     .deadline_ms = deadline_ms,
                     .bytes_max = SIZE_MAX,
                     .visit = take,
                     .context = &rest};
    if (rest.first < l.count)
        error = walk_run(&w, l.sources + rest.first, l.count - rest.first, why);
    *ret_is_outrun = l.filled_count < l.count;
    for (size_t i = 0; i < l.count; i++)
        free((char *)(uintptr_t)l.sources[i].path);
    free(l.sources);
    free(l.nodes);
    return error;
}
