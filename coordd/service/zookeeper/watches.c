/* watches.c - which connection watches which path, and the events that it gets.
 *
 * Watches belong to a connection, and end with it. A connection gets at most one event for a path
 * and a change, however many of its watches match. While an entry is delivered, only that delivery
 * changes the table. */
#include <stdlib.h>
#include <string.h>

#include "coordd/service/zookeeper/inner.h"
#include "coordd/state/path.h"
#include "coordd/state/quota.h"
#include "libcoord/base/check.h"

struct zk_name {
    struct avl_node by_path;
    struct list watches; /* in the order in which they were set */
    size_t length;
    uint8_t path[];
};

/* All the watches of one connection on one path. */
struct zk_watch {
    struct avl_node by_path; /* in zk_connection.watches */
    struct list place;       /* in zk_name.watches */
    struct zk_name *name;
    struct zk_connection *connection;
    uint8_t kinds;
};

AVL_BY_SLICE(name_by_path, struct zk_name, by_path, slice_of(element->path, element->length))

static int watch_by_path(const void *key, const struct avl_node *node)
{
    return name_by_path(key, &container_of(node, struct zk_watch, by_path)->name->by_path);
}

static struct zk_name *find_name(const struct zookeeper *zk, struct slice path)
{
    struct avl_node *found = avl_find(&zk->names, &path, name_by_path);

    return container_of_or_null(found, struct zk_name, by_path);
}

static struct zk_watch *find_watch(const struct zk_connection *c, struct slice path)
{
    struct avl_node *found = avl_find(&c->watches, &path, watch_by_path);

    return container_of_or_null(found, struct zk_watch, by_path);
}

uint8_t zk_watch_kinds(const struct zk_connection *c, struct slice path)
{
    const struct zk_watch *w = find_watch(c, path);

    return w == NULL ? 0 : w->kinds;
}

/* ---- adding and removing ---- */

static void count_for_principal(struct service *sv, struct zk_connection *c, int by, int64_t bytes)
{
    struct zk_relay *relay = c->relay;

    c->watches_bytes += (size_t)bytes;
    relay->used[ZK_USES_WATCHES_BYTES] += (uint64_t)bytes;
    relay->used[ZK_USES_WATCHES] += (uint64_t)by;
    relay->watches_count += (size_t)by;
    sv->activity.watches += (uint64_t)by;
    if (sv->meters.active && by != 0)
        meters_count_watch(sv, relay->stream, by);
}

static uint64_t quota_of(const struct service *sv, const struct zk_connection *c)
{
    const struct quota *q =
        quota_of_principal(sv->state, slice_of_string(c->relay->stream->principal));

    return q == NULL ? QUOTA_NONE : q->limits[QUOTA_WATCHES];
}

bool zk_watches_have_quota(const struct service *sv, const struct zk_connection *c)
{
    return sv->meters.active && quota_of(sv, c) != QUOTA_NONE;
}

static bool is_at_quota(const struct service *sv, const struct zk_connection *c)
{
    uint64_t watches, rate;

    meters_read(sv, c->relay->stream->principal, &watches, &rate);
    return watches >= quota_of(sv, c);
}

/* True if another watch fits into the principal's share. After a change of leader, the watches that
 * others have restored must not shrink the share of those who reconnect later. So with `as_alone`,
 * a restored watch is judged as if its principal were alone. */
static bool is_within_share(const struct service *sv, const struct zk_relay *relay,
                            struct slice path, bool as_alone)
{
    const struct zookeeper *zk = sv->zookeeper;
    uint64_t own = relay->used[ZK_USES_WATCHES], own_bytes = relay->used[ZK_USES_WATCHES_BYTES];

    if (own_bytes > zk->watches_bytes) /* the total counts each path only once */
        own_bytes = zk->watches_bytes;
    int64_t taken = (int64_t)((as_alone ? own : zk->watches_count) + 1);
    int64_t taken_bytes = (int64_t)((as_alone ? own_bytes : zk->watches_bytes) + path.length);

    return zk_share_allows(sv, relay, own, ZK_WATCHES_MAX - taken) &&
           zk_share_allows(sv, relay, own_bytes, ZK_WATCHES_BYTES_MAX - taken_bytes);
}

const char *zk_watch_limit(struct service *sv, const struct zk_connection *c, struct slice path,
                           bool is_restored)
{
    const struct zookeeper *zk = sv->zookeeper;
    bool resumes = is_restored && meters_may_have_had_more(sv, c->session, c->watches.count);
    const char *limit = NULL;

    _Static_assert(ZK_WATCHES_MAX == 1000000 && ZK_WATCHES_BYTES_MAX == 256 << 20, "named below");
    if (zk->watches_count >= ZK_WATCHES_MAX || zk->watches_bytes >= ZK_WATCHES_BYTES_MAX)
        limit = "the limit is 1000000 watches with 256 MiB of paths";
    else if (sv->meters.active && is_at_quota(sv, c) && !resumes)
        limit = "the relay's principal has used up its quota of watches";
    else if (!is_within_share(sv, c->relay, path, resumes))
        limit = "the relay's principal has used up its share of watches";
    return limit != NULL && find_watch(c, path) == NULL ? limit : NULL;
}

static struct zk_name *name_of(struct zookeeper *zk, struct slice path)
{
    struct zk_name *name = find_name(zk, path);

    if (name != NULL)
        return name;
    name = check_malloc(sizeof *name + path.length);
    name->length = path.length;
    memcpy(name->path, path.data, path.length);
    list_init(&name->watches);
    avl_insert(&zk->names, &name->by_path, &path, name_by_path);
    zk->watches_bytes += path.length;
    return name;
}

static void free_watch(struct service *sv, struct zk_watch *w)
{
    struct zookeeper *zk = sv->zookeeper;

    if (w->connection->closed == NULL)
        count_for_principal(sv, w->connection, -1, -(int64_t)w->name->length);
    zk->watches_count--;
    avl_remove(&w->connection->watches, &w->by_path);
    list_remove(&w->place);
    if (list_empty(&w->name->watches)) {
        zk->watches_bytes -= w->name->length;
        avl_remove(&zk->names, &w->name->by_path);
        free(w->name);
    }
    free(w);
}

/* Sets the watch's kinds, and frees the watch if none is left. */
static void set_kinds(struct service *sv, struct zk_watch *w, uint8_t kinds)
{
    sv->zookeeper->recursive_count -= (w->kinds & ZK_WATCH_RECURSIVE) != 0;
    sv->zookeeper->recursive_count += (kinds & ZK_WATCH_RECURSIVE) != 0;
    w->kinds = kinds;
    budget_spend(&sv->budget, WORK_ITEM);
    if (kinds == 0)
        free_watch(sv, w);
}

void zk_watch_add(struct service *sv, struct zk_connection *c, struct slice path, uint8_t kinds)
{
    struct zk_watch *w = find_watch(c, path);

    if (w == NULL) {
        w = check_calloc(1, sizeof *w);
        w->name = name_of(sv->zookeeper, path);
        w->connection = c;
        list_append(&w->name->watches, &w->place);
        avl_insert(&c->watches, &w->by_path, &path, watch_by_path);
        sv->zookeeper->watches_count++;
        count_for_principal(sv, c, 1, (int64_t)path.length);
        meters_note_watches(sv, c->session, c->watches.count);
    }
    set_kinds(sv, w, w->kinds | kinds);
}

void zk_watch_remove(struct service *sv, struct zk_connection *c, struct slice path, uint8_t kinds)
{
    struct zk_watch *w = find_watch(c, path);

    if (w != NULL)
        set_kinds(sv, w, w->kinds & (uint8_t)~kinds);
}

void zk_watches_uncount(struct service *sv, struct zk_connection *c)
{
    count_for_principal(sv, c, -(int)c->watches.count, -(int64_t)c->watches_bytes);
}

bool zk_watches_free(struct service *sv, struct zk_connection *c)
{
    struct avl_node *first;

    while ((first = avl_first(&c->watches)) != NULL && budget_left(&sv->budget))
        set_kinds(sv, container_of(first, struct zk_watch, by_path), 0);
    return first == NULL;
}

/* ---- events ---- */

void zk_send_event(struct service *sv, struct zk_connection *c, enum zk_event_type type,
                   struct slice path, const struct zk_acl *acl)
{
    if (acl != NULL)
        budget_spend(&sv->budget, zk_acl_reader(acl).left * c->who.count / WORK_BYTES);
    if ((acl != NULL && !zk_acl_allows(acl, c->who, ZK_READ)) || !zk_lists_allow(sv, c, path))
        return;
    zk_put_event(&c->out, type, zk_path_of_client(c->relay->root, path));
    zk_connection_wrote(sv, c);
}

/* An event as clients get it. */
struct notice {
    enum zk_event_type type;
    struct slice path;
    const struct zk_acl *acl;
    uint8_t kinds; /* the kinds of watches on exactly that path that get it */
};

static void visit(struct service *sv, struct zk_watch *w, const struct notice *n, uint8_t kinds)
{
    struct zk_connection *c = w->connection;
    uint64_t serial = sv->zookeeper->delivery.serial;

    if ((w->kinds & kinds) == 0 || c->closed != NULL)
        return;
    set_kinds(sv, w, w->kinds & (uint8_t) ~(kinds & (ZK_WATCH_DATA | ZK_WATCH_CHILDREN)));
    if (c->told == serial)
        return;
    c->told = serial;
    zk_send_event(sv, c, n->type, n->path, n->acl);
}

static struct zk_watch *watch_at(const struct zk_name *name, const struct list *place)
{
    return place == &name->watches ? NULL : container_of(place, struct zk_watch, place);
}

static void begin_name(struct service *sv, struct slice path)
{
    struct zk_delivery *d = &sv->zookeeper->delivery;
    const struct zk_name *name = find_name(sv->zookeeper, path);

    budget_spend(&sv->budget, WORK_ITEM);
    d->name_length = path.length;
    d->watch = name == NULL ? NULL : watch_at(name, name->watches.next);
}

/* Sends the event to the watches on its path. If n->kinds has ZK_WATCH_RECURSIVE, the recursive
 * watches on its ancestors get it next. Returns false if the budget ran out. */
static bool notify_watches(struct service *sv, const struct notice *n)
{
    struct zookeeper *zk = sv->zookeeper;
    struct zk_delivery *d = &zk->delivery;

    if (d->name_length == 0) {
        if (!budget_left(&sv->budget))
            return false;
        d->serial++;
        begin_name(sv, n->path);
    }
    for (;;) {
        struct slice name = slice_of(n->path.data, d->name_length);

        for (struct zk_watch *w; (w = d->watch) != NULL;) {
            if (!budget_take(&sv->budget, WORK_LOOK))
                return false;
            d->watch = watch_at(w->name, w->place.next);
            visit(sv, w, n, name.length == n->path.length ? n->kinds : ZK_WATCH_RECURSIVE);
        }
        if ((n->kinds & ZK_WATCH_RECURSIVE) == 0 || zk->recursive_count == 0 || path_is_root(name))
            break;
        begin_name(sv, path_parent(name));
    }
    d->name_length = 0;
    return true;
}

bool zk_watches_tell(struct service *sv, const struct state_event *event)
{
    struct zk_delivery *d = &sv->zookeeper->delivery;
    struct notice own = {ZK_DATA_CHANGED, event->path, event->zookeeper.node,
                         ZK_WATCH_DATA | ZK_WATCH_PERSISTENT | ZK_WATCH_RECURSIVE};
    struct notice parent = {ZK_CHILDREN_CHANGED, path_parent(event->path), event->zookeeper.parent,
                            ZK_WATCH_CHILDREN | ZK_WATCH_PERSISTENT};

    if (sv->zookeeper->watches_count == 0 && d->name_length == 0 && !d->tells_parent)
        return true;
    if (event->kind == STATE_EVENT_CREATED)
        own.type = ZK_CREATED;
    if (event->kind == STATE_EVENT_DELETED) {
        own.type = ZK_DELETED;
        own.kinds |= ZK_WATCH_CHILDREN;
    }
    if (!d->tells_parent && !notify_watches(sv, &own))
        return false;
    d->tells_parent = own.type != ZK_DATA_CHANGED;
    if (d->tells_parent && !notify_watches(sv, &parent))
        return false;
    d->tells_parent = false;
    return true;
}
