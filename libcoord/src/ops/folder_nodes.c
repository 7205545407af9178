/* folder_nodes.c - see folder_nodes.h. */
#include "libcoord/src/ops/folder_nodes.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/base/varint.h"

/* The limits of coord_children_get. */
enum { LISTING_CHILDREN_MAX = 10000, LISTING_BYTES_MAX = 2 << 20 };

static void node_release(coord_child *node)
{
    free(unconst(node->name));
    free(unconst(node->content));
    *node = (coord_child){.name = NULL};
}

struct folder_change *folder_change_new(const char *name, const Coord__V1__Event *event)
{
    struct folder_change *c = check_malloc(sizeof *c);
    *c = (struct folder_change){.revision = event->revision,
                                .kind = (coord_event_kind)event->kind,
                                .node = {.name = check_strdup(name), .length = event->value.len},
                                .folder = *event->folder};
    list_init(&c->place);
    if (event->stat != NULL)
        stat_take(&c->node.stat, event->stat);
    if (event->value.len > 0)
        c->node.content = check_strndup((const char *)event->value.data, event->value.len);
    return c;
}

void folder_change_free(struct folder_change *c)
{
    list_remove(&c->place);
    node_release(&c->node);
    free(c);
}

/* ---- counting ---- */

/* Returns the size of a child's content plus about that of its packed coord.v1.Stat. */
static size_t listed_bytes(const struct folder_nodes *n, const coord_child *child)
{
    const coord_stat *s = &child->stat;
    const uint64_t numbers[] = {
        s->instance,          s->content_generation,  s->lock_generation,
        s->acl_generation,    s->children_generation, s->modified_revision,
        s->created_ms,        s->modified_ms,         s->content_bytes,
        s->children_count,    s->owner_session,       s->lock_exclusive || s->lock_shared,
        s->lock_holders_count};
    size_t path_length = n->prefix_length + strlen(child->name);
    size_t bytes = 1 + varint_length(path_length) + path_length + child->length;
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        bytes += numbers[i] == 0 ? 0 : 1 + varint_length(numbers[i]);
    bytes += s->content_checksum == 0 ? 0 : 1 + sizeof s->content_checksum;
    return bytes + 3 * (size_t)(s->zookeeper + s->transient);
}

/* Adds a node to the counters, or removes it from them if `sign` is -1. */
static void count(struct folder_nodes *n, const coord_child *node, int sign)
{
    if (node->name == NULL)
        return;
    n->no_content_count += (size_t)sign * (node->content == NULL);
    n->no_stat_count += (size_t)sign * (node->stat.size == 0);
    if (node != &n->self)
        n->children_bytes += (size_t)sign * listed_bytes(n, node);
}

bool folder_nodes_are_too_large(const struct folder_nodes *n)
{
    return n->count > LISTING_CHILDREN_MAX || n->self.stat.children_count > LISTING_CHILDREN_MAX ||
           n->self.length + n->children_bytes > LISTING_BYTES_MAX;
}

/* ---- loading ---- */

void folder_nodes_load(struct folder_nodes *n, const char *path, coord_result *result)
{
    CHECK(n->self.name == NULL && n->children == NULL);
    n->revision = result->revision;
    n->prefix_length = strcmp(path, "/") == 0 ? 1 : strlen(path) + 1;
    coord_children *all = unconst(result->children);
    if (all == NULL)
        return;
    n->self = (coord_child){.name = check_strdup(""),
                            .content = check_strndup(result->content, result->length),
                            .length = result->length,
                            .stat = result->stat};
    n->children = all->entries;
    n->count = n->capacity = all->count;
    *all = (coord_children){.entries = NULL};
    for (size_t i = 0; i < n->count; i++)
        count(n, &n->children[i], 1);
}

void folder_nodes_release(struct folder_nodes *n)
{
    for (size_t i = 0; i < n->count; i++)
        node_release(&n->children[i]);
    free(n->children);
    node_release(&n->self);
    *n = (struct folder_nodes){.children = NULL};
}

/* ---- applying ---- */

static void change_node(struct folder_nodes *n, coord_child *node, struct folder_change *c)
{
    count(n, node, -1);
    if (c->kind == COORD_EVENT_LOCK_HELD || c->kind == COORD_EVENT_LOCK_FREE) {
        node->stat = c->node.stat;
    } else {
        node_release(node);
        if (c->kind == COORD_EVENT_DELETED)
            return;
        *node = c->node;
        c->node = (coord_child){.name = NULL};
    }
    /* An empty value does not show in an event. */
    if (node->content == NULL && node->stat.size != 0 && node->stat.content_bytes == 0)
        node->content = check_strdup("");
    count(n, node, 1);
}

/* Returns the index of the first child whose name is not below `name`. */
static size_t index_of(const struct folder_nodes *n, const char *name)
{
    size_t low = 0;
    for (size_t high = n->count; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (strcmp(n->children[middle].name, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool change_child(struct folder_nodes *n, struct folder_change *c)
{
    size_t at = index_of(n, c->node.name);
    bool exists = at < n->count && strcmp(n->children[at].name, c->node.name) == 0;
    if (n->self.name == NULL || exists == (c->kind == COORD_EVENT_CREATED))
        return false;
    if (!exists) {
        if (n->count == n->capacity) {
            n->capacity += n->capacity / 4 + 4;
            n->children = check_realloc(n->children, n->capacity * sizeof *n->children);
        }
        memmove(n->children + at + 1, n->children + at, (n->count++ - at) * sizeof *n->children);
        n->children[at] = (coord_child){.name = NULL};
    }
    change_node(n, &n->children[at], c);
    if (c->kind == COORD_EVENT_DELETED)
        memmove(n->children + at, n->children + at + 1, (--n->count - at) * sizeof *n->children);
    return true;
}

static bool change_self(struct folder_nodes *n, struct folder_change *c)
{
    if ((n->self.name != NULL) == (c->kind == COORD_EVENT_CREATED) ||
        (c->kind == COORD_EVENT_DELETED && n->count > 0))
        return false;
    change_node(n, &n->self, c);
    return true;
}

/* Updates the fields of the folder's stat that change with its children. The server's values also
 * count the children that an access list hides. They are 0 if the folder has changed again, and
 * then the fields are derived from the event. */
static void change_folder_stat(struct folder_nodes *n, const struct folder_change *c,
                               bool is_of_child)
{
    coord_stat *stat = &n->self.stat;
    if (c->folder.children_generation != 0) {
        stat->children_count = c->folder.children_count;
        stat->children_generation = c->folder.children_generation;
        stat->modified_ms = c->folder.modified_ms;
    } else if (is_of_child && (c->kind == COORD_EVENT_CREATED || c->kind == COORD_EVENT_DELETED)) {
        stat->children_count += c->kind == COORD_EVENT_CREATED ? 1 : (uint32_t)-1;
        if (stat->instance == c->revision) /* a new parent's stat counts its first child already */
            stat->children_count = (uint32_t)n->count;
        stat->children_generation = c->revision;
    }
    if (stat->children_generation > stat->modified_revision)
        stat->modified_revision = stat->children_generation;
}

bool folder_nodes_apply(struct folder_nodes *n, struct folder_change *c)
{
    bool is_of_child = c->node.name[0] != '\0';
    if (c->revision < n->revision || !(is_of_child ? change_child(n, c) : change_self(n, c)))
        return false;
    if (n->self.stat.size != 0)
        change_folder_stat(n, c, is_of_child);
    n->revision = c->revision;
    return true;
}
