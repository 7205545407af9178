/* leads.c - see leads.h. */
#include <stdlib.h>
#include <string.h>

#include "libcoord/base/check.h"
#include "libcoord/src/recipes/leads.h"

enum leads leads(const coord_stat *stat)
{
    if (stat->elected == COORD_ELECTED_UNKNOWN)
        return LEADS_PERHAPS;
    return stat->elected == COORD_ELECTED_YES ? LEADS : LEADS_NOBODY;
}

enum leads leads_by_holder(const coord_stat *stat, const char *path,
                           const coord_lock_listing *locks)
{
    if (locks->count == 0 || locks->locks[0].holders_count == 0 ||
        strcmp(locks->locks[0].path, path) != 0)
        return LEADS_PERHAPS;
    const coord_claim *holder = &locks->locks[0].holders[0];
    if (holder->generation != stat->lock_generation)
        return LEADS_PERHAPS;
    return holder->candidate ? LEADS : LEADS_NOBODY;
}

static coord_error conclude(struct call *c, enum leads verdict)
{
    const coord_stat *stat = &c->result.stat;
    if (verdict == LEADS)
        c->result.sequencer =
            sequencer_text(c->client->cell, stat->instance, true, stat->lock_generation, c->path);
    return COORD_OK;
}

/* Reads again until the content and the holder show the same grant. */
static coord_error holder_read(struct call *c, coord_error e)
{
    if (e != COORD_OK)
        return e;
    enum leads verdict = leads_by_holder(&c->result.stat, c->path, c->result.locks);
    coord_lock_listing_free(unconst(c->result.locks));
    c->result.locks = NULL;
    c->result.revision = *(const uint64_t *)c->state; /* of the content */
    return verdict == LEADS_PERHAPS ? leader_read(c) : conclude(c, verdict);
}

static coord_error content_read(struct call *c, coord_error e)
{
    if (e != COORD_OK)
        return e;
    enum leads verdict = leads(&c->result.stat);
    if (verdict != LEADS_PERHAPS)
        return conclude(c, verdict);
    uint64_t *revision = c->state != NULL ? c->state : call_state(c, sizeof *revision);
    *revision = c->result.revision;
    call_then(c, holder_read);
    return op_first_lock(c, 0, take_locks);
}

coord_error leader_read(struct call *c)
{
    free(unconst(c->result.content));
    c->result.content = NULL;
    c->result.stat = (coord_stat){.size = 0};
    call_then(c, content_read);
    return op_get(c, COORD_LEASE);
}
