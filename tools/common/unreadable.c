/* unreadable.c - see unreadable.h. */
#include "tools/common/unreadable.h"

#include <stdlib.h>

#include "tools/common/memory.h"

struct hidden {
    size_t children, parents;
    char *paths; /* owned */
};

size_t unreadable_count(const coord_stat *before, size_t listed, const coord_stat *after)
{
    bool is_still = before->instance == after->instance &&
                    before->children_generation == after->children_generation;
    return is_still && after->children_count > listed ? after->children_count - listed : 0;
}

static void gather(const struct tree *t, const char *path, struct hidden *f)
{
    f->children += t->hidden;
    if (t->hidden > 0 && f->parents++ < UNREADABLE_SHOWN_MAX) {
        char *more = memory_join(f->paths, f->parents > 1 ? ", " : "", path);
        free(f->paths);
        f->paths = more;
    }
    for (size_t i = 0; i < t->count; i++) {
        if (t->children[i].hidden == 0 && t->children[i].count == 0)
            continue;
        char *child = tree_path(path, t->children[i].name);
        gather(&t->children[i], child, f);
        free(child);
    }
}

bool unreadable_check(const struct tree *nodes, const char *path, struct problem *why)
{
    struct hidden f = {.paths = memory_copy("", 0)};
    gather(nodes, path, &f);
    if (f.children > 0)
        problem_set(why, "permission denied: %zu unreadable child%s of %s%s", f.children,
                    f.children == 1 ? "" : "ren", f.paths,
                    f.parents > UNREADABLE_SHOWN_MAX ? " and other nodes" : "");
    free(f.paths);
    return f.children == 0;
}
