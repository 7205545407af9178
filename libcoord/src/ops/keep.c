/* keep.c - keeps a lock beyond its session, renews it and releases it. */
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/ops/ops.h"

static bool take_sequencer(struct call *c, const Coord__V1__Answer *answer)
{
    c->result.sequencer = sequencer_granted(answer);
    return c->result.sequencer != NULL;
}

static coord_error send_keep(struct call *c, Coord__V1__Keep *m, int64_t keep_ms, const char *note)
{
    Coord__V1__Write write = COORD__V1__WRITE__INIT;
    if (keep_ms < (m->handle != 0 ? 1 : 0) || keep_ms > COORD_KEEP_MS_MAX)
        return fail(COORD_ERR_INVALID, "keep_ms: must be between 1 ms and 30 days");
    if (note != NULL && (strlen(note) > COORD_NOTE_BYTES_MAX || !is_utf8(note)))
        return fail(COORD_ERR_INVALID, "note: must be UTF-8 of at most %d bytes",
                    COORD_NOTE_BYTES_MAX);
    if (note != NULL)
        m->note = unconst(note);
    m->keep_ms = (uint64_t)keep_ms;
    write.op_case = COORD__V1__WRITE__OP_KEEP;
    write.keep = m;
    return call_write(c, &write, take_sequencer);
}

/* Frees the lock, and releases it first if the Keep has failed. If the Keep was applied after all,
 * the release finds nothing. */
static coord_error drop_lock(struct call *c, coord_error e)
{
    if (e != COORD_OK && !client_is_inherited(c->lock->node->session->client))
        lock_release_in_background(c->lock);
    lock_free(c->lock);
    return e;
}

static coord_error keep(struct call *c, coord_lock *lock, int64_t keep_ms, const char *note,
                        int64_t deadline_ms)
{
    if (lock == NULL)
        return fail_null("lock");
    if (lock->next != NULL) {
        (void)coord_unlock_async(lock, COORD_FOREVER, NULL, NULL);
        return fail(COORD_ERR_INVALID, "lock: stands for several locks, which cannot be kept");
    }
    coord_error e = call_begin_release(c, lock->node->session, deadline_ms);
    if (e == COORD_ERR_UNSUPPORTED)
        return e; /* the call may not block here */
    c->lock = lock;
    call_then(c, drop_lock);
    if (e != COORD_OK)
        return e;
    c->reports_later = true;
    c->essential = false; /* only the release that follows a failure outlasts an interrupt */
    lock_doubt(c->session, lock->handle);
    if (atomic_load(&c->group->interrupted))
        return fail(COORD_ERR_CANCELLED, "the session is interrupted");
    Coord__V1__Keep m = COORD__V1__KEEP__INIT;
    m.path = lock->node->path;
    m.handle = lock->handle;
    return send_keep(c, &m, keep_ms, note);
}

coord_error coord_lock_keep(coord_lock *lock, int64_t keep_ms, const char *note,
                            int64_t deadline_ms, char **ret_sequencer)
{
    struct call c = {.ret = RETURNS(.sequencer = ret_sequencer)};
    return call_run(&c, keep(&c, lock, keep_ms, note, deadline_ms));
}

coord_error coord_lock_keep_async(coord_lock *lock, int64_t keep_ms, const char *note,
                                  int64_t deadline_ms, coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, keep(c, lock, keep_ms, note, deadline_ms));
}

/* Begins a call on a kept lock, and sets c->path to the sequencer's path. */
static coord_error begin_kept(struct call *c, coord_session *session, const char *sequencer,
                              int64_t deadline_ms)
{
    coord_sequencer parsed;
    coord_error e = call_begin(c, session, deadline_ms);
    if (e == COORD_OK)
        e = check_sequencer("sequencer", sequencer, &parsed);
    if (e == COORD_OK)
        c->path = check_strdup(parsed.path);
    c->in_order = c->is_async;
    return e;
}

static coord_error renew(struct call *c, coord_session *session, const char *sequencer,
                         int64_t keep_ms, const char *note, int64_t deadline_ms)
{
    Coord__V1__Keep m = COORD__V1__KEEP__INIT;
    coord_error e = begin_kept(c, session, sequencer, deadline_ms);
    m.path = c->path;
    m.sequencer = unconst(sequencer);
    return e == COORD_OK ? send_keep(c, &m, keep_ms, note) : e;
}

coord_error coord_kept_renew(coord_session *session, const char *sequencer, int64_t keep_ms,
                             const char *note, int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, renew(&c, session, sequencer, keep_ms, note, deadline_ms));
}

coord_error coord_kept_renew_async(coord_session *session, const char *sequencer, int64_t keep_ms,
                                   const char *note, int64_t deadline_ms, coord_done_callback *done,
                                   void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, renew(c, session, sequencer, keep_ms, note, deadline_ms));
}

static coord_error release(struct call *c, coord_session *session, const char *sequencer,
                           int64_t deadline_ms)
{
    Coord__V1__ReleaseKept m = COORD__V1__RELEASE_KEPT__INIT;
    coord_error e = begin_kept(c, session, sequencer, deadline_ms);
    m.path = c->path;
    m.sequencer = unconst(sequencer);
    return e == COORD_OK ? call_write(c, WRITE_OF(RELEASE_KEPT, release_kept, &m), NULL) : e;
}

coord_error coord_kept_release(coord_session *session, const char *sequencer, int64_t deadline_ms)
{
    struct call c = {.is_async = false};
    return call_run(&c, release(&c, session, sequencer, deadline_ms));
}

coord_error coord_kept_release_async(coord_session *session, const char *sequencer,
                                     int64_t deadline_ms, coord_done_callback *done, void *context)
{
    struct call *c = call_new(done, context);
    return call_run(c, release(c, session, sequencer, deadline_ms));
}
