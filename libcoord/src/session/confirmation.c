/* confirmation.c - see confirmation.h. */
#include "libcoord/src/session/confirmation.h"

/* A cached answer outlives its span, and the check of a sequencer fences a write that follows. */
bool confirmation_covers(const Coord__V1__Read *read)
{
    return read->freshness == COORD__V1__FRESHNESS__LEASE && !read->cache &&
           read->op_case != COORD__V1__READ__OP_CHECK;
}

Coord__V1__Confirmation confirmation_ask(struct confirmation *c, uint64_t span)
{
    Coord__V1__Confirmation m = COORD__V1__CONFIRMATION__INIT;
    if (c->span != span)
        *c = (struct confirmation){.span = span, .revision = c->revision};
    m.term = c->term;
    m.revision = c->revision;
    return m;
}

void confirmation_note(struct confirmation *c, uint64_t span, uint64_t term, uint64_t revision)
{
    if (revision < c->revision) /* a late answer, perhaps of the previous leader */
        return;
    c->revision = revision;
    if (term != 0)
        *c = (struct confirmation){.span = span, .term = term, .revision = revision};
}
