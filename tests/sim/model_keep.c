/* model_keep.c - kept locks: each is held by a session without a client. */
#include <stdlib.h>

#include "tests/sim/model_internal.h"

static struct model_session *owner(struct model *m, const struct model_claim *claim)
{
    return &m->sessions[claim->session - 1];
}

static enum err find_kept(struct model *m, const char *sequencer, struct model_session **ret)
{
    const struct model_claim *claim;
    enum err e = model_holder(m, sequencer, &claim);
    if (e != ERR_OK)
        return e;
    *ret = owner(m, claim);
    return (*ret)->keep_ms != 0 ? ERR_OK : ERR_LOCK_HELD;
}

static enum err detach(struct model *m, uint64_t session, const Coord__V1__Keep *c,
                       struct model_session **ret)
{
    uint32_t path = model_find(m, c->path);
    for (uint32_t i = 0; path != UINT32_MAX && i < m->paths[path].claims_count; i++) {
        struct model_claim *claim = &m->paths[path].claims[i];
        if (claim->session != session || claim->handle != c->handle || claim->generation == 0 ||
            claim->revoked)
            continue;
        if (model_now(m, path)->owner != 0)
            return ERR_EPHEMERAL;
        *ret = model_add_session(m);
        claim->session = (*ret)->id;
        if (!claim->exclusive) {
            claim->generation = model_step(m);
            model_show_lock(m, path);
        }
        (*ret)->generation = claim->generation;
        return ERR_OK;
    }
    return ERR_NOT_HELD;
}

enum err model_keep(struct model *m, uint64_t session, uint64_t seq, const Coord__V1__Keep *c)
{
    struct model_session *s;
    enum err e = c->handle != 0 ? detach(m, session, c, &s) : find_kept(m, c->sequencer, &s);
    if (e != ERR_OK)
        return e;
    s->keep_ms = c->keep_ms;
    s->ends_ms = c->clock->clock_ms + c->keep_ms;
    s->asked_ns = strtoll(c->note, NULL, 10);
    model_tell(m, session, seq, ERR_OK, s->generation);
    m->journal->counts[COUNT_LOCKS_KEPT]++;
    return ERR_OK;
}

void model_end_kept(struct model *m, uint64_t session, bool died)
{
    m->sessions[session - 1].alive = false;
    model_leave_locks(m, session, died);
}

enum err model_release_kept(struct model *m, const Coord__V1__ReleaseKept *c)
{
    struct model_session *s;
    enum err e = find_kept(m, c->sequencer, &s);
    if (e == ERR_OK)
        model_end_kept(m, s->id, false);
    return e;
}

void model_expire_kept(struct model *m, const Coord__V1__ExpireKept *c)
{
    const struct model_session *s = model_session(m, c->session);
    if (s == NULL || !s->alive || s->ends_ms != c->ends_ms)
        return;
    m->listener.keep_over(m->listener.context, s->asked_ns, s->keep_ms);
    model_end_kept(m, s->id, true);
}
