/* nodes.c - see nodes.h. */
#include "tools/coordctl/commands/data/nodes.h"

#include <stdlib.h>
#include <string.h>

#include "tools/common/memory.h"

static void item_release(struct item *item)
{
    free(item->path);
    free(item->value);
}

void nodes_release(struct nodes *n)
{
    for (size_t i = 0; i < n->count; i++)
        item_release(&n->items[i]);
    free(n->items);
    *n = (struct nodes){0};
}

struct item *nodes_add(struct nodes *n, const char *path, const void *value, size_t length)
{
    n->items = memory_grow(n->items, n->count, sizeof(*n->items));
    n->items[n->count] = (struct item){.path = memory_copy(path, strlen(path)),
                                       .value = memory_copy(value, length),
                                       .length = length};
    return &n->items[n->count++];
}

int nodes_compare(const char *a, const char *b)
{
    for (; *a == *b && *a != '\0'; a++)
        b++;
    return (*a == '/' ? 1 : (unsigned char)*a) - (*b == '/' ? 1 : (unsigned char)*b);
}

static int by_path_and_line(const void *left, const void *right)
{
    const struct item *a = left, *b = right;
    int order = nodes_compare(a->path, b->path);
    return order != 0 ? order : (a->line > b->line) - (a->line < b->line);
}

void nodes_sort(struct nodes *n)
{
    if (n->count > 1)
        qsort(n->items, n->count, sizeof(*n->items), by_path_and_line);
}

bool nodes_within(const char *path, const char *top)
{
    size_t length = strlen(top);
    return strncmp(path, top, length) == 0 &&
           (length == 1 || path[length] == '\0' || path[length] == '/');
}

void nodes_drop_unwanted(struct nodes *n)
{
    size_t before = n->count;
    n->count = 0;
    for (size_t i = 0; i < before; i++) {
        if (n->items[i].unwanted)
            item_release(&n->items[i]);
        else
            n->items[n->count++] = n->items[i];
    }
}

size_t nodes_drop_ephemerals(struct nodes *n)
{
    size_t before = n->count;
    for (size_t i = 0; i < before; i++)
        n->items[i].unwanted = n->items[i].ephemeral;
    nodes_drop_unwanted(n);
    return before - n->count;
}

size_t nodes_drop_transients(struct nodes *n)
{
    size_t first = n->count; /* of those that stay, which gather at the end */
    for (size_t i = n->count; i-- > 0;) {
        struct item *item = &n->items[i];
        if (i > 0 && item->transient &&
            (first == n->count || !nodes_within(n->items[first].path, item->path)))
            item_release(item);
        else
            n->items[--first] = *item;
    }
    n->count -= first;
    if (first > 0)
        memmove(n->items, n->items + first, n->count * sizeof(*n->items));
    return first;
}

bool item_has_value(const struct item *item, const void *value, size_t length)
{
    return item->length == length && memcmp(item->value, value, length) == 0;
}

char *nodes_moved_path(const char *path, const char *from, const char *to)
{
    const char *rest = path + strlen(from);
    return *rest == '\0' ? memory_join(to, "", "") : tree_path(to, rest + (*rest == '/'));
}

static int to_path(const void *path, const void *item)
{
    return nodes_compare(path, ((const struct item *)item)->path);
}

struct item *nodes_find(const struct nodes *n, const char *path)
{
    return n->count == 0 ? NULL : bsearch(path, n->items, n->count, sizeof(*n->items), to_path);
}

bool nodes_is_parent(const struct nodes *n, size_t index)
{
    return index + 1 < n->count && nodes_within(n->items[index + 1].path, n->items[index].path);
}

void nodes_cut_to_parent(char *path)
{
    char *slash = strrchr(path, '/');
    slash[slash == path] = '\0';
}

void nodes_connect(struct nodes *n)
{
    size_t given = n->count;
    for (size_t i = 0; i < given; i++) {
        /* Each node adds the ancestors that it does not share with its predecessor. The first adds
         * them up to the one that contains the last node. */
        const char *other = n->items[i > 0 ? i - 1 : given - 1].path;
        char *above = memory_join(n->items[i].path, "", "");
        while (!nodes_within(other, above)) {
            nodes_cut_to_parent(above);
            if (i == 0 || !nodes_within(other, above))
                nodes_add(n, above, "", 0)->implied = true;
        }
        free(above);
    }
    if (n->count > given)
        nodes_sort(n);
}

void nodes_move(struct nodes *n, const char *to)
{
    for (size_t i = n->count; i-- > 0;) {
        char *path = nodes_moved_path(n->items[i].path, n->items[0].path, to);
        free(n->items[i].path);
        n->items[i].path = path;
    }
}
