/* tree.c - what the chosen log means for the tree and its sessions, revision by revision. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "tests/sim/zookeeper/world.h"

const char *const zk_paths[ZK_PATHS] = {"/", "/a", "/a/x", "/a/x/z", "/a/y", "/b", "/s"};

int zk_parent(int path)
{
    static const int parents[ZK_PATHS] = {-1, 0, 1, 2, 1, 0, 0};
    return parents[path];
}

int zk_path_index(struct slice text)
{
    for (int path = 0; path < ZK_PATHS; path++)
        if (slice_equal(text, slice_of_string(zk_paths[path])))
            return path;
    return -1;
}

const struct zk_version *zk_at(const struct zk_tree_model *m, uint64_t revision)
{
    CHECK(revision >= m->first && revision <= m->revision);
    return &m->versions[revision - m->first];
}

/* ---- one write ---- */

static void add_event(struct zk_version *v, enum zk_event_type type, int path)
{
    v->events[v->events_count++] = (struct zk_event){type, path};
}

static void change_children(struct zk_version *v, int child, int by, uint64_t revision)
{
    struct zk_stat *stat = &v->nodes[zk_parent(child)].stat;
    stat->children_count += (uint32_t)by;
    stat->cversion++;
    stat->pzxid = revision;
    add_event(v, by > 0 ? ZK_CREATED : ZK_DELETED, child);
    add_event(v, ZK_CHILDREN_CHANGED, zk_parent(child));
}

static void remove_node(struct zk_version *v, int path, uint64_t revision)
{
    v->nodes[path] = (struct zk_node){0};
    change_children(v, path, -1, revision);
}

static enum zk_error create(struct zk_version *v, const struct zk_part *p, uint64_t revision)
{
    const struct zk_node *parent = &v->nodes[zk_parent(p->path)];
    if (!parent->alive)
        return ZK_NO_NODE;
    if (v->nodes[p->path].alive)
        return ZK_NODE_EXISTS;
    if (parent->stat.owner != 0)
        return ZK_NO_CHILDREN_FOR_EPHEMERALS;
    v->nodes[p->path] = (struct zk_node){.alive = true,
                                         .data = p->data,
                                         .stat = {.czxid = revision,
                                                  .mzxid = revision,
                                                  .pzxid = revision,
                                                  .ctime_ms = v->time_ms,
                                                  .mtime_ms = v->time_ms,
                                                  .owner = p->ephemeral ? v->write.session : 0,
                                                  .data_bytes = sizeof p->data}};
    change_children(v, p->path, 1, revision);
    return ZK_OK;
}

static enum zk_error apply_part(struct zk_version *v, const struct zk_part *p, uint64_t revision)
{
    struct zk_node *node = &v->nodes[p->path];
    if (p->opcode == ZK_OP_CREATE2)
        return create(v, p, revision);
    if (!node->alive)
        return ZK_NO_NODE;
    if (p->opcode == ZK_OP_CHECK && p->path == ZK_SECRET && !v->write.is_known)
        return ZK_NO_AUTH;
    if (p->version != -1 && p->version != node->stat.version)
        return ZK_BAD_VERSION;
    if (p->opcode == ZK_OP_DELETE && node->stat.children_count > 0)
        return ZK_NOT_EMPTY;
    if (p->opcode == ZK_OP_DELETE)
        remove_node(v, p->path, revision);
    if (p->opcode == ZK_OP_SET_DATA) {
        node->data = p->data;
        node->stat.data_bytes = sizeof p->data;
        node->stat.version++;
        node->stat.mzxid = revision;
        node->stat.mtime_ms = v->time_ms;
        add_event(v, ZK_DATA_CHANGED, p->path);
    }
    return ZK_OK;
}

/* The oldest goes first. */
static void remove_ephemerals(struct zk_version *v, uint64_t session, uint64_t revision)
{
    for (int oldest = 0; oldest >= 0;) {
        oldest = -1;
        for (int path = 0; path < ZK_PATHS; path++)
            if (v->nodes[path].stat.owner == session &&
                (oldest < 0 || v->nodes[path].stat.czxid < v->nodes[oldest].stat.czxid))
                oldest = path;
        if (oldest >= 0)
            remove_node(v, oldest, revision);
    }
}

struct zk_outcome zk_try(const struct zk_version *before, const struct zk_write *w,
                         uint64_t revision, uint64_t time_ms, struct zk_version *next)
{
    struct zk_outcome outcome = {ZK_OK};
    *next = (struct zk_version){.time_ms = time_ms, .write = *w};
    memcpy(next->nodes, before->nodes, sizeof next->nodes);
    if (w->closes)
        remove_ephemerals(next, w->session, revision);
    for (uint32_t i = 0; i < w->parts_count && outcome.error == ZK_OK; i++) {
        outcome.failed = i;
        outcome.error = apply_part(next, &w->parts[i], revision);
        outcome.stats[i] = next->nodes[w->parts[i].path].stat;
    }
    if (outcome.error != ZK_OK)
        next->events_count = 0;
    return outcome;
}

bool zk_same_write(const struct zk_write *a, const struct zk_write *b)
{
    bool same = a->session == b->session && a->closes == b->closes &&
                (a->closes || a->connection == b->connection) && a->parts_count == b->parts_count;
    for (uint32_t i = 0; same && i < a->parts_count; i++) {
        const struct zk_part *p = &a->parts[i], *q = &b->parts[i];
        same = p->opcode == q->opcode && p->path == q->path && p->version == q->version &&
               p->ephemeral == q->ephemeral && p->data == q->data;
    }
    return same;
}

/* ---- the log ---- */

static void add_version(struct zk_tree_model *m, const struct zk_version *v)
{
    uint64_t count = ++m->revision - m->first;
    if ((count & (count - 1)) == 0)
        m->versions = check_realloc(m->versions, (2 * count + 1) * sizeof *v);
    m->versions[count] = *v;
}

static void make_tree(struct zk_tree_model *m)
{
    struct zk_version v = {.time_ms = m->time_ms};
    m->revision = 1;
    m->first = 2;
    v.nodes[0] = (struct zk_node){.alive = true,
                                  .stat = {.czxid = m->first,
                                           .mzxid = m->first,
                                           .pzxid = m->first,
                                           .ctime_ms = m->time_ms,
                                           .mtime_ms = m->time_ms,
                                           .cversion = -1,
                                           .children_count = 1}};
    add_version(m, &v);
}

/* True if it took a revision. */
static bool take(struct zk_tree_model *m, const struct zk_write *w, bool is_expiry)
{
    struct zk_version next;
    (void)zk_try(zk_at(m, m->revision), w, m->revision + 1, m->time_ms, &next);
    if (is_expiry)
        next.write.session = 0;
    if (next.events_count > 0)
        add_version(m, &next);
    return next.events_count > 0;
}

static struct zk_write write_of(const Coord__V1__ZooKeeperWrite *c)
{
    static const int opcodes[] = {ZK_OP_CHECK, ZK_OP_CREATE2, ZK_OP_DELETE, ZK_OP_SET_DATA};
    struct zk_write w = {.session = c->session, .closes = c->close};
    for (size_t i = 0; i < c->n_identities; i++) {
        w.is_known |= strcmp(c->identities[i]->id, ZK_DIGEST) == 0;
        if (strcmp(c->identities[i]->scheme, "x509") == 0)
            w.connection = strtoull(c->identities[i]->id + strlen("CN="), NULL, 10);
    }
    for (; w.parts_count < c->n_parts; w.parts_count++) {
        const Coord__V1__ZooKeeperPart *p = c->parts[w.parts_count];
        struct reader data = reader_of(slice_of(p->data.data, p->data.len));
        CHECK(w.parts_count < ZK_PARTS_MAX && p->kind <= COORD__V1__ZOO_KEEPER_PART__KIND__SET);
        w.parts[w.parts_count] =
            (struct zk_part){opcodes[p->kind], zk_path_index(slice_of_string(p->path)), p->version,
                             p->ephemeral, reader_u64(&data)};
    }
    return w;
}

static struct zk_session *living(struct zk_tree_model *m, uint64_t id)
{
    return id >= 1 && id <= m->sessions_count && m->sessions[id - 1].alive ? &m->sessions[id - 1]
                                                                           : NULL;
}

static void follow_write(struct sim *s, const Coord__V1__ZooKeeperWrite *c)
{
    struct zk_tree_model *m = &s->zookeeper->tree;
    struct zk_session *session = living(m, c->session);
    struct zk_write w = write_of(c);
    if (session == NULL)
        return;
    if (c->number != session->last_number + 1 || c->ballot != m->ballot) {
        s->journal.counts[COUNT_DUPLICATES_IN_LOG]++;
        return;
    }
    session->last_number++;
    if (session->killed)
        return;
    session->alive = !w.closes;
    s->journal.counts[COUNT_SESSIONS_ENDED] += w.closes;
    if (!take(m, &w, false) || w.closes)
        return;
    if (w.connection < session->answered_connection)
        journal_fail(&s->journal, VERDICT_SAFETY,
                     "session %" PRIu64 ": a write of connection %" PRIu64
                     " takes effect after a reply on connection %" PRIu64,
                     c->session, w.connection, session->answered_connection);
    if (w.connection != session->writer)
        session->written_before = session->written;
    session->writer = w.connection;
    session->written = m->revision;
}

static void follow_command(struct sim *s, const Coord__V1__Command *c)
{
    struct zk_tree_model *m = &s->zookeeper->tree;
    struct zk_session *session;
    if (c->op_case == COORD__V1__COMMAND__OP_ZOOKEEPER_INIT && m->first == 0) {
        make_tree(m);
    } else if (c->op_case == COORD__V1__COMMAND__OP_ZOOKEEPER_WRITE) {
        follow_write(s, c->zookeeper_write);
    } else if (c->op_case == COORD__V1__COMMAND__OP_OPEN_SESSION) {
        m->sessions = check_realloc(m->sessions, ++m->sessions_count * sizeof *m->sessions);
        m->sessions[m->sessions_count - 1] =
            (struct zk_session){.alive = true, .ttl_ms = c->open_session->ttl_ms};
    } else if (c->op_case == COORD__V1__COMMAND__OP_KILL_SESSION &&
               (session = living(m, c->kill_session->session)) != NULL) {
        s->journal.counts[COUNT_SESSIONS_KILLED] += !session->killed;
        session->killed = true;
    } else if (c->op_case == COORD__V1__COMMAND__OP_EXPIRE_SESSION &&
               (session = living(m, c->expire_session->session)) != NULL &&
               c->expire_session->ballot >= m->ballot) {
        s->journal.counts[COUNT_SESSIONS_EXPIRED]++;
        session->alive = false;
        session->expired_ns = s->now_ns;
        (void)take(m, &(struct zk_write){.session = c->expire_session->session, .closes = true},
                   true);
        zk_check_belief(s, c->expire_session->session);
    }
}

void zookeeper_follow(struct sim *s)
{
    struct zk_tree_model *m = &s->zookeeper->tree;
    while (m->slot < s->truth.prefix) {
        const struct log_entry *entry = truth_chosen(&s->truth, ++m->slot);
        struct reader barrier = reader_of(blob_slice(entry->value));
        uint64_t ballot = entry->kind == ENTRY_LEADER_START ? reader_u64(&barrier) : 0;
        m->ballot = ballot > m->ballot ? ballot : m->ballot;
        if (entry->kind != ENTRY_BATCH)
            continue;
        Coord__V1__Batch *batch =
            coord__v1__batch__unpack(NULL, entry->value->length, entry->value->data);
        CHECK(batch != NULL);
        m->time_ms = batch->time_ms > m->time_ms ? batch->time_ms : m->time_ms;
        for (size_t i = 0; i < batch->n_commands; i++)
            follow_command(s, batch->commands[i]);
        coord__v1__batch__free_unpacked(batch, NULL);
    }
}
