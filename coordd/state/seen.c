/* seen.c - see seen.h. */
#include "coordd/state/seen.h"

#include <string.h>

#include "coordd/state/node.h"
#include "libcoord/base/hash.h"

enum { CACHE_LINE_BYTES = 64, CONTENT_BYTES_USUAL = 100 };
_Static_assert(2 * NODES_SEEN <= 1 << 14, "a place must fit into a node");

static struct node **place_of(const struct state *s, struct slice path)
{
    return &s->seen[hash_bytes(0, path) % NODES_SEEN];
}

/* Name by name, from the end. The root is not worth a place. */
static bool is_at(const struct node *node, struct slice path)
{
    size_t left = path.length;
    for (; node->parent != NULL; node = node->parent) {
        if (left <= node->name_length)
            return false;
        left -= node->name_length;
        if (memcmp(path.data + left, node->name, node->name_length) != 0 ||
            path.data[--left] != '/')
            return false;
    }
    return left == 0;
}

struct node *seen_find(const struct state *s, struct slice path)
{
    struct node *node = *place_of(s, path);
    return node != NULL && is_at(node, path) ? node : NULL;
}

void seen_keep(const struct state *s, struct slice path, struct node *node)
{
    struct node **place = place_of(s, path);
    if (node->parent == NULL)
        return;
    *place = node;
    node->seen = (unsigned)(place - s->seen + 1) % (2u * NODES_SEEN);
}

static bool is_kept(const struct state *s, const struct node *node)
{
    return node->seen != 0 && s->seen[node->seen - 1] == node;
}

void seen_drop(const struct state *s, const struct node *node)
{
    if (is_kept(s, node))
        s->seen[node->seen - 1] = NULL;
}

bool seen_are_there(const struct state *s)
{
    size_t there = 0, kept = 0;
    for (const struct node *node = s->root; node != NULL; node = node_next(node))
        there += is_kept(s, node);
    for (uint32_t i = 0; i < NODES_SEEN; i++)
        kept += s->seen[i] != NULL;
    return there == kept;
}

static void fetch(const void *from, size_t bytes)
{
    for (size_t at = 0; at < bytes; at += CACHE_LINE_BYTES)
        __builtin_prefetch((const char *)from + at, 1);
}

void seen_fetch(const struct state *s, struct slice path)
{
    const struct node *node = *place_of(s, path);
    if (node != NULL)
        fetch(node, sizeof *node);
}

void seen_fetch_content(const struct state *s, struct slice path)
{
    const struct node *node = *place_of(s, path);
    if (node != NULL && node->content != NULL)
        fetch(node->content, sizeof *node->content + CONTENT_BYTES_USUAL);
}
