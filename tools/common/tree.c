/* tree.c - see tree.h. The depth of a path bounds the recursion. */
#include "tools/common/tree.h"

#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"

void tree_release(struct tree *t)
{
    for (size_t i = 0; i < t->count; i++)
        tree_release(&t->children[i]);
    free(t->children);
    free(t->name);
    free(t->value);
    *t = (struct tree){0};
}

/* Moves *path to its next component and returns the length; 0 at the end. */
static size_t component(const char **path)
{
    *path += strspn(*path, "/");
    return strcspn(*path, "/");
}

/* *at is the child's index, or where it belongs. */
static bool search(const struct tree *t, const char *name, size_t length, size_t *at)
{
    *at = 0;
    for (size_t end = t->count; *at < end;) {
        size_t middle = *at + (end - *at) / 2;
        const char *other = t->children[middle].name;
        int order = strncmp(other, name, length);
        if (order == 0 && other[length] == '\0') {
            *at = middle;
            return true;
        }
        if (order < 0)
            *at = middle + 1;
        else
            end = middle;
    }
    return false;
}

static struct tree *reach(struct tree *t, const char *path)
{
    for (size_t n, at; (n = component(&path)) > 0; path += n) {
        at = 0;
        if (t->children == NULL || !search(t, path, n, &at)) {
            /* The array doubles at powers of two. */
            if (t->children == NULL || (t->count & (t->count - 1)) == 0)
                t->children = memory_resize(t->children, 2 * t->count + 1, sizeof(*t));
            memmove(t->children + at + 1, t->children + at, (t->count++ - at) * sizeof(*t));
            t->children[at] = (struct tree){.name = memory_copy(path, n)};
        }
        t = &t->children[at];
    }
    return t;
}

void tree_set_hidden(struct tree *t, const char *path, size_t count)
{
    reach(t, path)->hidden = count;
}

struct tree *tree_set(struct tree *t, const char *path, const void *value, size_t length)
{
    t = reach(t, path);
    free(t->value);
    t->exists = true;
    t->value = value != NULL ? memory_copy(value, length) : NULL;
    t->length = length;
    t->left_out = 0;
    return t;
}

void tree_remove(struct tree *t, const char *path)
{
    size_t n = component(&path), at;
    if (n == 0)
        t->exists = false;
    if (n == 0 || !search(t, path, n, &at))
        return;
    struct tree *child = &t->children[at];
    tree_remove(child, path + n);
    if (!child->exists && child->count == 0) {
        tree_release(child);
        memmove(child, child + 1, (--t->count - at) * sizeof(*t));
    }
}

const struct tree *tree_find(const struct tree *t, const char *path)
{
    for (size_t n, at; (n = component(&path)) > 0; path += n) {
        if (!search(t, path, n, &at))
            return NULL;
        t = &t->children[at];
    }
    return t->exists ? t : NULL;
}

bool tree_has_unknown(const struct tree *t)
{
    for (size_t i = 0; i < t->count; i++)
        if (tree_has_unknown(&t->children[i]))
            return true;
    return t->exists && t->value == NULL;
}

size_t tree_hidden(const struct tree *t)
{
    size_t sum = t->hidden;
    for (size_t i = 0; i < t->count; i++)
        sum += tree_hidden(&t->children[i]);
    return sum;
}

char *tree_locate(const struct tree *t, const struct tree *node)
{
    if (t == node)
        return memory_join("/", "", "");
    for (size_t i = 0; i < t->count; i++) {
        char *below = tree_locate(&t->children[i], node);
        if (below != NULL) {
            char *path = memory_join("/", t->children[i].name, below[1] != '\0' ? below : "");
            free(below);
            return path;
        }
    }
    return NULL;
}

size_t tree_bytes(const struct tree *t)
{
    size_t bytes = sizeof(*t) + t->length + (t->name != NULL ? strlen(t->name) : 0);
    for (size_t i = 0; i < t->count; i++)
        bytes += tree_bytes(&t->children[i]);
    return bytes;
}

char *tree_path(const char *parent, const char *name)
{
    return memory_join(parent, parent[0] == '\0' || strcmp(parent, "/") == 0 ? "" : "/", name);
}
