/* check_events.c - judges events. Before each reply, a client must have got exactly the events of
 * its watches up to that reply's revision, in order.
 *
 * The client cannot know at which revision its watches were restored. So until the first reply with
 * a zxid, an event needs only a cause, and no watch may have missed a change. */
#include <string.h>

#include "tests/sim/zookeeper/world.h"

static uint8_t used_up_by(enum zk_event_type type)
{
    if (type == ZK_CHILDREN_CHANGED)
        return WATCH_CHILDREN;
    return WATCH_DATA | WATCH_EXISTS | (type == ZK_DELETED ? WATCH_CHILDREN : 0);
}

static bool is_hidden(const struct zk_client *c, int path)
{
    return path == ZK_SECRET && !c->is_known;
}

static bool is_watched(const uint8_t watches[ZK_PATHS], struct zk_event e)
{
    bool watched = (watches[e.path] & (used_up_by(e.type) | WATCH_ALWAYS)) != 0;
    for (int path = e.path; path >= 0 && e.type != ZK_CHILDREN_CHANGED; path = zk_parent(path))
        watched |= (watches[path] & WATCH_BELOW) != 0;
    return watched;
}

void zk_take_event(struct zk_client *c, struct slice frame)
{
    struct reader r = reader_of(frame);
    (void)reader_bytes(&r, 4 + 8 + 4);
    struct zk_event e = {.type = (enum zk_event_type)zk_take_int(&r)};
    int32_t state = zk_take_int(&r);
    e.path = zk_path_index(zk_take_bytes(&r));
    if (!reader_done(&r) || state != 3 || e.path < 0) {
        zk_fail(c, "an event of %zu bytes is malformed", frame.length);
        return;
    }
    journal_trace(&c->sim->journal, "z%" PRIu32 " event %d %s", c->index, e.type, zk_paths[e.path]);
    c->sim->journal.counts[COUNT_WATCH_EVENTS]++;
    c->held[e.path] &= (uint8_t)~used_up_by(e.type);
    buffer_put(&c->events, &e, sizeof e);
}

static bool next_event(struct reader *r, struct zk_event *ret)
{
    if (r->left == 0)
        return false;
    memcpy(ret, reader_bytes(r, sizeof *ret).data, sizeof *ret);
    return true;
}

static void check_exactly(struct zk_client *c, uint64_t revision)
{
    struct reader told = reader_of(buffer_slice(&c->events));
    struct zk_event got;
    for (uint64_t at = c->zxid + 1; at <= revision; at++) {
        const struct zk_version *v = zk_at(&c->sim->zookeeper->tree, at);
        for (uint32_t i = 0; i < v->events_count; i++) {
            struct zk_event e = v->events[i];
            if (is_watched(c->due, e) && !is_hidden(c, e.path) &&
                (!next_event(&told, &got) || got.type != e.type || got.path != e.path))
                zk_fail(c,
                        "event %d of %s in revision %" PRIu64
                        " has not come in its turn before the reply with zxid %" PRIu64,
                        e.type, zk_paths[e.path], at, revision);
            c->due[e.path] &= (uint8_t)~used_up_by(e.type);
        }
    }
    if (next_event(&told, &got))
        zk_fail(c, "event %d of %s is not due before the reply with zxid %" PRIu64, got.type,
                zk_paths[got.path], revision);
}

static bool has_cause(const struct zk_client *c, int path, uint64_t revision)
{
    for (uint64_t at = c->zxid + 1; c->zxid != 0 && at <= revision; at++) {
        const struct zk_version *v = zk_at(&c->sim->zookeeper->tree, at);
        for (uint32_t i = 0; i < v->events_count; i++)
            if (v->events[i].path == path)
                return true;
    }
    return false;
}

static void check_restored(struct zk_client *c, uint64_t revision)
{
    const struct zk_version *v = zk_at(&c->sim->zookeeper->tree, revision);
    struct zk_event e;
    for (struct reader told = reader_of(buffer_slice(&c->events)); next_event(&told, &e);) {
        c->sim->journal.counts[COUNT_CATCH_UPS]++;
        /* A hidden event has used up a watch that the client still holds and restores. */
        if (!is_watched(c->due, e) || !(is_hidden(c, e.path) || has_cause(c, e.path, revision)))
            zk_fail(c, "event %d of %s has no cause after a restore", e.type, zk_paths[e.path]);
    }
    for (int path = 0; path < ZK_PATHS; path++) {
        const struct zk_node *n = &v->nodes[path];
        uint8_t fired = !n->alive ? WATCH_DATA | WATCH_CHILDREN
                                  : WATCH_EXISTS | (n->stat.mzxid > c->zxid ? WATCH_DATA : 0) |
                                        (n->stat.pzxid > c->zxid ? WATCH_CHILDREN : 0);
        if ((c->held[path] & fired) != 0 && !is_hidden(c, path))
            zk_fail(c, "a restored watch on %s has missed a change since zxid %" PRIu64,
                    zk_paths[path], c->zxid);
    }
    memcpy(c->due, c->held, sizeof c->due);
}

void zk_check_events(struct zk_client *c, uint64_t revision)
{
    if (c->restores)
        check_restored(c, revision);
    else
        check_exactly(c, revision);
    c->restores = false;
    buffer_clear(&c->events);
}
