/* listings.c - the names of a node's children, at once or over many rounds.
 *
 * A long listing shows the children at its zxid, while writes go on. It walks them by name, and
 * skips those that were created later. If a child is deleted before its turn, its name is taken
 * from the deletion's event. If a change of access lists affects what is hidden, the relay's stream
 * ends (results.c). */
#include <stdlib.h>

#include "coordd/service/zookeeper/inner.h"
#include "coordd/state/acl.h"
#include "coordd/state/path.h"
#include "libcoord/base/check.h"

enum { CHILD_WORK = 2 * WORK_LOOK };

struct key {
    struct slice path;
    uint64_t serial;
};

static int by_path(const void *key, const struct avl_node *node)
{
    const struct key *k = key;
    const struct zk_listing *l = container_of(node, struct zk_listing, by_path);
    int order = slice_compare(k->path, buffer_slice(&l->path));

    return order != 0 ? order : (k->serial > l->serial) - (k->serial < l->serial);
}

/* True if any access list lies below `path`. A child of a readable node can be hidden only by its
 * own list. */
static bool may_hide(const struct service *sv, struct slice path)
{
    const struct acl *next = acl_above(sv->state, path);

    return next != NULL && path_within(next->path, path);
}

static bool is_hidden(struct service *sv, const struct zk_connection *c, const struct znode *child)
{
    char room[ZK_PATH_BYTES];
    struct slice path = zk_path_of(child, room);

    budget_spend(&sv->budget, WORK_LOOK + path.length / WORK_BYTES);
    return acl_find(sv->state, path) != NULL && !zk_lists_allow(sv, c, path);
}

size_t zk_listing_bytes(const struct znode *z)
{
    return (size_t)zk_stat_of(z).children_count * ZK_LENGTH_BYTES + zk_names_bytes_of(z);
}

void zk_list_at_once(struct service *sv, const struct zk_connection *c, const struct znode *z,
                     struct slice path, struct buffer *out)
{
    bool hides = may_hide(sv, path);
    size_t count_at = out->length;
    int32_t count = 0;

    zk_put_int(out, 0);
    for (const struct znode *child = NULL; (child = zk_next_child(z, child)) != NULL;) {
        budget_spend(&sv->budget, WORK_LOOK);
        if (!hides || !is_hidden(sv, c, child)) {
            zk_put_bytes(out, zk_name_of(child));
            count++;
        }
    }
    zk_set_int(out, count_at, count);
}

struct zk_listing *zk_listing_new(struct service *sv, struct zk_connection *c,
                                  const struct znode *z, struct slice path)
{
    struct zk_listing *l = check_malloc(sizeof *l);

    *l = (struct zk_listing){.c = c,
                             .serial = ++sv->zookeeper->last_listing,
                             .zxid = state_revision(sv->state),
                             .bytes = zk_listing_bytes(z),
                             .count = zk_stat_of(z).children_count};
    for (const struct acl *list = NULL; (list = acl_within(sv->state, path, list)) != NULL;) {
        budget_spend(&sv->budget, WORK_ITEM);
        if (path_parent(list->path).length == path.length &&
            zk_find(sv->state, list->path) != NULL && !zk_lists_allow(sv, c, list->path)) {
            l->bytes -= ZK_LENGTH_BYTES + path_name(list->path).length;
            l->count--;
        }
    }
    l->missing_count = l->count;
    buffer_put(&l->path, path.data, path.length);
    avl_insert(&sv->zookeeper->listings, &l->by_path, &(struct key){path, l->serial}, by_path);
    return l;
}

static bool walk(struct service *sv, struct zk_listing *l, size_t end)
{
    const struct znode *z = zk_find(sv->state, buffer_slice(&l->path)), *child, *last = NULL;
    bool hides = may_hide(sv, buffer_slice(&l->path));

    child = z == NULL ? NULL : zk_child_above(z, buffer_slice(&l->last_name));
    do {
        if (child == NULL) /* the state was replaced without events */
            return false;
        if (zk_stat_of(child).czxid <= l->zxid && (!hides || !is_hidden(sv, l->c, child))) {
            zk_put_bytes(&l->c->out, zk_name_of(child));
            l->missing_count--;
        }
        last = child;
        child = zk_next_child(z, child);
    } while (l->missing_count > 0 && l->c->out.length < end &&
             budget_take(&sv->budget, CHILD_WORK));
    buffer_clear(&l->last_name);
    buffer_put(&l->last_name, zk_name_of(last).data, zk_name_of(last).length);
    return true;
}

bool zk_listing_go_on(struct service *sv, struct zk_listing *l, size_t bytes)
{
    size_t left = l->deleted.length - l->deleted_at;

    if (left > 0) {
        bytes = left < bytes ? left : bytes;
        buffer_put(&l->c->out, l->deleted.data + l->deleted_at, bytes);
        l->deleted_at += bytes;
    } else if (l->missing_count > 0 && !walk(sv, l, l->c->out.length + bytes)) {
        zk_connection_close(sv, l->c, "a listing has lost its place");
        return false;
    }
    return l->missing_count == 0 && l->deleted_at == l->deleted.length;
}

void zk_listing_free(struct service *sv, struct zk_listing *l)
{
    avl_remove(&sv->zookeeper->listings, &l->by_path);
    list_remove(&l->place);
    buffer_release(&l->path);
    buffer_release(&l->last_name);
    buffer_release(&l->deleted);
    free(l);
}

void zk_listings_free(struct service *sv, struct list *listings)
{
    for (struct list *at = listings->next, *next; at != listings; at = next) {
        next = at->next;
        zk_listing_free(sv, container_of(at, struct zk_listing, place));
    }
}

static void see_deletion(struct service *sv, struct zk_listing *l, const struct state_event *event)
{
    struct slice name = path_name(event->path);

    if (event->zookeeper.czxid > l->zxid || slice_compare(name, buffer_slice(&l->last_name)) <= 0 ||
        !zk_lists_allow(sv, l->c, event->path))
        return;
    zk_put_bytes(&l->deleted, name);
    l->missing_count--;
    zk_long_reply_hold(sv, l->c, ZK_LENGTH_BYTES + name.length);
}

bool zk_listings_see(struct service *sv, const struct state_event *event)
{
    struct zookeeper *zk = sv->zookeeper;

    while (event->kind == STATE_EVENT_DELETED && zk->listings.count > 0) {
        const struct key seen = {path_parent(event->path), zk->delivery.listing};
        struct avl_node *next = avl_above(&zk->listings, &seen, by_path);
        struct zk_listing *l = container_of_or_null(next, struct zk_listing, by_path);

        if (l == NULL || !slice_equal(buffer_slice(&l->path), seen.path))
            break;
        if (!budget_take(&sv->budget, WORK_ITEM + event->path.length / WORK_BYTES))
            return false;
        zk->delivery.listing = l->serial;
        see_deletion(sv, l, event);
    }
    return true;
}
