/* force.c - revokes locks and kills sessions. */
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

static coord_error force(struct call *c, Coord__V1__ForceUnlock *m)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    write.op_case = COORD__V1__WRITE__OP_FORCE_UNLOCK;
    write.force_unlock = m;
    c->in_order = c->is_async;
    return call_write(c, &write, NULL);
}

static coord_error force_all(struct call *c, coord_session *session, const char *path,
                             int64_t deadline_ms)
{
    coord_error e = call_begin_path(c, session, path, deadline_ms);
    if (e != COORD_OK)
        return e;
    Coord__V1__ForceUnlock m = COORD__V1__FORCE_UNLOCK__INIT;
    m.path = c->path;
    return force(c, &m);
}

coord_error coord_unlock_force(coord_session *session, const char *path, int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, force_all(&c, session, path, deadline_ms));
}

coord_error coord_unlock_force_async(coord_session *session, const char *path, int64_t deadline_ms,
                                     coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, force_all(c, session, path, deadline_ms));
}

static coord_error forced_only(struct call *c, coord_error e)
{
    (void)c;
    bool gone = e == COORD_ERR_INSTANCE_GONE || e == COORD_ERR_NO_NODE || e == COORD_ERR_NOT_HELD;
    return gone ? COORD_ERR_STALE_SEQUENCER : e;
}

static coord_error force_only(struct call *c, coord_session *session, const char *sequencer,
                              int64_t deadline_ms)
{
    coord_sequencer parsed;
    coord_error e = call_begin(c, session, deadline_ms);
    if (e == COORD_OK)
        e = check_sequencer("sequencer", sequencer, &parsed);
    if (e != COORD_OK)
        return e;
    if (!parsed.exclusive || parsed.generation == 0)
        return fail(COORD_ERR_INVALID, "sequencer: does not name an exclusive lock");
    if (strcmp(parsed.cell, session->client->cell) != 0)
        return fail(COORD_ERR_STALE_SEQUENCER, "sequencer: belongs to another cell");
    Coord__V1__ForceUnlock m = COORD__V1__FORCE_UNLOCK__INIT;
    m.path = (char *)(uintptr_t)parsed.path;
    m.instance = parsed.instance;
    m.generation = parsed.generation;
    call_then(c, forced_only);
    return force(c, &m);
}

coord_error coord_unlock_force_only(coord_session *session, const char *sequencer,
                                    int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, force_only(&c, session, sequencer, deadline_ms));
}

coord_error coord_unlock_force_only_async(coord_session *session, const char *sequencer,
                                          int64_t deadline_ms, coord_done_callback *done,
                                          void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, force_only(c, session, sequencer, deadline_ms));
}

static coord_error kill_session(struct call *c, coord_session *session, uint64_t id,
                                int64_t deadline_ms)
{
    coord_error e = call_begin(c, session, deadline_ms);
    if (e != COORD_OK)
        return e;
    if (id == 0)
        return fail(COORD_ERR_INVALID, "id: must not be 0");
    Coord__V1__KillSession m = COORD__V1__KILL_SESSION__INIT;
    m.session = id;
    c->in_order = c->is_async;
    return call_write(c, WRITE_OF(KILL_SESSION, kill_session, &m), NULL);
}

coord_error coord_session_kill(coord_session *session, uint64_t id, int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, kill_session(&c, session, id, deadline_ms));
}

coord_error coord_session_kill_async(coord_session *session, uint64_t id, int64_t deadline_ms,
                                     coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, kill_session(c, session, id, deadline_ms));
}
