/* node_call.c - the requests about one node, by name or through a handle. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/candidacy.h"
#include "libcoord/src/ops/ops.h"

void stat_take(coord_stat *ret, const Coord__V1__Stat *stat)
{
    *ret = (coord_stat){
        .size = sizeof *ret,
        .instance = stat->instance,
        .content_generation = stat->content_generation,
        .lock_generation = stat->lock_generation,
        .acl_generation = stat->acl_generation,
        .children_generation = stat->children_generation,
        .modified_revision = stat->modified_revision,
        .created_ms = stat->created_ms,
        .modified_ms = stat->modified_ms,
        .content_bytes = stat->content_bytes,
        .children_count = stat->children_count,
        .content_checksum = stat->content_checksum,
        .owner_session = stat->owner_session,
        .lock_exclusive = stat->lock_mode == COORD__V1__LOCK_MODE__LOCK_EXCLUSIVE,
        .lock_shared = stat->lock_mode == COORD__V1__LOCK_MODE__LOCK_SHARED,
        .elected = candidacy_of_holder(stat),
        .lock_holders_count = stat->lock_holders_count,
        .lock_waiters_count = stat->lock_waiters_count,
        .lock_delayed = stat->lock_delayed,
        .zookeeper = stat->zookeeper != NULL,
        .transient = stat->transient,
    };
}

bool take_stat(struct call *c, const Coord__V1__Answer *answer)
{
    const Coord__V1__Stat *stat = NULL;
    if (answer->body_case == COORD__V1__ANSWER__BODY_STAT)
        stat = answer->stat;
    else if (answer->body_case == COORD__V1__ANSWER__BODY_CONTENT) /* from the cache */
        stat = answer->content->stat;
    if (stat != NULL)
        stat_take(&c->result.stat, stat);
    return stat != NULL;
}

bool take_any_stat(struct call *c, const Coord__V1__Answer *answer)
{
    if (!take_stat(c, answer))
        c->result.stat = (coord_stat){.size = 0};
    return true;
}

void content_take(coord_result *r, const Coord__V1__Content *content)
{
    r->length = content->data.len;
    r->content = check_strndup((const char *)content->data.data, r->length);
    if (content->stat != NULL)
        stat_take(&r->stat, content->stat);
}

bool take_content(struct call *c, const Coord__V1__Answer *answer)
{
    if (answer->body_case != COORD__V1__ANSWER__BODY_CONTENT)
        return false;
    content_take(&c->result, answer->content);
    return true;
}

char *op_path(const struct call *c)
{
    return c->node != NULL ? c->node->path : c->path;
}

/* ---- reading ---- */

coord_error read_options_check(const coord_read_options *o, coord_freshness *ret)
{
    o = read_options_or_default(o);
    if (o->size != sizeof *o)
        return fail(COORD_ERR_INVALID, "options: size does not match coord_read_options");
    if (o->freshness < COORD_LEASE || o->freshness > COORD_CACHED)
        return fail(COORD_ERR_INVALID, "options: freshness %d is unknown", (int)o->freshness);
    *ret = o->freshness;
    return COORD_OK;
}

coord_error op_read(struct call *c, Coord__V1__Read *read, coord_freshness freshness,
                    call_take *take)
{
    if (freshness == COORD_STALE) {
        read->freshness = COORD__V1__FRESHNESS__STALE;
        return op_stale(c, read, take);
    }
    if (freshness == COORD_QUORUM)
        read->freshness = COORD__V1__FRESHNESS__QUORUM;
    return call_read(c, read, take);
}

coord_error op_get(struct call *c, coord_freshness freshness)
{
    if (freshness == COORD_CACHED)
        return op_cached(c, take_content);
    Coord__V1__Get m = COORD__V1__GET__INIT;
    m.path = op_path(c);
    m.instance = c->node != NULL ? c->node->instance : 0;
    return op_read(c, READ_OF(GET, get, &m), freshness, take_content);
}

coord_error op_stat(struct call *c, coord_freshness freshness)
{
    if (freshness == COORD_CACHED)
        return op_cached(c, take_stat);
    Coord__V1__GetStat m = COORD__V1__GET_STAT__INIT;
    m.path = op_path(c);
    m.instance = c->node != NULL ? c->node->instance : 0;
    return op_read(c, READ_OF(STAT, stat, &m), freshness, take_stat);
}

coord_error op_first_lock(struct call *c, uint64_t session, call_take *take)
{
    Coord__V1__ListLocks m = COORD__V1__LIST_LOCKS__INIT;
    m.path = op_path(c);
    m.session = session;
    m.limit = 1;
    return call_read(c, READ_OF(LOCKS, locks, &m), take);
}

/* ---- writing ---- */

coord_error write_options_check(const coord_write_options *o, uint32_t flags)
{
    coord_sequencer ignored;
    if (o->size != sizeof *o)
        return fail(COORD_ERR_INVALID, "options: size does not match coord_write_options");
    if ((o->flags & ~flags) != 0)
        return fail(COORD_ERR_INVALID, "options: flags 0x%x are not valid for this call",
                    o->flags & ~flags);
    if (o->if_sequencer != NULL)
        return check_sequencer("options: if_sequencer", o->if_sequencer, &ignored);
    return COORD_OK;
}

static char *sequencer_of(const coord_write_options *o)
{
    static char none[] = "";
    return o->if_sequencer != NULL ? (char *)(uintptr_t)o->if_sequencer : none;
}

static Coord__V1__Condition condition_of(const coord_write_options *o)
{
    Coord__V1__Condition c = COORD__V1__CONDITION__INIT;
    c.content_generation = o->if_content_generation;
    c.instance = o->if_instance;
    c.sequencer = sequencer_of(o);
    return c;
}

/* An empty condition would be packed here, and logged and unpacked by every server. */
static Coord__V1__Condition *unless_empty(Coord__V1__Condition *c)
{
    return c->content_generation != 0 || c->instance != 0 || c->sequencer[0] != '\0' ? c : NULL;
}

ProtobufCBinaryData message_data(struct slice content)
{
    static uint8_t nothing[1];
    return (ProtobufCBinaryData){content.length,
                                 content.length > 0 ? unconst(content.data) : nothing};
}

coord_error op_put(struct call *c, struct slice content, const coord_write_options *o)
{
    Coord__V1__Condition condition = condition_of(o);
    Coord__V1__Put m = COORD__V1__PUT__INIT;
    m.path = op_path(c);
    m.content = message_data(content);
    m.create = (o->flags & COORD_CREATE) != 0;
    m.parents = (o->flags & COORD_PARENTS) != 0;
    m.condition = unless_empty(&condition);
    return call_write(c, WRITE_OF(PUT, put, &m), take_any_stat);
}

static bool take_name(struct call *c, const Coord__V1__Answer *answer)
{
    if (answer->body_case != COORD__V1__ANSWER__BODY_STAT)
        return false;
    c->result.path = check_strdup(answer->stat->path);
    return take_stat(c, answer);
}

coord_error op_create(struct call *c, struct slice content, const coord_write_options *o)
{
    Coord__V1__Create m = COORD__V1__CREATE__INIT;
    m.path = op_path(c);
    m.content = message_data(content);
    m.ephemeral = (o->flags & COORD_EPHEMERAL) != 0;
    m.parents = (o->flags & COORD_PARENTS) != 0;
    m.sequential = (o->flags & COORD_SEQUENTIAL) != 0;
    m.sequencer = sequencer_of(o);
    return call_write(c, WRITE_OF(CREATE, create, &m), m.sequential ? take_name : take_any_stat);
}

coord_error op_delete(struct call *c, const coord_write_options *o, uint64_t handle)
{
    Coord__V1__Condition condition = condition_of(o);
    Coord__V1__Delete m = COORD__V1__DELETE__INIT;
    m.path = op_path(c);
    m.condition = unless_empty(&condition);
    m.handle = handle;
    return call_write(c, WRITE_OF(DELETE, delete_, &m), NULL);
}
