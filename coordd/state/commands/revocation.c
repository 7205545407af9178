/* revocation.c - adds a revocation list. See revocations.h. */
#include "coordd/state/commands/family.h"

/* Adding a list changes no node, so it takes no revision. */
static enum err command_add_revocations(struct step *step, const Coord__V1__RevocationList *c)
{
    struct state *s = step->state;
    if (revocations_add(&s->revocations, slice_of(c->entry.data, c->entry.len), s->time_ms, s) ==
        REVOCATION_NO_ROOM)
        return step_refuse(step, ERR_QUOTA, "revocation list: malformed, or there is no room");
    return ERR_OK;
}

COMMAND(add_revocations, RevocationList, check_nothing, may_always, touch_nothing, weigh_nothing,
        command_add_revocations, 4, SESSION_FORBIDDEN, KILLED_REFUSED, FULL_ALLOWED, QUEUE_RESERVE,
        ENDS_NOTHING, RATE_COUNTED, AUDITED_AS_WRITE, NOT_STAMPED);
