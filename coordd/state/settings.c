/* settings.c - see settings.h. */
#include "coordd/state/settings.h"

#include <string.h>

#include "coordd/state/leader.h"
#include "coordd/state/node.h"

static const struct node *first_child(const struct node *node)
{
    return node_child_above(node, slice_of(NULL, 0));
}

static const struct node *next_sibling(const struct node *node)
{
    return node_child_above(node->parent, node_name(node));
}

/* The depth of the recursion is that of a path. */
static bool has_setting(const struct node *node)
{
    if (node->ephemeral == NULL && !node->transient && !leader_has_value_in(node->lock))
        return true;
    for (const struct node *child = first_child(node); child != NULL; child = next_sibling(child))
        if (has_setting(child))
            return true;
    return false;
}

static void walk(const struct node *node, char *path, state_take_setting *take, void *context)
{
    take(context, node_path(node, path),
         leader_has_value_in(node->lock) ? slice_of_string("") : node_content(node));
    for (const struct node *child = first_child(node); child != NULL; child = next_sibling(child))
        if (has_setting(child))
            walk(child, path, take, context);
}

bool state_walk_settings(const struct state *s, const char *path, state_take_setting *take,
                         void *context)
{
    char room[STATE_PATH_BYTES_HARD + 1];
    const struct node *top = node_find(s, slice_of_string("/"));
    while (top != NULL && *path != '\0') {
        const char *slash = strchr(path, '/');
        size_t length = slash != NULL ? (size_t)(slash - path) : strlen(path);
        top = length > 0 ? node_child(top, slice_of(path, length)) : top;
        path += length + (slash != NULL);
    }
    if (top == NULL || !has_setting(top))
        return false;
    walk(top, room, take, context);
    return true;
}
