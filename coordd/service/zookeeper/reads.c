/* reads.c - the requests that are answered from the state, and those that are refused. */
#include <string.h>

#include "coordd/service/audit.h"
#include "coordd/service/zookeeper/inner.h"
#include "coordd/state/acl.h"
#include "coordd/state/path.h"
#include "libcoord/base/check.h"

enum {
    /* A read cannot pause. So a multiRead or a count of descendants that needs more work gets
     * SYSTEMERROR. */
    READ_WORK_MAX = 5 * WORK_TURN,
    PATH_BYTES_PER_WORK = 16,  /* checking this many bytes of a path costs one unit of work */
    PATH_WEIGHT_PER_WORK = 16, /* likewise for zk_path_weight, when access lists are checked */
};

/* The state of one read while its reply is built. */
struct reading {
    struct service *sv;
    struct zk_connection *c;
    struct buffer *out;
    size_t begin;         /* the reply's offset in `out` */
    struct list listings; /* the listings that fill the reply's gaps later */
    size_t listed_bytes;  /* their total size */
    uint64_t work_before;
    uint8_t watch;
    char room[ZK_PATH_BYTES];
    struct slice path; /* the node's path in the cell; empty if zk_path_join refused it */
    const struct znode *z;
};

/* True if the reply may be sent in pieces. One that is prepared while an entry is applied
 * (results.c) may not. */
static bool may_be_long(const struct reading *r)
{
    return r->out == &r->c->out;
}

static bool is_long(const struct reading *r)
{
    return !list_empty(&r->listings) || r->out->length - r->begin > ZK_WHOLE_BYTES_MAX;
}

static bool is_too_large(const struct reading *r)
{
    return r->out->length - r->begin > ZK_BUILT_BYTES_MAX || r->listed_bytes > ZK_REPLY_BYTES_MAX;
}

static bool takes_too_long(const struct reading *r)
{
    if (r->sv->budget.work - r->work_before <= READ_WORK_MAX)
        return false;
    zk_warn(r->sv, r->c, "a read takes too long: it has too many parts, or meets too many lists");
    return true;
}

bool zk_lists_allow(struct service *sv, const struct zk_connection *c, struct slice path)
{
    if (!acl_any(sv->state))
        return true;
    budget_spend(&sv->budget, zk_path_weight(slice_of(NULL, 0), path) / PATH_WEIGHT_PER_WORK);
    return acl_allows(sv->state, c->relay->stream->principal, path, ACL_READ);
}

static void audit_denial(const struct reading *r)
{
    const char *principal = r->c->relay->stream->principal;
    const struct acl *list = acl_judge(r->sv->state, principal, r->path).list;

    audit_denied(r->sv, principal, "zookeeper_read", r->room, list == NULL ? "" : list->text);
}

static bool has_perms(const struct reading *r, uint32_t perms)
{
    const struct zk_acl *acl = zk_acl_of(r->z);

    budget_spend(&r->sv->budget, zk_acl_reader(acl).left * r->c->who.count / WORK_BYTES);
    return zk_acl_allows(acl, r->c->who, perms);
}

/* Finds the node, and checks the access lists and `perms`. With `perms` 0, the node's ZooKeeper ACL
 * is not checked. */
static enum zk_error find(struct reading *r, struct slice path, uint32_t perms)
{
    r->path = slice_of(NULL, 0);
    budget_spend(&r->sv->budget, WORK_ITEM + path.length / PATH_BYTES_PER_WORK);
    if (zk_path_join(r->c->relay->root, path, r->room, &r->path) != ERR_OK)
        return ZK_NO_NODE;
    if (!zk_lists_allow(r->sv, r->c, r->path)) {
        audit_denial(r);
        return ZK_NO_AUTH;
    }
    if ((r->z = zk_find(r->sv->state, r->path)) == NULL)
        return ZK_NO_NODE;
    return perms == 0 || has_perms(r, perms) ? ZK_OK : ZK_NO_AUTH;
}

static void put_stat(const struct reading *r)
{
    struct zk_stat stat = zk_stat_of(r->z);

    zk_put_stat(r->out, &stat);
}

/* Notes the watch that the read asks for, and returns `e`. Returns ZK_SYSTEM_ERROR if a limit
 * forbids that watch. */
static enum zk_error promise_watch(struct reading *r, const struct zk_op *op, uint8_t kind,
                                   enum zk_error e)
{
    const char *limit = op->watch ? zk_watch_limit(r->sv, r->c, r->path, false) : NULL;

    if (limit != NULL) {
        zk_warn(r->sv, r->c, limit);
        return ZK_SYSTEM_ERROR;
    }
    r->watch = op->watch ? kind : 0;
    return e;
}

/* ---- one node ---- */

static enum zk_error exists(struct reading *r, const struct zk_op *op)
{
    enum zk_error e = find(r, op->path, 0);

    if (r->path.length == 0 && memchr(op->path.data, '\0', op->path.length) != NULL)
        return ZK_BAD_ARGUMENTS;
    if (e == ZK_NO_AUTH || r->path.length == 0)
        return e;
    if (e == ZK_OK)
        put_stat(r);
    return promise_watch(r, op, ZK_WATCH_DATA, e);
}

static enum zk_error get_data(struct reading *r, const struct zk_op *op)
{
    enum zk_error e = find(r, op->path, ZK_READ);

    if (e != ZK_OK)
        return e;
    zk_put_bytes(r->out, zk_data_of(r->z));
    put_stat(r);
    return promise_watch(r, op, ZK_WATCH_DATA, e);
}

/* Returns the access list after `list` that lies strictly below the read's path. With NULL it
 * returns the first. */
static const struct acl *next_list_below(const struct reading *r, const struct acl *list)
{
    do
        list = acl_within(r->sv->state, r->path, list);
    while (list != NULL && list->path.length == r->path.length);
    return list;
}

static enum zk_error get_children(struct reading *r, const struct zk_op *op)
{
    enum zk_error e = find(r, op->path, ZK_READ);

    if (e != ZK_OK)
        return e;
    size_t bytes = zk_listing_bytes(r->z);

    if (bytes <= (may_be_long(r) ? ZK_LISTED_BYTES_MAX : ZK_WHOLE_BYTES_MAX)) {
        zk_list_at_once(r->sv, r->c, r->z, r->path, r->out);
    } else {
        struct zk_listing *l = zk_listing_new(r->sv, r->c, r->z, r->path);

        zk_put_int(r->out, (int32_t)l->count);
        l->at = r->out->length;
        list_append(&r->listings, &l->place);
        r->listed_bytes += l->bytes;
        budget_spend(&r->sv->budget, WORK_SEND);
    }
    if (op->opcode == ZK_OP_GET_CHILDREN2)
        put_stat(r);
    return promise_watch(r, op, ZK_WATCH_CHILDREN, e);
}

static enum zk_error get_acl(struct reading *r, const struct zk_op *op)
{
    enum zk_error e = find(r, op->path, ZK_READ | ZK_ADMIN);
    size_t count_at = r->out->length;
    struct zk_acl_entry entry;
    int32_t count = 0;

    if (e != ZK_OK)
        return e;
    bool masks = !has_perms(r, ZK_ADMIN);

    zk_put_int(r->out, 0);
    for (struct reader acl = zk_acl_reader(zk_acl_of(r->z)); zk_acl_next(&acl, &entry); count++) {
        zk_put_int(r->out, (int32_t)entry.perms);
        zk_put_bytes(r->out, entry.scheme);
        if (masks && slice_equal(entry.scheme, slice_of_string("digest"))) {
            struct slice user = zk_digest_user(entry.id);

            zk_put_int(r->out, (int32_t)user.length + 2);
            buffer_put(r->out, user.data, user.length);
            buffer_put(r->out, ":x", 2);
        } else {
            zk_put_bytes(r->out, entry.id);
        }
    }
    zk_set_int(r->out, count_at, count);
    put_stat(r);
    return ZK_OK;
}

/* Counts the descendants that the principal may read. A list hides either all or none of the nodes
 * below it, down to the next list. So each list whose verdict differs from that of its parent adds
 * or subtracts its subtree. */
static enum zk_error count_descendants(struct reading *r, const struct zk_op *op)
{
    enum zk_error e = find(r, op->path, ZK_READ);

    if (e != ZK_OK)
        return e;
    int64_t count = (int64_t)zk_descendants_of(r->z);

    for (const struct acl *list = NULL; (list = next_list_below(r, list)) != NULL;) {
        const struct znode *z = zk_find(r->sv->state, list->path);

        budget_spend(&r->sv->budget, WORK_ITEM + list->path.length / PATH_BYTES_PER_WORK);
        if (takes_too_long(r))
            return ZK_SYSTEM_ERROR;
        if (z != NULL)
            count += (int64_t)(1 + zk_descendants_of(z)) *
                     (zk_lists_allow(r->sv, r->c, list->path) -
                      zk_lists_allow(r->sv, r->c, path_parent(list->path)));
    }
    zk_put_int(r->out, (int32_t)count);
    return ZK_OK;
}

/* ---- others ---- */

static enum zk_error get_ephemerals(struct reading *r, const struct zk_op *op)
{
    struct slice root = r->c->relay->root, prefix = op->path;
    const struct znode *z = NULL;
    size_t count_at = r->out->length;
    int32_t count = 0;

    zk_put_int(r->out, 0);
    while ((z = zk_next_ephemeral(r->sv->state, r->c->session, z)) != NULL && !is_too_large(r)) {
        struct slice path = zk_path_of(z, r->room);

        budget_spend(&r->sv->budget, WORK_ITEM);
        if (!path_within(path, root) || !zk_lists_allow(r->sv, r->c, path))
            continue;
        path = zk_path_of_client(root, path);
        if (path.length >= prefix.length && memcmp(path.data, prefix.data, prefix.length) == 0) {
            zk_put_bytes(r->out, path);
            count++;
        }
    }
    zk_set_int(r->out, count_at, count);
    return ZK_OK;
}

static enum zk_error who_am_i(struct reading *r)
{
    const struct zk_identities *who = &r->c->who;

    zk_put_int(r->out, (int32_t)who->count);
    for (size_t i = 0; i < who->count; i++) {
        struct slice id = slice_of_string(who->list[i]->id);

        zk_put_bytes(r->out, slice_of_string(who->list[i]->scheme));
        zk_put_bytes(r->out, strcmp(who->list[i]->scheme, "digest") == 0 ? zk_digest_user(id) : id);
    }
    return ZK_OK;
}

/* Each part has its own outcome, and none sets a watch. */
static enum zk_error multi_read(struct reading *r, struct reader body)
{
    struct zk_op op;

    while (!is_too_large(r) && zk_decode_part(&body, &op)) {
        size_t before = r->out->length;
        enum zk_error e;

        if (op.opcode != ZK_OP_GET_DATA && op.opcode != ZK_OP_GET_CHILDREN)
            return ZK_MARSHALLING_ERROR;
        if (takes_too_long(r))
            return ZK_SYSTEM_ERROR;
        op.watch = false;
        zk_put_part(r->out, op.opcode);
        e = op.opcode == ZK_OP_GET_DATA ? get_data(r, &op) : get_children(r, &op);
        if (e != ZK_OK) {
            r->out->length = before;
            zk_put_failed_part(r->out, e);
        }
    }
    zk_put_parts_end(r->out);
    return body.failed ? ZK_MARSHALLING_ERROR : ZK_OK;
}

static enum zk_error read_path(struct reading *r, const struct zk_op *op)
{
    switch (op->opcode) {
    case ZK_OP_EXISTS:
        return exists(r, op);
    case ZK_OP_GET_DATA:
        return get_data(r, op);
    case ZK_OP_GET_CHILDREN:
    case ZK_OP_GET_CHILDREN2:
        return get_children(r, op);
    case ZK_OP_GET_ACL:
        return get_acl(r, op);
    case ZK_OP_COUNT_DESCENDANTS:
        return count_descendants(r, op);
    case ZK_OP_GET_EPHEMERALS:
        return get_ephemerals(r, op);
    case ZK_OP_SYNC: /* every read is linearizable */
        zk_put_bytes(r->out, op->path);
        return ZK_OK;
    default:
        return zk_change_watch(r->sv, r->c, op, r->out);
    }
}

static enum zk_error dispatch(struct reading *r, const struct zk_request *q)
{
    struct reader body = reader_of(zk_body(q));
    struct zk_op op;

    if (q->refusal != ZK_OK)
        return q->refusal;
    switch (q->opcode) {
    case ZK_OP_PING:
        return ZK_OK;
    case ZK_OP_RECONFIG:
        return ZK_UNIMPLEMENTED;
    case ZK_OP_WHO_AM_I:
        return who_am_i(r);
    case ZK_OP_MULTI_READ:
        return multi_read(r, body);
    default:
        return zk_decode_op(&body, q->opcode, &op) ? read_path(r, &op) : ZK_MARSHALLING_ERROR;
    }
}

/* Discards the output from `begin` on, and shrinks the buffer. The limits on output count only its
 * length, so a discarded reply must not leave its memory allocated. */
static void discard_from(struct buffer *out, size_t begin)
{
    enum { HARMLESS_BYTES = 1024 };

    if (out->length - begin > HARMLESS_BYTES) {
        out->capacity = begin + HARMLESS_BYTES;
        out->data = check_realloc(out->data, out->capacity);
    }
    out->length = begin;
}

size_t zk_read_into(struct service *sv, struct zk_connection *c, struct zk_request *q,
                    struct buffer *out)
{
    uint64_t zxid = state_revision(sv->state);
    struct reading r; /* not zeroed, because `room` is large */
    enum zk_error e;
    size_t built_bytes;

    r.sv = sv;
    r.c = c;
    r.out = out;
    r.begin = zk_begin_reply(out, q->xid, zxid, ZK_OK);
    r.work_before = sv->budget.work;
    r.watch = 0;
    r.listed_bytes = 0;
    list_init(&r.listings);
    e = dispatch(&r, q);
    if (is_too_large(&r)) {
        zk_warn(sv, c, "the limit is 32 MiB for a reply, and 1 GiB for its large listings");
        e = ZK_MARSHALLING_ERROR;
        r.watch = 0;
    }
    q->watch = r.watch;
    sv->activity.reads += q->opcode != ZK_OP_PING;
    built_bytes = out->length - r.begin;
    if (is_long(&r) && !may_be_long(&r)) {
        zk_listings_free(sv, &r.listings);
        return SIZE_MAX;
    }
    if (e != ZK_OK) {
        zk_listings_free(sv, &r.listings);
        budget_spend(&sv->budget, built_bytes / WORK_BYTES);
        discard_from(out, r.begin);
        (void)zk_begin_reply(out, q->xid, zxid, e);
    }
    zk_end_frame(out, r.begin);
    if (is_long(&r)) {
        zk_set_int(out, r.begin, (int32_t)(built_bytes + r.listed_bytes - ZK_LENGTH_BYTES));
        zk_long_reply_begin(sv, c, &r.listings);
    }
    return built_bytes;
}

static bool path_of(const struct zk_connection *c, const struct zk_request *q,
                    char room[ZK_PATH_BYTES], struct slice *ret)
{
    struct reader body = reader_of(zk_body(q));

    return zk_path_join(c->relay->root, zk_take_bytes(&body), room, ret) == ERR_OK;
}

void zk_read_set_watch(struct service *sv, struct zk_connection *c, const struct zk_request *q)
{
    char room[ZK_PATH_BYTES];
    struct slice path;

    if (q->watch != 0 && path_of(c, q, room, &path))
        zk_watch_add(sv, c, path, q->watch);
}

static bool asks_for_watch(const struct zk_request *q)
{
    struct reader body = reader_of(zk_body(q));
    struct zk_op op;

    return zk_decode_op(&body, q->opcode, &op) && op.watch;
}

size_t zk_read_estimate(const struct service *sv, const struct zk_connection *c,
                        const struct zk_request *q)
{
    enum { SMALL_BYTES = 128 };
    char room[ZK_PATH_BYTES];
    struct slice path;
    struct zk_stat stat = {0};
    const struct znode *z = NULL;

    /* No write may overtake a read that sets a watch under a quota. The watch would count only on
     * delivery, after the next read was already checked. */
    if (zk_watches_have_quota(sv, c) && asks_for_watch(q))
        return 0;
    if (q->refusal != ZK_OK || q->opcode == ZK_OP_PING || q->opcode == ZK_OP_EXISTS)
        return SMALL_BYTES;
    if (q->opcode == ZK_OP_SYNC)
        return SMALL_BYTES + q->length;
    if (q->opcode != ZK_OP_GET_DATA && q->opcode != ZK_OP_GET_CHILDREN &&
        q->opcode != ZK_OP_GET_CHILDREN2)
        return 0;
    if (path_of(c, q, room, &path) && (z = zk_find(sv->state, path)) != NULL)
        stat = zk_stat_of(z);
    if (q->opcode == ZK_OP_GET_DATA)
        return SMALL_BYTES + stat.data_bytes + c->largest_bytes;
    return SMALL_BYTES + (size_t)stat.children_count * (ZK_LENGTH_BYTES + LIMIT_COMPONENT_BYTES) +
           (z != NULL ? zk_names_bytes_of(z) : 0) + c->ordered_bytes;
}

/* ---- at the head of the queue ---- */

static bool is_served(int32_t opcode)
{
    return (opcode >= ZK_OP_CREATE && opcode <= ZK_OP_SYNC) || opcode == ZK_OP_PING ||
           opcode == ZK_OP_GET_CHILDREN2 ||
           (opcode >= ZK_OP_MULTI && opcode <= ZK_OP_CREATE_CONTAINER) ||
           opcode == ZK_OP_CREATE_TTL || opcode == ZK_OP_MULTI_READ ||
           (opcode >= ZK_OP_GET_EPHEMERALS && opcode <= ZK_OP_WHO_AM_I);
}

/* Refuses an unknown opcode, and closes the connection. A relay handles `auth` itself, and never
 * passes it on as a frame. */
static void refuse(struct service *sv, struct zk_connection *c, const struct zk_request *q)
{
    zk_put_empty_reply(&c->out, q->xid, 0, ZK_UNIMPLEMENTED);
    zk_queue_answered(sv, c);
    zk_connection_finish(sv, c, "the opcode is unknown");
}

void zk_answer_read(struct service *sv, struct zk_connection *c, struct zk_request *q)
{
    if (q->opcode == ZK_OP_SET_WATCHES || q->opcode == ZK_OP_SET_WATCHES2) {
        zk_restore_watches(sv, c, q);
    } else if (!is_served(q->opcode)) {
        refuse(sv, c, q);
    } else {
        (void)zk_read_into(sv, c, q, &c->out);
        zk_read_set_watch(sv, c, q);
        zk_queue_answered(sv, c);
    }
}
