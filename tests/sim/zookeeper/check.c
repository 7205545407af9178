/* check.c - judges handshakes and replies. A reply names its revision, so the model can say which
 * bytes it must have. */
#include <string.h>

#include "tests/sim/zookeeper/world.h"

/* ---- sessions ---- */

void zk_check_belief(struct sim *s, uint64_t id)
{
    const struct zk_session *session = &s->zookeeper->tree.sessions[id - 1];
    if (s->swarm.wild_clocks == 0 && session->expired_ns != 0 &&
        session->expired_ns < session->believed_ns)
        journal_fail(&s->journal, VERDICT_SAFETY,
                     "ZooKeeper session %" PRIu64 " expires %" PRId64
                     " ms before the timeout of an answered request",
                     id, (session->believed_ns - session->expired_ns) / NS_PER_MS);
}

static void believe(struct zk_client *c, int64_t sent_ns)
{
    struct zk_session *session = &c->sim->zookeeper->tree.sessions[c->session - 1];
    int64_t until_ns = sent_ns + ms_to_ns(session->ttl_ms) * 99 / 100; /* clocks differ in rate */
    session->believed_ns = ns_max(session->believed_ns, until_ns);
    zk_check_belief(c->sim, c->session);
}

bool zk_check_handshake(struct zk_client *c, struct slice frame)
{
    const struct zk_tree_model *m = &c->sim->zookeeper->tree;
    struct reader r = reader_of(frame);
    int32_t version = zk_take_int(&r), timeout_ms = zk_take_int(&r);
    uint64_t id = (uint64_t)zk_take_long(&r);
    struct slice password = zk_take_bytes(&r);
    uint32_t asked_ms = c->timeout_ms < 2000 ? 2000 : c->timeout_ms;
    journal_trace(&c->sim->journal, "z%" PRIu32 " has session %" PRIu64 ", timeout %d", c->index,
                  id, timeout_ms);
    if (version != 0 || password.length != ZK_PASSWORD_BYTES || r.left != c->has_read_only) {
        zk_fail(c, "the answer to a handshake is malformed (%zu bytes)", frame.length);
    } else if (timeout_ms == 0) {
        if (c->session == 0 || (!c->lies && m->sessions[c->session - 1].alive))
            zk_fail(c, "session %" PRIu64 " is called expired, but lives", c->session);
    } else if (c->lies || id == 0 || id > m->sessions_count ||
               (c->session != 0 && id != c->session) || (uint32_t)timeout_ms != asked_ms) {
        zk_fail(c, "it asks for session %" PRIu64 "%s, and gets %" PRIu64 " with timeout %d",
                c->session, c->lies ? " with a wrong password" : "", id, timeout_ms);
    } else {
        c->session = id;
        c->timeout_ms = asked_ms;
        memcpy(c->password, password.data, sizeof c->password);
        return true;
    }
    return false;
}

/* ---- the bytes of a reply, behind its header ---- */

static void put_stat(struct buffer *out, const struct zk_stat *s)
{
    frames_put(out, "lllliiiliil", s->czxid, s->mzxid, s->ctime_ms, s->mtime_ms, s->version,
               s->cversion, s->aversion, s->owner, s->data_bytes, s->children_count, s->pzxid);
}

static void put_children(struct buffer *out, const struct zk_version *v, int parent)
{
    frames_put(out, "i", v->nodes[parent].stat.children_count);
    for (int path = 1; path < ZK_PATHS; path++)
        if (v->nodes[path].alive && zk_parent(path) == parent)
            frames_put(out, "s", strrchr(zk_paths[path], '/') + 1);
    frames_put(out, parent == 0 ? "s" : "", "zookeeper");
}

static enum zk_error expect_removal(struct zk_client *c, const struct zk_call *call,
                                    enum zk_error said)
{
    static const uint8_t kinds[] = {0, WATCH_CHILDREN, WATCH_DATA | WATCH_EXISTS, UINT8_MAX};
    bool has = (c->due[call->path] & kinds[call->number]) != 0;
    c->due[call->path] &= (uint8_t)~kinds[call->number];
    if (call->path == ZK_SECRET && !c->is_known) /* a hidden event may have used it up */
        return said == ZK_OK ? ZK_OK : ZK_NO_WATCHER;
    return has ? ZK_OK : ZK_NO_WATCHER;
}

/* It also sets the watch. */
static enum zk_error expect_read(struct zk_client *c, const struct zk_call *call,
                                 const struct zk_version *v, struct buffer *out)
{
    const struct zk_node *node = &v->nodes[call->path];
    uint8_t *due = &c->due[call->path];
    if (call->opcode == ZK_OP_PING)
        return ZK_OK;
    if (call->opcode == ZK_OP_ADD_WATCH) {
        *due |= call->number == 0 ? WATCH_ALWAYS : WATCH_BELOW;
        frames_put(out, "i", 0);
        return ZK_OK;
    }
    if (!node->alive && call->opcode == ZK_OP_EXISTS && call->number != 0)
        *due = (uint8_t)((*due & ~WATCH_DATA) | WATCH_EXISTS);
    if (!node->alive)
        return ZK_NO_NODE;
    if (call->opcode != ZK_OP_EXISTS && call->path == ZK_SECRET && !c->is_known)
        return ZK_NO_AUTH;
    if (call->number != 0)
        *due |= call->opcode == ZK_OP_GET_CHILDREN2 ? WATCH_CHILDREN : WATCH_DATA;
    if (call->opcode == ZK_OP_GET_CHILDREN2)
        put_children(out, v, call->path);
    if (call->opcode == ZK_OP_GET_DATA)
        frames_put(out, "i", node->stat.data_bytes);
    if (call->opcode == ZK_OP_GET_DATA && node->data != 0)
        buffer_put_u64(out, node->data);
    put_stat(out, &node->stat);
    return ZK_OK;
}

static enum zk_error put_outcome(const struct zk_call *call, const struct zk_outcome *o,
                                 struct buffer *out)
{
    bool is_multi = call->opcode == ZK_OP_MULTI;
    for (uint32_t i = 0; i < call->write.parts_count; i++) {
        const struct zk_part *part = &call->write.parts[i];
        int error = i < o->failed ? ZK_OK : i == o->failed ? o->error : ZK_NOT_REACHED;
        if (o->error != ZK_OK) {
            frames_put(out, is_multi ? "ibii" : "", -1, false, error, error);
            continue;
        }
        bool is_plain = is_multi && part->opcode == ZK_OP_CREATE2; /* answered without a Stat */
        frames_put(out, is_multi ? "ibi" : "", is_plain ? ZK_OP_CREATE : part->opcode, false, 0);
        frames_put(out, part->opcode == ZK_OP_CREATE2 ? "s" : "", zk_paths[part->path]);
        if (part->data != 0 && !is_plain)
            put_stat(out, &o->stats[i]);
    }
    frames_put(out, is_multi ? "e" : "");
    return is_multi ? ZK_OK : o->error;
}

/* Either it made this revision, or it changes nothing in it. */
static enum zk_error expect_write(struct zk_client *c, const struct zk_call *call, uint64_t zxid,
                                  struct buffer *out)
{
    const struct zk_tree_model *m = &c->sim->zookeeper->tree;
    const struct zk_version *v = zk_at(m, zxid);
    bool made_it = zxid > c->zxid && zk_same_write(&v->write, &call->write);
    struct zk_version next;
    struct zk_outcome o = zk_try(made_it ? v - 1 : v, &call->write, zxid, v->time_ms, &next);
    if (!made_it && next.events_count > 0)
        zk_fail(c, "write #%d is answered with zxid %" PRIu64 ", which is not its own", call->xid,
                zxid);
    if (call->write.closes && m->sessions[c->session - 1].alive)
        zk_fail(c, "session %" PRIu64 " is said to be closed, but lives", c->session);
    c->sim->journal.counts[COUNT_WRITES_ACKNOWLEDGED] += made_it;
    return put_outcome(call, &o, out);
}

/* ---- its place in time ---- */

static bool is_in_order(struct zk_client *c, const struct zk_call *call, uint64_t zxid)
{
    struct sim *s = c->sim;
    const struct zk_tree_model *m = &s->zookeeper->tree;
    struct zk_session *session = &m->sessions[c->session - 1];
    uint64_t least = session->writer == c->connection ? session->written_before : session->written;
    if (call->acknowledged > least)
        least = call->acknowledged;
    if (zxid < m->first || zxid > m->revision || zxid < least || zxid < c->zxid) {
        zk_fail(c,
                "#%d is answered with zxid %" PRIu64 "; it has seen %" PRIu64 ", is due %" PRIu64
                ", and %" PRIu64 " is chosen",
                call->xid, zxid, c->zxid, least, m->revision);
        return false;
    }
    session->answered_connection = c->connection;
    if (zxid > s->zookeeper->acknowledged)
        s->zookeeper->acknowledged = zxid;
    return true;
}

/* A full disk refuses what would make the state larger. */
static bool may_lack_space(const struct zk_call *call)
{
    for (uint32_t i = 0; i < call->write.parts_count; i++)
        if (call->write.parts[i].data != 0)
            return true;
    return false;
}

static void check_body(struct zk_client *c, const struct zk_call *call, uint64_t zxid,
                       enum zk_error said, struct slice body)
{
    uint64_t *counts = c->sim->journal.counts;
    struct buffer wanted = BUFFER_INIT;
    enum zk_error error = said;
    if (said == ZK_SYSTEM_ERROR && may_lack_space(call))
        counts[COUNT_REFUSED_FOR_SPACE]++;
    else if (call->write.parts_count > 0 || call->write.closes)
        error = expect_write(c, call, zxid, &wanted);
    else if (call->opcode == ZK_OP_REMOVE_WATCHES)
        error = expect_removal(c, call, said);
    else
        error = expect_read(c, call, zk_at(&c->sim->zookeeper->tree, zxid), &wanted);
    counts[COUNT_READS_ANSWERED] += call->write.parts_count == 0;
    if (error != said || !slice_equal(body, buffer_slice(&wanted)))
        zk_fail(c,
                "#%d (opcode %d) at zxid %" PRIu64
                " has error %d and %zu bytes; the log says error %d and %zu other bytes",
                call->xid, call->opcode, zxid, said, body.length, error, wanted.length);
    buffer_release(&wanted);
}

void zk_check_reply(struct zk_client *c, const struct zk_call *call, struct slice frame)
{
    struct reader r = reader_of(frame);
    int32_t xid = zk_take_int(&r);
    uint64_t zxid = (uint64_t)zk_take_long(&r);
    enum zk_error error = (enum zk_error)zk_take_int(&r);
    journal_trace(&c->sim->journal, "z%" PRIu32 " #%d: error %d, zxid %" PRIu64, c->index, xid,
                  error, zxid);
    journal_mix(&c->sim->journal, (uint64_t)xid, zxid);
    c->sim->journal.counts[COUNT_CALLS]++;
    if (xid != call->xid) {
        zk_fail(c, "#%d is answered before #%d", xid, call->xid);
    } else if (xid == ZK_XID_AUTH || xid == ZK_XID_RESTORE) {
        if (zxid != 0 || error != ZK_OK || r.left > 0)
            zk_fail(c, "#%d is answered with zxid %" PRIu64 " and error %d", xid, zxid, error);
    } else if (is_in_order(c, call, zxid)) {
        zk_check_events(c, zxid);
        check_body(c, call, zxid, error, reader_bytes(&r, r.left));
        memcpy(c->held, c->due, sizeof c->held);
        c->zxid = zxid;
    }
    if (!call->write.closes)
        believe(c, call->sent_ns);
}
