/* watch_requests.c - the requests that add, remove and restore watches without a read. */
#include "coordd/service/zookeeper/inner.h"

/* ---- one watch ---- */

static enum zk_error add(struct service *sv, struct zk_connection *c, struct slice path,
                         uint8_t kind)
{
    const char *limit = zk_watch_limit(sv, c, path, false);

    if (limit != NULL) {
        zk_warn(sv, c, limit);
        return ZK_SYSTEM_ERROR;
    }
    zk_watch_add(sv, c, path, kind);
    return ZK_OK;
}

/* Returns the kinds of watches that the operation's number selects, or 0 if the number is
 * unknown. */
static uint8_t kinds_asked(const struct zk_op *op)
{
    static const uint8_t of_mode[] = {ZK_WATCH_PERSISTENT, ZK_WATCH_RECURSIVE};
    static const uint8_t of_watcher[] = {0,         ZK_WATCH_CHILDREN,   ZK_WATCH_DATA,
                                         UINT8_MAX, ZK_WATCH_PERSISTENT, ZK_WATCH_RECURSIVE};
    uint32_t number = (uint32_t)op->number;

    if (op->opcode == ZK_OP_ADD_WATCH)
        return number < sizeof of_mode ? of_mode[number] : 0;
    return number < sizeof of_watcher ? of_watcher[number] : 0;
}

/* A watch on a path that zk_path_join refuses would never fire, and is not kept. */
enum zk_error zk_change_watch(struct service *sv, struct zk_connection *c, const struct zk_op *op,
                              struct buffer *out)
{
    char room[ZK_PATH_BYTES];
    struct slice path;
    uint8_t kinds = kinds_asked(op);
    bool is_path = zk_path_join(c->relay->root, op->path, room, &path) == ERR_OK;

    if (kinds == 0)
        return ZK_MARSHALLING_ERROR;
    if (op->opcode == ZK_OP_ADD_WATCH) {
        zk_put_int(out, ZK_OK);
        return is_path ? add(sv, c, path, kinds) : ZK_OK;
    }
    if (!is_path || (zk_watch_kinds(c, path) & kinds) == 0)
        return ZK_NO_WATCHER;
    if (op->opcode == ZK_OP_REMOVE_WATCHES)
        zk_watch_remove(sv, c, path, kinds);
    return ZK_OK;
}

/* ---- setWatches ---- */

/* The vectors of the request, in their order. */
enum list_kind { OF_DATA = 1, OF_EXISTS, OF_CHILDREN, OF_PERSISTENT, OF_RECURSIVE };

static uint32_t last_list(const struct zk_request *r)
{
    return r->opcode == ZK_OP_SET_WATCHES2 ? OF_RECURSIVE : OF_CHILDREN;
}

static bool is_whole(const struct zk_request *r)
{
    struct reader body = reader_of(zk_body(r));

    (void)zk_take_long(&body);
    for (uint32_t list = OF_DATA; list <= last_list(r); list++) {
        for (uint32_t left = zk_take_count(&body); left > 0 && !body.failed; left--)
            (void)zk_take_bytes(&body);
    }
    return !body.failed;
}

/* Returns the event that the watch has missed since `zxid`, or 0. The node's Stat shows that, so no
 * history is needed. */
static int missed(enum list_kind list, const struct znode *z, int64_t zxid)
{
    if (list >= OF_PERSISTENT)
        return 0;
    if (list == OF_EXISTS)
        return z != NULL ? ZK_CREATED : 0;
    if (z == NULL)
        return ZK_DELETED;
    if (list == OF_DATA)
        return (int64_t)zk_stat_of(z).mzxid > zxid ? ZK_DATA_CHANGED : 0;
    return (int64_t)zk_stat_of(z).pzxid > zxid ? ZK_CHILDREN_CHANGED : 0;
}

/* Restores one watch, or sends its missed event. If a limit forbids the watch, it closes the
 * connection, because clients ignore an error in the reply. */
static void restore(struct service *sv, struct zk_connection *c, enum list_kind list,
                    struct slice asked, int64_t zxid)
{
    static const uint8_t kinds[] = {[OF_DATA] = ZK_WATCH_DATA,
                                    [OF_EXISTS] = ZK_WATCH_DATA,
                                    [OF_CHILDREN] = ZK_WATCH_CHILDREN,
                                    [OF_PERSISTENT] = ZK_WATCH_PERSISTENT,
                                    [OF_RECURSIVE] = ZK_WATCH_RECURSIVE};
    char room[ZK_PATH_BYTES];
    struct slice path;
    const struct znode *z;
    const char *limit;
    int event;

    if (zk_path_join(c->relay->root, asked, room, &path) != ERR_OK)
        return;
    z = zk_find(sv->state, path);
    if ((event = missed(list, z, zxid)) != 0) /* skips the ZooKeeper ACL, as `exists` does */
        zk_send_event(sv, c, (enum zk_event_type)event, path, NULL);
    else if ((limit = zk_watch_limit(sv, c, path, true)) != NULL)
        zk_connection_close(sv, c, limit);
    else
        zk_watch_add(sv, c, path, kinds[list]);
}

/* The reply has zxid 0: a client splits many watches over several requests, and after another
 * disconnect it must restore the rest from its old zxid. */
static void answer(struct service *sv, struct zk_connection *c, int32_t xid, enum zk_error error)
{
    zk_put_empty_reply(&c->out, xid, 0, error);
    zk_queue_answered(sv, c);
}

/* Each call restores one path, starts one vector, or sends the reply. Between the calls, the queue
 * checks the budget and the credit. */
void zk_restore_watches(struct service *sv, struct zk_connection *c, struct zk_request *r)
{
    struct reader body = reader_of(zk_body(r));
    int64_t zxid = zk_take_long(&body);

    budget_spend(&sv->budget, WORK_ITEM);
    if (r->restoring.list == 0) {
        budget_spend(&sv->budget, r->length / WORK_BYTES);
        if (!is_whole(r)) {
            answer(sv, c, r->xid, ZK_MARSHALLING_ERROR);
            return;
        }
    } else {
        body = reader_of(slice_of(r->body + r->restoring.at, r->length - r->restoring.at));
    }
    if (r->restoring.left > 0) {
        struct slice path = zk_take_bytes(&body);

        r->restoring.left--;
        r->restoring.at = (uint32_t)(r->length - body.left);
        restore(sv, c, (enum list_kind)r->restoring.list, path, zxid);
    } else if (r->restoring.list < last_list(r)) {
        r->restoring.list++;
        r->restoring.left = zk_take_count(&body);
        r->restoring.at = (uint32_t)(r->length - body.left);
    } else {
        answer(sv, c, r->xid, ZK_OK);
    }
}
